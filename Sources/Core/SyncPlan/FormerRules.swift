import Primitives

/// What was ignored before the agent changed the ignore file or moved a folder.
///
/// Another user may have caused that, so such files, even future ones, are uploaded only once the
/// user confirms. For example, Ada ignores `/work/*.key` in a shared folder. If Ben deletes that
/// line, or renames `work` to `play`, the current rules would upload her keys to him. After the
/// rename, a record with the prefix `play/` and the former prefix `work/` still tests `play/a.key`
/// as `work/a.key`.
///
/// When in doubt, because there are too many records or matching costs too much, a path counts as
/// formerly ignored.
public struct FormerRules: Equatable, Sendable {
    /// Beyond this many records with rules, every path counts as formerly ignored.
    public static let maxRecords = 64

    /// Says that `rules` once applied to what is now below `prefix`, at `formerPrefix`. A prefix is
    /// empty or ends with a slash.
    public struct Record: Equatable, Sendable {
        public let prefix: [UInt8]
        public let formerPrefix: [UInt8]
        /// `nil` for a confirmation, which exempts `prefix` from all earlier records.
        public let rules: SyncRules?
        /// Whether the folder was moved elsewhere, and the user hasn't accepted what that hides.
        public fileprivate(set) var mayHide: Bool

        public init(
            _ rules: SyncRules?, at prefix: [UInt8] = [], formerly: [UInt8] = [],
            mayHide: Bool = false
        ) {
            (self.rules, self.prefix, self.formerPrefix) = (rules, prefix, formerly)
            self.mayHide = mayHide
        }

        fileprivate func formerPath(of path: [UInt8]) -> [UInt8]? {
            path.starts(with: self.prefix) ? self.formerPrefix + path[self.prefix.count...] : nil
        }

        /// Returns whether `rules` ignore a former path, or a folder between it and the prefix.
        fileprivate func matches(
            _ former: [UInt8], isFolder: Bool, _ rules: SyncRules, _ budget: inout Int
        ) -> Bool {
            // `former` ends with a slash, so this stops at the end of each name.
            for end in self.formerPrefix.count..<former.count where former[end] == former.last {
                let part = String(repairing: former[..<end])
                let isFolder = isFolder || end < former.count - 1
                budget -= end
                if rules.ignores(part, isFolder: isFolder, budget: &budget) { return true }
            }
            return false
        }
    }

    /// Oldest first. It does no harm to record a change that then fails.
    public private(set) var records: [Record]

    public init(_ records: [Record] = []) { self.records = records }

    private var isFull: Bool { self.records.count { $0.rules != nil } > Self.maxRecords }

    public mutating func add(_ record: Record) {
        // A full list ignores every path, so it needs no further rules. But earlier confirmations
        // must go, or they would exempt their paths from a change that the user hasn't seen.
        guard !self.isFull || record.rules == nil else {
            return self.records.removeAll { $0.rules == nil }
        }
        self.records = self.records.filter { $0 != record } + [record]
    }

    /// Records the user's confirmation for a file or folder. The empty path is the whole folder.
    public mutating func confirm(_ path: String) {
        if path.isEmpty { self.records = [] } else { self.add(Record(nil, at: Self.prefix(path))) }
    }

    /// Lets the records follow a folder.
    ///
    /// - Parameter rules: The current rules, or `nil` if the user has moved the folder.
    public mutating func move(_ from: String, to: String, under rules: SyncRules?) {
        let (from, to) = (Self.prefix(from), Self.prefix(to))
        for record in self.records + [Record(rules, mayHide: true)] {
            guard let rules = record.rules else { continue }
            if let former = record.formerPath(of: from) {
                if rules.ignored.isSame(below: former, and: to) { continue }
                self.add(Record(rules, at: to, formerly: former, mayHide: record.mayHide))
            } else if record.prefix.starts(with: from) {
                let prefix = to + record.prefix[from.count...]
                self.add(
                    Record(
                        rules, at: prefix, formerly: record.formerPrefix, mayHide: record.mayHide))
            }
        }
    }

    /// Drops the records whose folder is gone, or whose rules apply again.
    public mutating func prune(under current: SyncRules, exists: (_ folder: String) -> Bool) {
        // A full list may have dropped records. If it shrank, their files would be uploaded.
        guard !self.isFull else { return }
        self.records.removeAll { record in
            guard let rules = record.rules else { return false }
            return !exists(String(repairing: record.prefix.dropLast()))
                || (record.prefix == record.formerPrefix && current.ignored.covers(rules.ignored))
        }
        // A confirmation affects only earlier records, so one at the start has no effect.
        self.records = Array(self.records.drop { $0.rules == nil })
    }

    /// Returns whether `path`, or a folder above it, was ignored, or that is too costly to tell.
    public func ignores(_ path: String, isFolder: Bool) -> Bool {
        guard !self.records.isEmpty else { return false }
        let path = Self.prefix(path)
        var budget = 4 * IgnoreRules.maxSteps
        for record in self.records.reversed() {
            guard let former = record.formerPath(of: path) else { continue }
            guard let rules = record.rules else { return false }
            if record.matches(former, isFolder: isFolder, rules, &budget) { return true }
        }
        return self.isFull
    }

    /// Returns whether `current` ignores `path` only because its folder was moved elsewhere.
    public func hides(_ path: String, isFolder: Bool, under current: SyncRules) -> Bool {
        var budget = 4 * IgnoreRules.maxSteps
        return self.records.contains { record in
            guard record.mayHide, let former = record.formerPath(of: Self.prefix(path)) else {
                return false
            }
            return !record.matches(former, isFolder: isFolder, current, &budget) || budget < 0
        }
    }

    /// Records that the user accepts what the moves so far hide.
    public mutating func acceptHidden() {
        for index in self.records.indices { self.records[index].mayHide = false }
    }

    private static func prefix(_ path: String) -> [UInt8] { Array("\(path)/".utf8) }
}
