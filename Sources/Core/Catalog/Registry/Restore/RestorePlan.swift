import OrderedStorage
import Placement
import Primitives
import Wire

/// Rewrites a backup's slot rows for a new cluster, each by the `RestoreRule` of its table. The
/// result depends only on the arguments, so an interrupted restore can resume.
public struct RestorePlan: Sendable {
    /// The `AdoptSlots.versionFloor` of all slots.
    public let versionFloor: UInt64
    private let maxVersionIndex: UInt64
    private let context: RestoreContext

    /// A group has fewer log entries than this on average.
    private static let maxIDsPerMillisecond: UInt64 = 10
    /// The minimum allows for wrong clocks.
    private static let skippedIDsRange: ClosedRange<UInt64> = (1 << 24)...(1 << 36)

    /// - Parameters:
    ///   - survey: A survey of all the backup's groups.
    ///   - backupTime: When the backup began.
    ///   - started: When the restore began. It becomes the restore generation of every drive.
    public init(_ survey: RestoreSurvey, backupTime: Timestamp, started: Timestamp) {
        let range = Self.skippedIDsRange
        let age = UInt64(clamping: started.milliseconds &- backupTime.milliseconds)
        // Change numbers must follow those that the old cluster issued after the backup.
        let skippedIDs = min(
            range.lowerBound + min(age, range.upperBound) * Self.maxIDsPerMillisecond,
            range.upperBound)
        let floor = survey.maxVersionIndex &+ skippedIDs
        (self.versionFloor, self.maxVersionIndex) = (floor, survey.maxVersionIndex)
        self.context = RestoreContext(
            started: started, lastChange: .last(ofEntry: floor), surveys: survey.areas)
    }

    /// Returns whether content is from the backup, and wasn't stored after the restore.
    public func isRestored(_ id: ManifestID) -> Bool {
        id.version.entry <= self.maxVersionIndex
    }

    /// Returns the rows that replace a row of the backup. They are all in its slot.
    ///
    /// - Throws: `FormatError` if the row can't be decoded.
    public func rows(for name: SlotRowName, _ value: [UInt8]) throws(FormatError) -> [RestoredRow] {
        guard let rule = name.section.kind.restorer, let rewrite = rule.rewrite else { return [] }
        var rows: [RestoredRow] = []
        if let new = try rewrite(name, value, self.context) {
            let content = try Self.content(of: name, new, replacing: value)
            rows.append(RestoredRow(name: name, content: content, valueBytes: value.count))
        }
        for row in try rule.additions?(name, value, self.context) ?? [] {
            guard let new = row.value else { continue }
            rows.append(RestoredRow(name: row.name, content: .value(new), valueBytes: new.count))
        }
        return rows
    }

    /// Returns a rewritten value, together with what only the new cluster can still do for it.
    private static func content(
        of name: SlotRowName, _ value: [UInt8], replacing old: [UInt8]
    ) throws(FormatError) -> RestoredRow.Content {
        let kind = name.section.kind
        if let rewrap = kind.restorer?.rewrap,
            let secret = try kind.indexEntries(of: name.key, value).secret
        {
            return .secret(secret, try rewrap(value))
        }
        guard name.section == Tables.chunks.section else { return .value(value) }
        return .chunk(
            try Tables.chunks.fields(ofKey: name.key), try ChunkRow(decoding: value),
            formerCode: try ChunkRow(decoding: old).coding?.code)
    }
}

/// A row to import, whose value may still depend on the new cluster.
public struct RestoredRow: Sendable {
    public let name: SlotRowName
    public let content: Content
    /// The approximate size of the value.
    public let valueBytes: Int

    public enum Content: Sendable {
        case value([UInt8])
        /// The closure returns the value, given the secret wrapped by the new master key.
        case secret(StoredSecret, @Sendable (_ envelope: [UInt8]) -> [UInt8])
        /// The row lacks the new nodes that store the chunk.
        case chunk(ChunkKey, ChunkRow, formerCode: ErasureCode?)
    }
}
