import Primitives

/// The changes of the rules that apply in a folder, which decide what must be asked.
///
/// The rules change if an ignore file does, or if a folder moves. For example, Ada ignores
/// `/work/*.key`. If that line is deleted, or `work` is renamed to `play`, the current rules would
/// upload her keys. So each change leaves a record at its folder, with the rules before and after.
/// A path that only the former ignore is uploaded only once the user confirms it.
///
/// The record of this user's change ends as soon as it holds nothing. That of another user's
/// stays, since they could otherwise wait for a secret to be written.
///
/// When in doubt, because there are too many records or matching costs too much, a path counts as
/// formerly ignored.
public struct FormerRules: Equatable, Sendable {
    /// Beyond this many records at a folder, everything in it counts as formerly ignored.
    public static let maxRecords = 64

    /// The path of a folder with a slash after each name. It is empty for the top folder.
    public typealias Prefix = [UInt8]

    @Memberwise public struct Record: Equatable, Sendable {
        public var before: FolderRules
        public var after: FolderRules
        /// Whether the change was made on this device.
        public var isOwn = false
        /// Whether the user has yet to accept what the change hides.
        public var mayHide = false
        /// The paths that the user has confirmed, as prefixes relative to the record's folder.
        public var allowed: Set<[UInt8]> = []

        /// Whether the change has only added to what is ignored.
        fileprivate var onlyAdds: Bool { self.after.covers(self.before) }
        /// Whether there is anything to ask about.
        public var matters: Bool {
            !self.onlyAdds || (self.mayHide && !self.before.covers(self.after))
        }

        fileprivate func allows(_ path: Prefix) -> Bool {
            !self.allowed.isEmpty
                && FormerRules.prefixes(of: path).contains(where: allowed.contains)
        }

        fileprivate func below(_ path: Prefix) -> Record {
            var record = self
            (record.before, record.after) = (self.before.below(path), self.after.below(path))
            record.allowed = Set(
                self.allowed.filter { $0.starts(with: path) }.map { Array($0[path.count...]) })
            return record
        }
    }

    /// The records of each folder, oldest first. One for a change that then fails does no harm.
    public private(set) var records: [Prefix: [Record]] = [:]
    /// Whether the records differ from the stored ones.
    public var isUnsaved = false

    public init() {}

    public static func prefix(_ path: String) -> Prefix {
        path.isEmpty ? [] : Array("\(path)/".utf8)
    }

    public mutating func add(_ record: Record, at prefix: Prefix) {
        guard record.matters else { return }
        var (record, list) = (record, self.records[prefix] ?? [])
        if let last = list.last, last.after == record.before, last.onlyAdds, record.onlyAdds {
            record.before = list.removeLast().before
        }
        if let index = list.firstIndex(where: {
            ($0.before, $0.after, $0.isOwn) == (record.before, record.after, record.isOwn)
        }) {
            let old = list.remove(at: index)
            record.allowed.formIntersection(old.allowed)
            record.mayHide = record.mayHide || old.mayHide
        }
        list.append(record)
        if list.count > Self.maxRecords {
            list = [Record(before: .everything, after: .nothing, isOwn: list.allSatisfy(\.isOwn))]
        }
        (self.records[prefix], self.isUnsaved) = (list, true)
    }

    /// Records the user's confirmation for a file or folder. The empty path is the whole folder.
    public mutating func confirm(_ path: String) {
        let path = Self.prefix(path)
        for prefix in self.records.keys.filter({ $0.starts(with: path) }) {
            (self.records[prefix], self.isUnsaved) = (nil, true)
        }
        for prefix in Self.prefixes(of: path) {
            for index in (self.records[prefix] ?? []).indices {
                self.records[prefix]?[index].allowed.insert(Array(path[prefix.count...]))
                self.isUnsaved = true
            }
        }
    }

    /// Lets the records follow a folder.
    public mutating func move(_ from: String, to: String) {
        let (from, to) = (Self.prefix(from), Self.prefix(to))
        guard from != to else { return }
        var moved: [(Record, Prefix)] = []
        for (prefix, rest, record) in self.records(above: from) where !record.allows(rest) {
            let old = record.below(rest)
            // Within its own folder, a record usually applies at the new place as it is.
            if to.starts(with: prefix), case let path = Array(to[prefix.count...]),
                case let new = record.below(path), !record.allows(path), new.allowed.isEmpty,
                new.before.covers(old.before), old.after.covers(new.after)
            {
                continue
            }
            moved.append((old, to))
        }
        for (prefix, list) in self.records where prefix.starts(with: from) {
            moved += list.map { ($0, to + prefix[from.count...]) }
        }
        for (record, prefix) in moved { self.add(record, at: prefix) }
    }

