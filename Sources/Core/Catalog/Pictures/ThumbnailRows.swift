internal import OrderedStorage
internal import Primitives
internal import Wire

/// The small pictures of files in drives. A picture belongs to a manifest: versions and copies with the same bytes
/// share it, and it is deleted with the bytes.
enum ThumbnailRows: SlotRowKind {
    static let section: UInt8 = 35
    static let firstByte: CatalogKeys.Kind? = .thumbnail
}

struct ThumbnailRow: Equatable {
    /// Nil: none can be made.
    let object: FoundObject?
}

extension CatalogKeys {
    static func thumbnail(of manifest: ManifestID, in drive: BucketName) -> [UInt8] {
        Self.key(.thumbnail) {
            $0.write(membersOf: drive)
            $0.write(manifest.rawValue)
        }
    }
}

extension Manifests {
    /// Reads before it deletes: most files have no picture.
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
