import IORuntime
import Primitives
import SyncPlan

/// Stores the `FormerRules` apart from the trees, because they must be durable before the change
/// that they describe, and must outlast a state that is dropped.
struct FormerRulesFile {
    private struct Line: Codable {
        let prefix: String
        let formerPrefix: String
        let hexPatterns: String
    }

    var rules = FormerRules()
    private let file: JSONFile<Line>
    private var savedCount: Int

    init(_ tree: any FolderTree) throws(FileError) {
        self.file = JSONFile(tree: tree, path: StatePath.formerRules)
        for line in try self.file.read() {
            let rules = SyncRules(patterns: Hex.decode(line.hexPatterns) ?? [])
            self.rules.add((line.prefix, line.formerPrefix, rules))
        }
        self.savedCount = self.rules.records.count
        if self.savedCount > 0 { try tree.sync([self.file.path]) }
    }

    /// Makes the new records durable.
    mutating func save() throws(FileError) {
        guard self.savedCount < self.rules.records.count else { return }
        for (prefix, former, rules) in self.rules.records[self.savedCount...] {
            try self.file.append(
                Line(prefix: prefix, formerPrefix: former, hexPatterns: Hex.encode(rules.patterns)))
        }
        try self.file.tree.sync([self.file.path])
        self.savedCount = self.rules.records.count
    }

    mutating func clear() throws(FileError) {
        if !self.rules.records.isEmpty { try self.file.remove() }
        (self.rules, self.savedCount) = (FormerRules(), 0)
    }
}
