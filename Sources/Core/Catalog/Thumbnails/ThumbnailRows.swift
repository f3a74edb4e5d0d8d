internal import OrderedStorage
internal import Primitives
internal import Wire

/// The thumbnails of files, by manifest. Versions and copies with the same content share a
/// thumbnail, which is deleted with the content.
enum ThumbnailRows: SlotRowKind {
    static let section: UInt8 = 35
    static let firstByte: CatalogKeys.Kind? = .thumbnail
}

struct ThumbnailRow: Equatable {
    /// The thumbnail, or `nil` if none can be generated.
    let object: FoundObject?
}

extension CatalogKeys {
    static func thumbnail(of manifest: ManifestID, in drive: BucketName) -> [UInt8] {
        Self.key(.thumbnail) {
            $0.write(bucketPrefix: drive)
            $0.write(manifest.rawValue)
        }
    }
}

extension Manifests {
    /// Deletes a manifest's thumbnail. Most files have none, so it checks first to save the write.
    func deleteThumbnail(of id: ManifestID, in bucket: BucketName) throws(StoreError) {
        guard try self.entry.anyBucket(bucket)?.isDrive == true else { return }
        let key = CatalogKeys.thumbnail(of: id, in: bucket)
        guard try self.entry.view.value(CatalogFamilies.rows, key) != nil else { return }
        self.entry.delete(CatalogFamilies.rows, key)
    }
}

extension ThumbnailRow: WireMessage {
    private static let formatVersion: UInt8 = 1

    func encode(into writer: inout ByteWriter) {
        writer.write(Self.formatVersion)
        writer.writeOptionalMessage(self.object)
    }

    init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(Self.formatVersion)
        self.init(object: try reader.readOptionalMessage())
    }
}
