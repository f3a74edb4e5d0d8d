import OrderedStorage
import Primitives
import Wire

/// The thumbnails of files, by manifest. Versions and copies with the same content share them, and
/// they are deleted with the content.
enum ThumbnailRows: SlotRowKind {
    static let section: UInt8 = 35
    static let firstByte: CatalogKeys.Kind? = .thumbnail
}

/// The sizes of a file's thumbnails. A raw value is the position of the size's chunk.
package enum ThumbnailSize: UInt8, CaseIterable, Sendable {
    case small, medium, large

    package init?(name: String) {
        guard let size = Self.allCases.first(where: { $0.name == name }) else { return nil }
        self = size
    }

    package var name: String {
        switch self {
        case .small: "small"
        case .medium: "medium"
        case .large: "large"
        }
    }

    /// The most pixels on the longer side, as in `CThumbnail`.
    package var pixels: Int {
        switch self {
        case .small: 160
        case .medium: 640
        case .large: 2048
        }
    }
}

/// The result of decoding a file's content.
package struct ThumbnailRow: Equatable, Sendable {
    /// The thumbnails as one object with a chunk for each size, or `nil` if the content can't be
    /// decoded. The last chunk also serves as any larger size.
    let head: ObjectHead?
    /// When the photo or video was taken, if it says so.
    package let taken: Timestamp?
    /// Whether the row is of version 1, whose single thumbnail is ignored and generated again.
    var isOutdated = false

    init(head: ObjectHead?, taken: Timestamp?) {
        self.head = head
        self.taken = taken
    }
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
    /// Deletes a manifest's thumbnails, if it has any.
    func deleteThumbnail(of id: ManifestID, in bucket: BucketName) throws(StoreError) {
        let key = CatalogKeys.thumbnail(of: id, in: bucket)
        guard try self.entry.anyBucket(bucket)?.isDrive == true,
            let row = try self.entry.view.row(CatalogFamilies.rows, key, as: ThumbnailRow.self)
        else { return }
        self.entry.delete(CatalogFamilies.rows, key)
        if let head = row.head { try self.releaseManifest(of: head, in: bucket) }
    }
}

extension ThumbnailRow: WireMessage {
    private static let formatVersion: UInt8 = 2

    package func encode(into writer: inout ByteWriter) {
        writer.write(self.isOutdated ? 1 : Self.formatVersion)
        writer.writeOptionalMessage(self.head)
        if !self.isOutdated { writer.writeOptional(self.taken) { $0.write($1) } }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        guard try reader.readVersion(upTo: Self.formatVersion) > 1 else {
            _ = try reader.readOptionalMessage(FoundObject.self)
            self.init(head: nil, taken: nil)
            self.isOutdated = true
            return
        }
        let head = try reader.readOptionalMessage(ObjectHead.self)
        let taken = try reader.readOptional { (reader) throws(FormatError) in
            try reader.readTimestamp()
        }
        self.init(head: head, taken: taken)
    }
}