    /// Drops the records whose folder is gone, or whose former rules apply again.
    public mutating func prune(current: (_ folder: String) -> FolderRules?) {
        self.update { prefix, record in
            guard let rules = current(String(repairing: prefix.dropLast())) else { return nil }
            var rest = record
            rest.after = rules
            return rest.matters ? record : nil
        }
    }

    /// Drops the records of this user's changes that hold none of these paths.
    public mutating func dropOwn(keeping held: () -> [String]) {
        guard self.records.values.joined().contains(where: \.isOwn) else { return }
        var needed: [Prefix: [Record]] = [:]
        for path in held() {
            var budget = 8 * IgnoreRules.maxSteps
            for (prefix, rest, record) in self.records(above: Self.prefix(path))
            where record.isOwn && needed[prefix]?.contains(record) != true && !record.allows(rest)
                && [false, true].contains(where: {
                    Self.isIgnored(rest, $0, by: record.before, not: record.after, &budget)
                })
            {
                needed[prefix, default: []].append(record)
            }
        }
        self.update { !$1.isOwn || needed[$0]?.contains($1) == true ? $1 : nil }
    }

    /// Records that the user accepts what has been hidden so far, or only by one folder's changes.
    public mutating func acceptHidden(at folder: Prefix? = nil) {
        self.update(at: folder) { _, record in
            var record = record
            record.mayHide = false
            return record.matters ? record : nil
        }
    }

    /// Returns whether `path`, or a folder above it, was ignored, or that is too costly to tell.
    public func ignores(_ path: String, isFolder: Bool, countsOwn: Bool = true) -> Bool {
        guard !self.records.isEmpty else { return false }
        var budget = 4 * IgnoreRules.maxSteps
        return self.records(above: Self.prefix(path)).contains { _, rest, record in
            (countsOwn || !record.isOwn) && !record.allows(rest)
                && Self.isIgnored(rest, isFolder, by: record.before, not: record.after, &budget)
        }
    }

    /// Returns whether a change that the user hasn't accepted has made `path` ignored.
    public func hides(_ path: String, isFolder: Bool) -> Bool {
        guard !self.records.isEmpty else { return false }
        var budget = 4 * IgnoreRules.maxSteps
        return self.records(above: Self.prefix(path)).contains { _, rest, record in
            record.mayHide
                && Self.isIgnored(rest, isFolder, by: record.after, not: record.before, &budget)
        }
    }

    /// Returns whether only the first rules ignore a relative path, or a folder on the way to it.
    private static func isIgnored(
        _ path: Prefix, _ isFolder: Bool, by rules: FolderRules, not other: FolderRules,
        _ budget: inout Int
    ) -> Bool {
        Self.prefixes(of: path).dropFirst().contains { prefix in
            let (part, isFolder) = (Array(prefix.dropLast()), isFolder || prefix.count < path.count)
            budget -= part.count
            return rules.ignores(part, isFolder: isFolder, budget: &budget)
                && (!other.ignores(part, isFolder: isFolder, budget: &budget) || budget < 0)
        }
    }

    /// Returns the records of the folders above `path`, each with the rest of the path.
    private func records(above path: Prefix) -> [(prefix: Prefix, rest: Prefix, record: Record)] {
        Self.prefixes(of: path).dropLast().flatMap { prefix in
            (self.records[prefix] ?? []).map { (prefix, Array(path[prefix.count...]), $0) }
        }
    }

    /// Returns the empty prefix, and one for each name of `path`.
    private static func prefixes(of path: Prefix) -> [Prefix] {
        [[]] + path.indices.filter { path[$0] == UInt8(ascii: "/") }.map { Array(path[...$0]) }
    }

    /// Replaces or drops each record, or only those of one folder.
    private mutating func update(at folder: Prefix? = nil, _ change: (Prefix, Record) -> Record?) {
        for prefix in folder.map({ [$0] }) ?? Array(self.records.keys) {
            let old = self.records[prefix] ?? []
            let new = old.compactMap { change(prefix, $0) }
            if new != old {
                (self.records[prefix], self.isUnsaved) = (new.isEmpty ? nil : new, true)
            }
        }
    }
}
