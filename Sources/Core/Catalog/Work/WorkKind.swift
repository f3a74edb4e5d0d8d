import OrderedStorage
import Primitives
import Wire

/// A kind of background work on the files of a drive. See ops/design/background-work.md.
public enum WorkKind: UInt8, CaseIterable, WireMessage, KeyNumber {
    /// Decoding a file to its thumbnails and the date when it was taken.
    case thumbnails = 1
    /// Reading a file to verify its declared fingerprint. It needs `ClusterVersion.secondRelease`.
    case fingerprints = 2

    public static let thumbnailTypes: Set<String> = [
        "image/jpeg", "image/png", "image/gif", "image/webp", "image/tiff", "image/heic",
        "image/heif", "image/avif", "application/pdf", "video/mp4", "video/quicktime",
        "video/webm", "video/x-matroska", "video/x-msvideo",
    ]
    /// The catalog can't use the system's table of media types, which differs between nodes.
    private static let thumbnailExtensions: Set<String> = [
        "jpg", "jpeg", "jpe", "jfif", "png", "gif", "webp", "tif", "tiff", "heic", "heif", "hif",
        "avif", "pdf", "mp4", "m4v", "mov", "qt", "webm", "mkv", "avi",
    ]

    /// Returns whether a file may need this work. Every write asks, so it reads no rows.
    func applies(to item: Item) -> Bool {
        guard let head = item.file?.head else { return false }
        switch self {
        case .fingerprints: return item.file?.fingerprintStatus == .unverified
        case .thumbnails:
            guard head.size > 0 else { return false }
            return Self.thumbnailExtensions.contains(item.name.description.fileExtension ?? "")
                || Self.thumbnailTypes.contains(head.attributes.contentType ?? "")
                || item.mayBeSidecar
        }
    }

    /// Returns whether any file of a drive may need this work.
    func applies(in drive: DriveView) throws(StoreError) -> Bool {
        switch self {
        // Otherwise moving a folder would write a cursor that the previous release can't read.
        case .fingerprints:
            return try drive.view.contains(Tables.filesByFingerprint.prefix(drive.name))
        case .thumbnails: return true
        }
    }

    /// Returns whether a file still lacks the result of this work.
    func isNeeded(by item: Item, in drive: DriveView) throws(StoreError) -> Bool {
        guard self.applies(to: item), let content = item.file?.head.manifest else { return false }
        switch self {
        case .fingerprints: return true
        case .thumbnails: return try !drive.view.contains(Tables.thumbnails[drive.name, content])
        }
    }

    /// Records that the work can't be done, so that nothing tries it again.
    func giveUp(on item: Item, in drive: BucketName, _ entry: OpenEntry) throws(StoreError) {
        guard let content = item.file?.head.manifest else { return }
        switch self {
        // Any content can be hashed, so no attempt is held against the file.
        case .fingerprints: break
        case .thumbnails: _ = try StoreThumbnail(nil, of: content, in: drive).apply(to: entry)
        }
    }
}
