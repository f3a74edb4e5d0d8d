import OrderedStorage
import Primitives

/// A drive's index of its large files by content hash and by `FileDetails.partListHash`. An upload
/// of such content needs no bytes. Both hash a list of the hashes of consecutive pieces, so equal
/// values mean equal content, whichever kind they are.
enum ContentIndex {
    /// Smaller files are sent quickly enough, and are most of a drive's files. They are indexed
    /// only if they were uploaded in parts.
    static let minFileBytes: UInt64 = 1 << 20

    /// Returns the item's index keys.
    static func keys(of item: Item, in drive: BucketName) -> [RowKey<Void>] {
        guard let file = item.file,
            item.bytes >= Self.minFileBytes || file.details.partListHash != nil
        else { return [] }
        let position = file.head.version.position
        return Self.hashes(of: file).map {
            Tables.filesByContent[drive, $0, (position, item.number)]
        }
    }

    private static func hashes(of file: StoredFile) -> [[UInt8]] {
        let (content, parts) = (file.details.contentHash, file.details.partListHash)
        let hashes: [[UInt8]?] = content == parts ? [content] : [content, parts]
        return hashes.compactMap { $0 }
    }

    /// Returns a file with this content that isn't deleted, whose hashes are trusted, and that the
    /// subject may read. Using a file that they may not read would reveal what others have stored.
    static func file(
        withHash hash: [UInt8], sizeBytes: UInt64, for subject: Subject, in tree: DriveTree
    ) throws(StoreError) -> StoredFile? {
        let cursor = tree.entry.view.scan(Tables.filesByContent.prefix(tree.name, hash))
        // Many files may have this hash. `Candidates` bounds the search, in a way that doesn't
        // reveal the ones that the subject can't see.
        var candidates = Candidates()
        while !candidates.isSpent, let key = try cursor.next()?.key {
            let found = try tree.view.find(ItemPath(from: ItemNumber(atEndOf: key.bytes)))
            let kind = try tree.view.kind(of: found, by: found.item?.author, for: subject)
            candidates.count(kind)
            guard kind == .visible else { continue }
            if found.isPresent, let file = found.item?.file, Self.hashes(of: file).contains(hash),
                file.head.size == sizeBytes, file.hasTrustedHashes, try !tree.view.isWithheld(file)
            {
                return file
            }
        }
        return nil
    }
}
