import OrderedStorage
import Primitives

/// Finds the abandoned uploads and unreferenced manifests that wait behind another owner's.
///
/// Like `ExpiryTurns`, it passes over all that is due, and takes a share of each owner's rows.
public struct SweepTurns: Sendable {
    private static let entriesPerStep = 2_048
    /// What an owner gets in one pass over one queue.
    private static let commandsPerOwner = 256

    private struct Pass: Sendable {
        var position: [UInt8]?
        /// Deleted buckets count as one owner's.
        var taken: [OwnerID?: Int] = [:]

        /// Returns rows of other owners than those of the buckets in `head`.
        mutating func next<ID: KeyNumber>(
            in table: IndexTable<Key3<Timestamp, InBucket, ID>>, behind head: [BucketName],
            upTo time: Timestamp, _ view: CatalogView
        ) throws(StoreError) -> [(time: Timestamp, bucket: BucketName, id: ID)] {
            var owners: [BucketName: OwnerID?] = [:]
            for name in head { owners.updateValue(try view.bucket(name)?.owner, forKey: name) }
            let served = Set(owners.values)
            let cursor = view.scan(table.all.from(self.position))
            var found: [(time: Timestamp, bucket: BucketName, id: ID)] = []
            for _ in 0..<SweepTurns.entriesPerStep where found.count < head.count {
                guard let entry = try cursor.next(), try entry.fields().0 <= time else {
                    if found.isEmpty { self = Pass() }
                    break
                }
                let (queued, name, id) = try entry.fields()
                // The next step begins at the first row found, which may need many commands.
                if found.isEmpty { self.position = entry.key.bytes }
                if owners[name] == nil {
                    owners.updateValue(try view.bucket(name)?.owner, forKey: name)
                }
                let owner = owners[name, default: nil]
                guard !served.contains(owner),
                    self.taken[owner, default: 0] < SweepTurns.commandsPerOwner,
                    try view.owns(name.slot)
                else { continue }
                self.taken[owner, default: 0] += 1
                found.append((queued, name, id))
            }
            return found
        }
    }

    private var uploadPass = Pass()
    private var manifestPass = Pass()

    public init() {}

    /// Returns at most as many abandoned uploads as `head` has, of other owners.
    public mutating func uploads(
        behind head: [UploadName], upTo time: Timestamp, in view: CatalogView
    ) throws(StoreError) -> [UploadName] {
        try self.uploadPass.next(
            in: Tables.uploadsByAge, behind: head.map(\.bucket), upTo: time, view
        )
        .map { UploadName(bucket: $0.bucket, id: $0.id) }
    }

    /// Returns at most as many unreferenced manifests as `head` has, of other owners.
    public mutating func manifests(
        behind head: [UnreferencedManifest], upTo time: Timestamp, in view: CatalogView
    ) throws(StoreError) -> [UnreferencedManifest] {
        try self.manifestPass.next(
            in: Tables.unreferencedByAge, behind: head.map(\.bucket), upTo: time, view
        ).map { UnreferencedManifest(unreferenced: $0.time, bucket: $0.bucket, manifest: $0.id) }
    }
}
