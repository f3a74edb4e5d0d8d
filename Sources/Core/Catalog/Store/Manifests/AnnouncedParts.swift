import OrderedStorage
import Primitives
import Wire

/// A drive's index of the parts that clients have announced by their SHA-256, and then delivered.
///
/// An entry is written and deleted with its part's row, so it outlives the upload, and lasts as
/// long as the file's content. It is only a hint: the file or upload that it leads to decides who
/// may use the part. Parts that nobody announced aren't indexed, which spares most files the rows.
struct AnnouncedParts {
    /// The place of a part in one upload. If that has it several times, the first is enough.
    @Wire struct Entry: WireMessage, Equatable {
        /// The file that the upload was going to store.
        let item: ItemNumber
        let part: PartNumber
        let sender: UserName
    }

    let entry: OpenEntry
    let drive: BucketName

    func remove(_ part: ManifestPart, of manifest: ManifestID) throws(StoreError) {
        guard let hash = part.sha256 else { return }
        let key = Tables.announcedParts[self.drive, hash, UploadID(manifest.version)]
        if try self.entry.view.get(key)?.part == part.number { self.entry.delete(key) }
    }
}
