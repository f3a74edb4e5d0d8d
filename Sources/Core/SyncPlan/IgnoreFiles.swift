import OrderedStorage
import Primitives

/// The ignore files other than the top one, as they were last read. Each is a row of the state,
/// under the ID of its folder, so that it moves with that folder on both sides.
struct IgnoreFiles {
    /// Stands for the synced folder that a share is in.
    static let outerFolder = EntryID.detached

    private(set) var nested: [EntryID: IgnoreRules] = [:]
    private(set) var outer: FolderRules.Layer?
    private(set) var changes = WriteBatch()

    /// Takes a stored row: the length of the lead in two bytes, the lead, and the patterns.
    mutating func load(_ id: EntryID, _ row: [UInt8]) {
        let count = row.prefix(2).reduce(0) { $0 << 8 | Int($1) }
        let rules = IgnoreRules(Array(row.dropFirst(2 + count)))
        self.put(rules, lead: Array(row.dropFirst(2).prefix(count)), for: id)
    }

    mutating func set(_ rules: IgnoreRules, lead: [UInt8] = [], for id: EntryID) {
        self.put(rules, lead: lead, for: id)
        let (family, key) = (SyncStateFormat.family, SyncStateFormat.key(.ignoreFile, id.rawValue))
        guard !rules.text.isEmpty || id == Self.outerFolder else {
            return self.changes.delete(family, key)
        }
        let count = withUnsafeBytes(of: UInt16(lead.count).bigEndian) { Array($0) }
        self.changes.put(family, key, count + lead + rules.text)
    }

    mutating func takeChanges() -> WriteBatch { exchange(&self.changes, with: WriteBatch()) }

    private mutating func put(_ rules: IgnoreRules, lead: [UInt8], for id: EntryID) {
        guard id != Self.outerFolder else { return self.outer = .init(.outer, rules, lead: lead) }
        self.nested[id] = rules.text.isEmpty ? nil : rules
    }
}
