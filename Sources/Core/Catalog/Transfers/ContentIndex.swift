import OrderedStorage
import Primitives

/// A drive's index of its large files by content hash. An upload of such content needs no bytes.
enum ContentIndex {
    /// Smaller files are sent quickly enough, and are most of a drive's files.
    static let minFileBytes: UInt64 = 1 << 20
    /// The maximum number of files that one lookup examines.
    private static let maxCandidates = 128
    /// The maximum number of those that the subject can see. With a single limit, a guest could
    /// use it up with deleted copies, and detect a hidden copy by the lookup that it makes fail.
    private static let maxVisibleCandidates = 16

    /// Returns the item's index key, if it has one.
    static func keys(of item: Item, in drive: BucketName) -> [RowKey<Void>] {
        guard item.bytes >= Self.minFileBytes, let hash = item.file?.details.contentHash else {
            return []
        }
        let position = item.file?.head.version.position ?? 0
        return [Tables.filesByContent[drive, hash, (position, item.number)]]
    }

    /// Returns a file with this content that isn't deleted and that the subject may read. Files
    /// that they may not read are never used, or the result would reveal what others have stored.
    static func file(
        withHash hash: [UInt8], sizeBytes: UInt64, for subject: Subject, in tree: DriveTree
    ) throws(StoreError) -> StoredFile? {
        guard sizeBytes >= Self.minFileBytes else { return nil }
        // The file may be a damaged one, which this upload is meant to replace.
        guard try tree.entry.repairLedger().count.chunksWithoutCopy == 0 else { return nil }
        let cursor = tree.entry.view.scan(Tables.filesByContent.prefix(tree.name, hash))
        var visibleCount = 0
        for _ in 0..<Self.maxCandidates {
            guard visibleCount < Self.maxVisibleCandidates, let key = try cursor.next()?.key else {
                break
            }
            let number = ItemNumber(atEndOf: key.bytes)
            let found = try tree.view.find(ItemPath(from: number))
            guard try tree.view.access(of: subject, to: found.items) != nil else { continue }
            visibleCount += 1
            if found.isPresent, let file = found.item?.file, file.details.contentHash == hash,
                file.head.size == sizeBytes
            {
                return file
            }
        }
        return nil
    }
}
