import OrderedStorage
import Primitives

/// Decides whether stored chunks may stand in for bytes that a client is ready to send.
///
/// The client takes the response as proof that its bytes are durable, and may delete them. So the
/// chunks need as many copies as new ones would get. Otherwise the client has to send the bytes,
/// which may be the last intact ones.
extension Chunks {
    /// While repairs are pending, content that needs more lookups than this isn't reused.
    private static let maxReuseLookups = 512

    func lacksCopies(_ row: ChunkRow) throws(StoreError) -> Bool {
        let minCopies = Int(try self.entry.repairLedger().holderRule.minCopies)
        // Fragments count as the number of copies that survive the same losses.
        return row.isLost || row.margin + 1 < minCopies
    }

    /// Returns whether all chunks of an object are known to have enough copies.
    func mayReuse(_ head: ObjectHead, in bucket: BucketName) throws(StoreError) -> Bool {
        if head.isInline { return true }
        return try self.haveCopies(of: head.manifest, in: bucket) == true
    }

    /// Returns whether some of a version's or an upload's chunks may be reused.
    ///
    /// One bad chunk rules out the others too. A read stops at the first that it meets, so nobody
    /// has looked at the rest, and they were written to the same disks at the same time. Content
    /// that is too large to check is refused while any chunk of the group is unreadable.
    func mayReuseParts(of manifest: ManifestID, in bucket: BucketName) throws(StoreError) -> Bool {
        if let haveCopies = try self.haveCopies(of: manifest, in: bucket) { return haveCopies }
        return try self.entry.repairLedger().count.chunksWithoutCopy == 0
    }

    /// Returns whether all chunks of a manifest have enough copies, or `nil` if they are too many.
    private func haveCopies(
        of manifest: ManifestID, in bucket: BucketName
    ) throws(StoreError) -> Bool? {
        let count = try self.entry.repairLedger().count
        if count.copiesPending == 0 && count.chunksWithoutCopy == 0 { return true }
        let view = self.entry.view
        var (manifests, left) = ([manifest], Self.maxReuseLookups)
        while let id = manifests.popLast() {
            var chunks = try view.manifest(id, in: bucket)?.chunks ?? []
            let first = PartNumber.min.rawValue
            let parts = view.scan(Tables.parts.prefix(bucket, id).from((bucket, id, first)))
            while chunks.count < left, let part = try parts.next()?.value() {
                left -= 1
                switch part.content {
                case .chunks(let own): chunks += own
                case .manifest(let nested): manifests.append(nested)
                }
            }
            left -= chunks.count
            guard left > 0 else { return nil }
            for chunk in chunks {
                guard let row = try view.chunk(chunk.name, in: bucket.slot),
                    try !self.lacksCopies(row)
                else { return false }
            }
        }
        return true
    }
}
