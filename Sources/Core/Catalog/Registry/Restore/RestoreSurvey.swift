import OrderedStorage
import Primitives
import Wire

/// What a `RestorePlan` must know about other groups to rewrite a row. The groups of a backup were
/// read at slightly different times, so they may disagree.
///
/// For example, ada joins a team after her group was read, but before the team's was. The backup
/// then has a team that lists her, and a user without that membership. Neither row shows the
/// problem alone. So a restore first reads the rows into this survey, and then again to rewrite
/// each row by its table's `RestoreRule`.
///
/// It takes about 100 bytes per user, drive, membership and share, and nothing per file.
public struct RestoreSurvey: Sendable {
    /// What the restore rules of each area collect from the slots' rows.
    private(set) var areas: [any AreaSurvey] = [ChunkSurvey(), AccountSurvey(), DriveSurvey()]
    /// An upper bound on the log index in any version. The restored cluster numbers its versions
    /// above it, or new changes would sort before restored ones.
    private(set) var maxVersionIndex: UInt64 = 0
    /// The public keys of CloudFront signers. Nothing else of group 0 is restored.
    public private(set) var signerKeys: [URLKey] = []
    /// The version of the cluster that was backed up. Its rows may use that version's formats.
    public private(set) var clusterVersion = ClusterVersion.first

    /// The gaps of all groups' clocks. The slots may be distributed differently after the restore,
    /// so every group gets all gaps. That can delay a deletion, but never hasten one.
    public private(set) var clock = GroupClock()

    /// - Parameter time: The log time of the backup.
    public init(at time: Timestamp) { self.clock.time = time }

    /// Notes a row of the `rows` family, unless it is in a slot that its group didn't own.
    ///
    /// - Parameters:
    ///   - applied: The log index at which the row's group was read.
    ///   - isOwned: Returns whether the group owned a slot.
    /// - Throws: `FormatError` if the row can't be decoded.
    public mutating func note(
        _ row: KeyValue, applied: LogIndex, isOwned: (Slot) -> Bool
    ) throws(FormatError) {
        if let name = SlotRowName(key: row.key, in: CatalogFamilies.rows) {
            // During a slot move, two groups have the slot's rows. Only the owner's are current.
            guard name.slot.map(isOwned) ?? false else { return }
            for index in self.areas.indices { try self.areas[index].note(name, row.value) }
        } else if row.key.first == Tables.slots.kind.byte {
            // A version's index is its entry's log index plus the slot's base.
            guard case .owned(_, let base) = try SlotOwnership(decoding: row.value) else { return }
            self.maxVersionIndex = max(self.maxVersionIndex, applied.rawValue &+ base)
        } else if row.key.first == Tables.urlKeys.kind.byte {
            let key = try URLKey(decoding: row.value)
            if key.grant != nil { self.signerKeys.append(key) }
        } else if row.key == Tables.clock.key.bytes {
            // The row's time is that of its last write, which may be long before the backup.
            // `adopt` would take all the time since then for downtime.
            var clock = try GroupClock(decoding: row.value)
            clock.time = self.clock.time
            self.clock.adopt(clock)
        } else if row.key == Tables.versionTable.key.bytes {
            self.clusterVersion = try VersionTable(decoding: row.value).current
        }
    }
}
