import Placement
import Primitives

/// Every kind of row. This file has those that belong to a group itself.
enum Tables {
    static let applied = Table<NoKey, AppliedPosition>(0x01)
    /// The group's Raft configuration. Its value is opaque.
    static let configuration = Table<NoKey, Void>(0x09)
    static let clock = Table<NoKey, GroupClock>(0x0f)
    static let masterKeys = Table<NoKey, MasterKeys>(0x08)
    static let repairLedger = Table<NoKey, RepairLedger>(0x0b)
    static let backupHold = Table<NoKey, BackupHold>(0x16)

    static let streamCount = Table<NoKey, StoredCount>(0x02)
    static let streams = Table<CommandStreamID, CommandStream>(0x20)
    static let streamsByLastUse = IndexTable<Key2<Timestamp, CommandStreamID>>(0x21)
    /// Each command stream's ring of results. A new result overwrites the one that left the window.
    static let results = Table<Key2<CommandStreamID, UInt16>, StoredResult>(0x22)

    static let slots = Table<Slot, SlotOwnership>(0x30)
    static let slotImports = Table<Slot, SlotImport>(0x31)
    static let slotDrops = Table<Slot, SlotDrop>(0x32)
    static let ownedSlots = Table<NoKey, SlotTally>(0x33)
    /// Each section's rows by expiry and, under the number 0, all rows by `Lifespan.stamp`.
    static let expiries = IndexTable<Key3<UInt8, Timestamp, SlotRowName>>(0x63)

    // MARK: The system group

    static let cluster = Table<NoKey, Cluster>(
        0x04,
        secret: { _, cluster in
            cluster.firstAccessKey.map {
                StoredSecret(place: .firstAccessKey($0.id), envelope: $0.wrappedSecret)
            }
        })
    static let layout = Table<NoKey, Layout>(0x05)
    static let formerLayout = Table<NoKey, Layout>(0x0d)
    static let groupTable = Table<NoKey, GroupTable>(0x06)
    static let versionTable = Table<NoKey, VersionTable>(0x0c)
    static let maxNodeID = Table<NoKey, StoredCount>(0x07)
    /// The number of changes to node records.
    static let nodesVersion = Table<NoKey, StoredCount>(0x0a)
    static let nodes = Table<NodeID, NodeRecord>(0x10)
    static let enrollments = Table<NodeID, Enrollment>(0x12)
    static let urlKeys = Table<TrailingBytes, URLKey>(
        0x11, secret: { StoredSecret(place: .urlKey($1.id), envelope: $1.wrappedPrivateKey) })
    static let backupStatus = Table<NoKey, BackupStatus>(0x15)
    static let restore = Table<NoKey, Restore>(0x18)
    static let acme = Table<NoKey, ACMEState>(
        0x34, secret: { StoredSecret(place: .acme, envelope: $1.wrappedKeys) })
}
