import OrderedStorage
import Primitives
import Wire

/// Adds and releases manifests.
///
/// A copy of an object shares the original's manifest, so manifests count their references: the
/// versions and parts that name them. Most have only one, so `Tables.manifestReferences` has a row
/// only for two or more. A manifest references its chunks once, however often it is shared.
///
/// For example, copying a.txt to b.txt adds a row with the count 2. Deleting a.txt deletes only
/// that row. Deleting b.txt then deletes the manifest, and releases its chunks.
struct Manifests {
    let entry: OpenEntry

    /// Stores a new manifest with one reference, and retains its chunks.
    func add(
        _ content: ObjectContent, as id: ManifestID, in bucket: BucketName
    ) throws(StoreError) {
        self.entry.put(Tables.manifests[bucket, id], content.manifest)
        try self.entry.chunks.retain(content, in: bucket.slot)
    }

    /// Adds a reference to a manifest, which must exist.
    func retain(_ id: ManifestID, in bucket: BucketName) throws(StoreError) {
        let references = try self.entry.view.references(to: id, in: bucket)
        self.entry.put(Tables.manifestReferences[bucket, id], StoredCount(references + 1))
    }

    /// Removes a version's reference, and deletes the manifest if that was the last.
    func releaseManifest(of head: ObjectHead, in bucket: BucketName) throws(StoreError) {
        guard try self.isLastReference(to: head.manifest, in: bucket) else { return }
        // An inline manifest has no chunks to release, so don't read its content just to delete it.
        if head.isInline {
            try self.deleteDerived(from: head.manifest, in: bucket)
            self.entry.delete(Tables.manifests[bucket, head.manifest])
        } else {
            try self.delete(head.manifest, in: bucket)
        }
    }

    /// Removes one reference and returns whether it was the last.
    private func isLastReference(
        to id: ManifestID, in bucket: BucketName
    ) throws(StoreError) -> Bool {
        let key = Tables.manifestReferences[bucket, id]
        switch try self.entry.view.references(to: id, in: bucket) {
        // No row should hold 0. If one does, it must not underflow below.
        case 0, 1: return true
        case 2: self.entry.delete(key)
        case let references:
            self.entry.put(key, StoredCount(references - 1))
        }
        return false
    }

    /// Deletes an unreferenced manifest. Chunks are released immediately, and parts later by the
    /// sweep: a row lists at most 64 chunks, but 10,000 parts would be too much work for one entry.
    ///
    /// Does nothing if a wrong count has left the manifest missing: that must not crash the leader.
    /// The reference recount finds the chunks whose counts are then too high.
    private func delete(_ id: ManifestID, in bucket: BucketName) throws(StoreError) {
        try self.deleteDerived(from: id, in: bucket)
        guard let manifest = try self.entry.view.manifest(id, in: bucket) else { return }
        self.entry.delete(Tables.manifests[bucket, id])
        switch manifest {
        case .inline: break
        case .chunks(let chunks): try self.release(.chunks(chunks), in: bucket)
        case .parts: self.queueForSweep(.all, of: id, in: bucket)
        }
    }

    // Parts.

    /// Queues parts of a manifest to be released by `SweepManifest`.
    func queueForSweep(_ parts: PartSet, of id: ManifestID, in bucket: BucketName) {
        guard !parts.isEmpty else { return }
        self.entry.put(Tables.unreferenced[bucket, id, self.entry.now], UnreferencedParts(parts))
        self.entry.put(Tables.unreferencedByAge[self.entry.now, bucket, id])
    }

    /// Deletes a part's row and releases its content.
    func delete(_ part: ManifestPart, of id: ManifestID, in bucket: BucketName) throws(StoreError) {
        self.entry.delete(Tables.parts[bucket, id, part.number.rawValue])
        try AnnouncedParts(entry: self.entry, drive: bucket).remove(part, of: id)
        try self.entry.quotas.addUsage(0, items: -part.weight, paidBy: part.payer, to: bucket)
        try self.release(part.content, in: bucket)
    }

    /// Releases the chunks or manifest that a part referenced.
    func release(_ content: PartContent, in bucket: BucketName) throws(StoreError) {
        switch content {
        case .chunks(let chunks):
            for chunk in chunks { try self.entry.chunks.release(chunk, in: bucket.slot) }
        case .manifest(let id):
            // The recursion ends there, because `delete` only queues that manifest's own parts.
            if try self.isLastReference(to: id, in: bucket) { try self.delete(id, in: bucket) }
        }
    }
}

/// The row of an unreferenced manifest, listing the parts that remain to be released.
@Wire struct UnreferencedParts: WireMessage {
    @Label("_") let parts: PartSet
}
