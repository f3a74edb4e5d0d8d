import OrderedStorage
import Primitives
import Wire

/// What a `RestorePlan` must know about other groups to rewrite a row. The groups of a backup were
/// read at slightly different times, so they may disagree.
///
/// It takes about 100 bytes per user, drive, membership and share, and nothing per file.
public struct RestoreSurvey: Sendable {
    /// A user and one of their teams.
    struct Member: Hashable {
        let user: UserName
        let team: UserName
    }

    /// A user or team, and an item that is shared with them.
    struct Recipient: Hashable {
        let name: UserName
        let item: DriveItem
    }

    /// The names of all users and teams, including deleted ones.
    private(set) var names: Set<UserName> = []
    /// The memberships in users' rows.
    private(set) var roles: [Member: DriveRole] = [:]
    /// The memberships in teams' lists.
    private(set) var listed: Set<Member> = []
    private(set) var driveOwners: [BucketName: OwnerID] = [:]
    private(set) var grants: [DriveItem: [UserName: Grant]] = [:]
    /// The roles in recipients' lists of shares.
    private(set) var shares: [Recipient: DriveRole] = [:]
    /// The bytes that buckets have charged to each drive.
    private(set) var chargedBytes: [BucketName: UInt64] = [:]
    /// The chunks that are indexed for deduplication, but that no manifest references.
    private(set) var unreferenced: Set<ChunkName> = []
    /// An upper bound on the log index in any version.
    private(set) var maxVersionIndex: UInt64 = 0
    /// The public keys of CloudFront signers. Nothing else of group 0 is restored.
    public private(set) var signerKeys: [URLKey] = []
    /// The version of the cluster that was backed up. Its rows may use that version's formats.
    public private(set) var clusterVersion = ClusterVersion.first

    /// The gaps of all groups' clocks.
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
            if name.slot.map(isOwned) ?? false { try self.note(name, row.value) }
        } else if row.key.first == Tables.slots.kind.byte {
            guard case .owned(_, let base) = try SlotOwnership(decoding: row.value) else { return }
            self.maxVersionIndex = max(self.maxVersionIndex, applied.rawValue &+ base)
        } else if row.key.first == Tables.urlKeys.kind.byte {
            let key = try URLKey(decoding: row.value)
            if key.grant != nil { self.signerKeys.append(key) }
        } else if row.key == Tables.clock.key.bytes {
            var clock = try GroupClock(decoding: row.value)
            clock.time = self.clock.time
            self.clock.adopt(clock)
        } else if row.key == Tables.versionTable.key.bytes {
            self.clusterVersion = try VersionTable(decoding: row.value).current
        }
    }

    private mutating func note(_ row: SlotRowName, _ value: [UInt8]) throws(FormatError) {
        switch row.section {
        case Tables.users.section:
            let user = try User(decoding: value)
            self.names.insert(user.name)
            for membership in user.teams {
                self.roles[Member(user: user.name, team: membership.team)] = membership.role
            }
        case Tables.teams.section:
            let team = try Team(decoding: value)
            self.names.insert(team.name)
            self.listed.formUnion(team.members.map { Member(user: $0.user, team: team.name) })
        case Tables.buckets.section:
            let bucket = try Bucket(decoding: value)
            if bucket.isDrive { self.driveOwners[bucket.name] = bucket.owner }
        case Tables.grants.section:
            let (drive, item, name) = try Tables.grants.fields(ofKey: row.key)
            self.grants[DriveItem(item, in: drive), default: [:]][name] = try Grant(decoding: value)
        case Tables.shares.section:
            let notice = try Share(decoding: value).notice
            self.shares[Recipient(name: notice.recipient, item: notice.item)] = notice.role
        case Tables.charges.section:
            let drive = try Tables.charges.fields(ofKey: row.key)
            self.chargedBytes[drive] = try BucketCharges(decoding: value).totalBytes
        case Tables.chunks.section:
            let chunk = try ChunkRow(decoding: value)
            guard chunk.references == 0, chunk.mac != nil else { return }
            self.unreferenced.insert(try Tables.chunks.fields(ofKey: row.key).name)
        case _: break
        }
    }
}
