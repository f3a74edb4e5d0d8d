import Placement
import Primitives

/// Every kind of row. This file has those that belong to a group itself.
enum Tables {
    static let applied = Table<NoKey, AppliedPosition>(0x01, paidBy: .cluster)
    /// The group's Raft configuration. Its value is opaque.
    static let configuration = Table<NoKey, Void>(0x09, paidBy: .cluster)
    static let clock = Table<NoKey, GroupClock>(0x0f, paidBy: .cluster)
    static let masterKeys = Table<NoKey, MasterKeys>(0x08, paidBy: .cluster)
    static let repairLedger = Table<NoKey, RepairLedger>(0x0b, paidBy: .cluster)
    static let backupHold = Table<NoKey, BackupHold>(0x16, paidBy: .cluster)
    /// The coverage with which new drives begin. It needs `ClusterVersion.thirdRelease`.
    static let coverage = Table<NoKey, Coverage>(0x36, paidBy: .cluster)

    static let streamCount = Table<NoKey, StoredCount>(0x02, paidBy: .cluster)
    static let streams = Table<CommandStreamID, CommandStream>(0x20, paidBy: .cluster)
    static let streamsByLastUse = IndexTable<Key2<Timestamp, CommandStreamID>>(
        0x21, paidBy: .cluster)
    /// Each command stream's ring of results. A new result overwrites the one that left the window.
    static let results = Table<Key2<CommandStreamID, UInt16>, StoredResult>(0x22, paidBy: .cluster)

    static let slots = Table<Slot, SlotOwnership>(0x30, paidBy: .cluster)
    static let slotImports = Table<Slot, SlotImport>(0x31, paidBy: .cluster)
    static let slotDrops = Table<Slot, SlotDrop>(0x32, paidBy: .cluster)
    static let ownedSlots = Table<NoKey, SlotTally>(0x33, paidBy: .cluster)
    /// Each section's rows by expiry and, under the number 0, all rows by `Lifespan.stamp`.
    static let expiries = IndexTable<Key3<UInt8, Timestamp, SlotRowName>>(
        0x63, paidBy: .perAnyRow(2))

    // MARK: The global index

    static let indexBuild = Table<NoKey, IndexBuild>(0x35, paidBy: .cluster)
    /// The slot, kind and owner of an `IndexList`, and the key of an entry.
    typealias GlobalKey = Key3<Slot, Key2<UInt8, EscapedBytes>, TrailingBytes>
    // A backup's groups may disagree, so a restore rebuilds the index.
    static let globalIndex = Table<GlobalKey, IndexRow>(
        0xdc, section: 67, paidBy: .perAnyRow(20), isRestored: false, lifespan: { $0.lifespan })
    /// The undelivered notices, by the slot of their row and the key of their entry.
    static let indexNotices = Table<Key2<Slot, TrailingBytes>, IndexNotice>(
        0xdd, section: 68, paidBy: .perAnyRow(20), isRestored: false)

    // MARK: The system group

    static let cluster = Table<NoKey, Cluster>(
        0x04, paidBy: .cluster,
        secret: { _, cluster in
            cluster.firstAccessKey.map {
                StoredSecret(place: .firstAccessKey($0.id), envelope: $0.wrappedSecret)
            }
        })
    static let layout = Table<NoKey, Layout>(0x05, paidBy: .cluster)
    static let formerLayout = Table<NoKey, Layout>(0x0d, paidBy: .cluster)
    static let groupTable = Table<NoKey, GroupTable>(0x06, paidBy: .cluster)
    static let versionTable = Table<NoKey, VersionTable>(0x0c, paidBy: .cluster)
    static let maxNodeID = Table<NoKey, StoredCount>(0x07, paidBy: .cluster)
    /// The number of changes to node records.
    static let nodesVersion = Table<NoKey, StoredCount>(0x0a, paidBy: .cluster)
    static let nodes = Table<NodeID, NodeRecord>(0x10, paidBy: .cluster)
    static let enrollments = Table<NodeID, Enrollment>(0x12, paidBy: .cluster)
    static let urlKeys = Table<TrailingBytes, URLKey>(
        0x11, paidBy: .cluster,
        secret: { StoredSecret(place: .urlKey($1.id), envelope: $1.wrappedPrivateKey) })
    static let backupStatus = Table<NoKey, BackupStatus>(0x15, paidBy: .cluster)
    static let restore = Table<NoKey, Restore>(0x18, paidBy: .cluster)
    static let acme = Table<NoKey, ACMEState>(
        0x34, paidBy: .cluster, secret: { StoredSecret(place: .acme, envelope: $1.wrappedKeys) })
}
