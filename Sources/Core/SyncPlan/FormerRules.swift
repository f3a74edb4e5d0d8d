import Primitives

/// What was ignored before the agent changed the ignore file or moved a folder. Another user may
/// have caused that, so such files are uploaded only once the user confirms.
package struct FormerRules: Sendable {
    /// Beyond this many records, every path counts as formerly ignored.
    package static let maxRecords = 64

    /// Says that `rules` once applied to what is now below `prefix`, at `formerPrefix`. A prefix is
    /// empty or ends with a slash.
    package typealias Record = (prefix: String, formerPrefix: String, rules: SyncRules)

    /// They are only added to, so it does no harm to record a change that then fails.
    package private(set) var records: [Record] = []

    package init() {}

    package mutating func add(_ new: Record) {
        let isKnown = self.records.contains {
            $0.prefix.utf8.elementsEqual(new.prefix.utf8) && $0.rules.patterns == new.rules.patterns
                && $0.formerPrefix.utf8.elementsEqual(new.formerPrefix.utf8)
        }
        if !isKnown, self.records.count <= Self.maxRecords { self.records.append(new) }
    }

    /// Lets the records follow a folder.
    ///
    /// - Parameter rules: The current rules, or `nil` if the user has moved the folder.
    package mutating func move(_ from: String, to: String, under rules: SyncRules?) {
        let (from, to) = (from + "/", to + "/")
        let current: [Record] = rules.map { [("", "", $0)] } ?? []
        for record in self.records + current where record.rules.hasAnchoredPatterns {
            if let former = Self.replacing(record.prefix, with: record.formerPrefix, in: from) {
                self.add((to, former, record.rules))
            } else if let prefix = Self.replacing(from, with: to, in: record.prefix) {
                self.add((prefix, record.formerPrefix, record.rules))
            }
        }
    }

    /// Returns whether the last component of `path` was ignored.
    package func ignores(_ path: String, isFolder: Bool) -> Bool {
        self.records.count > Self.maxRecords
            || self.records.contains { record in
                Self.replacing(record.prefix, with: record.formerPrefix, in: path)
                    .map { record.rules.ignores($0, isFolder: isFolder) } == true
            }
    }

    private static func replacing(_ prefix: String, with new: String, in path: String) -> String? {
        guard path.hasBytePrefix(prefix) else { return nil }
        return new + String(decoding: path.utf8.dropFirst(prefix.utf8.count), as: UTF8.self)
    }
}
