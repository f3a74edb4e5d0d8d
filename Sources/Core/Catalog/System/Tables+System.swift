import Placement
import Primitives

extension Tables {
    // MARK: Every group

    static let groupVersion = Table<NoKey, ClusterVersion>(0x37, paidBy: .cluster)
    static let backupHold = Table<NoKey, BackupHold>(0x16, paidBy: .cluster)
    static let masterKeys = Table<NoKey, MasterKeys>(0x08, paidBy: .cluster)

    // MARK: The system group

    static let layout = Table<NoKey, Layout>(0x05, paidBy: .cluster)
    static let formerLayout = Table<NoKey, Layout>(0x0d, paidBy: .cluster)
    static let groupTable = Table<NoKey, GroupTable>(0x06, paidBy: .cluster)
    static let versionTable = Table<NoKey, VersionTable>(0x0c, paidBy: .cluster)
    static let maxNodeID = Table<NoKey, StoredCount>(0x07, paidBy: .cluster)
    /// The number of changes to node records.
    static let nodesVersion = Table<NoKey, StoredCount>(0x0a, paidBy: .cluster)
    static let nodes = Table<NodeID, NodeRecord>(0x10, paidBy: .cluster)
    static let enrollments = Table<NodeID, Enrollment>(0x12, paidBy: .cluster)
    static let backupStatus = Table<NoKey, BackupStatus>(0x15, paidBy: .cluster)
    static let restore = Table<NoKey, Restore>(0x18, paidBy: .cluster)
    static let acme = Table<NoKey, ACMEState>(
        0x34, paidBy: .cluster, secret: { StoredSecret(place: .acme, envelope: $1.wrappedKeys) })
}
