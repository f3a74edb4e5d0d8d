import OrderedStorage
import Primitives

/// Finds the abandoned uploads and unreferenced manifests that wait behind another owner's.
///
/// It makes an `OwnerPass` over what is due in each of the two queues.
///
/// Both queues are served oldest first. If Ada abandons a million uploads before Ben abandons
/// three, his would keep their space until all of hers are swept. In the methods, `head` is what
/// the sweep has just taken from the front of the queue.
public struct SweepTurns: Sendable {
    /// What an owner gets in one pass over one queue.
    private static let commandsPerOwner = 256

    private var uploadPass = OwnerPass(share: SweepTurns.commandsPerOwner)
    private var manifestPass = OwnerPass(share: SweepTurns.commandsPerOwner)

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

extension OwnerPass {
    /// Returns rows of other owners than those of the buckets in `head`.
    fileprivate mutating func next<ID: KeyNumber>(
        in table: IndexTable<Key3<Timestamp, InBucket, ID>>, behind head: [BucketName],
        upTo time: Timestamp, _ view: CatalogView
    ) throws(StoreError) -> [(time: Timestamp, bucket: BucketName, id: ID)] {
        try self.beginStep(behind: head, in: view)
        let cursor = view.scan(table.all.from(self.position))
        var found: [(time: Timestamp, bucket: BucketName, id: ID)] = []
        for _ in 0..<Self.entriesPerStep where found.count < head.count {
            guard let entry = try cursor.next(), try entry.fields().0 <= time else {
                if found.isEmpty { self.restart() }
                break
            }
            let (queued, name, id) = try entry.fields()
            // The next step begins at the first row found, which may need many commands.
            if found.isEmpty { self.position = entry.key.bytes }
            let owner = try self.owner(of: name, in: view)
            guard self.hasTurn(owner), try view.owns(name.slot) else { continue }
            self.take(for: owner)
            found.append((queued, name, id))
        }
        return found
    }
}
