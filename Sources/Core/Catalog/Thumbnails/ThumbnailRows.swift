import OrderedStorage
import Primitives
import Wire

/// The sizes of a file's thumbnails. A raw value is the position of the size's chunk.
public enum ThumbnailSize: UInt8, CaseIterable, WireMessage {
    case small, medium, large

    public init?(name: String) {
        guard let size = Self.allCases.first(where: { $0.name == name }) else { return nil }
        self = size
    }

    public var name: String { "\(self)" }

    /// The most pixels on the longer side, as in `CThumbnail`.
    public var pixels: Int {
        switch self {
        case .small: 160
        case .medium: 640
        case .large: 2048
        }
    }
}

/// The result of decoding a file's content.
@Wire public struct ThumbnailRow: WireMessage, Equatable {
    /// The thumbnails as one object with a chunk for each size, or `nil` if the content can't be
    /// decoded. The last chunk also serves as any larger size.
    let head: ObjectHead?
    public let details: MediaDetails
}

extension Manifests {
    /// Deletes a manifest's thumbnails, if it has any.
    func deleteThumbnail(of id: ManifestID, in bucket: BucketName) throws(StoreError) {
        let key = Tables.thumbnails[bucket, id]
        guard try self.entry.anyBucket(bucket)?.isDrive == true,
            let row = try self.entry.view.get(key)
        else { return }
        self.entry.delete(key)
        guard let head = row.head else { return }
        try self.releaseManifest(of: head, in: bucket)
        guard let tree = try self.entry.tree(of: bucket) else { return }
        tree.drive.thumbnailBytes -= min(tree.drive.thumbnailBytes, head.size)
    }
}
