import OrderedStorage
import Primitives
import Wire

/// Stores the thumbnails of a file's content, or records that none can be generated.
@Wire public struct StoreThumbnail: Command {
    public static let rules = CommandRules(
        tag: 91, scope: .dataGroups, proposer: .edge, isIdempotent: true, grows: true)

    /// The thumbnails, or `nil` if the content can't be decoded or has them already.
    @Label("_") public let thumbnail: NewThumbnail?
    public private(set) var details = MediaDetails()
    /// The content that the thumbnails were generated from.
    @Label("of") public let manifest: ManifestID
    @Label("in") public let drive: BucketName
    public var derivation = Derivation()

    public enum Outcome: UInt8, CommandOutcome {
        case thumbnailStored = 200
        /// The file or its drive has been deleted.
        case fileGone = 201
        /// The thumbnails exceed the quota or aren't in chunks, or one of the chunks is refused.
        case thumbnailUnusable = 132
    }

    public var slot: Slot? { self.drive.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let bucket = try entry.anyBucket(self.drive), bucket.isDrive,
            self.thumbnail.map({ $0.content.sealedFor == bucket.version }) ?? true,
            try entry.view.manifest(self.manifest, in: self.drive) != nil
        else { return .fileGone }
        // Two edges may generate them concurrently. Keep the first, which clients may have cached.
        let old = try entry.view.thumbnails(of: self.manifest, in: self.drive)
        // Only the edge knows the file's format, and so whether a newer revision has better images.
        let revision = self.derivation.revision
        let isNewer =
            old.map { $0.derivation.revision < revision || $0.derivation.isProvisional } == true
        if let old, !isNewer, try !old.isOutdated(under: entry.view.drive(self.drive).coverage()) {
            return .thumbnailStored
        }
        var (head, details) = (old?.head, self.details)
        if let thumbnail, head == nil || isNewer {
            guard !thumbnail.content.manifest.isInline,
                let tree = try entry.tree(of: self.drive),
                head != nil || tree.drive.hasSpaceForThumbnails,
                let added = try entry.manifests.addDerived(
                    thumbnail.content, etag: thumbnail.etag, type: thumbnail.contentType,
                    in: self.drive)
            else { return .thumbnailUnusable }
            if let replaced = head {
                tree.drive.thumbnailBytes -= min(tree.drive.thumbnailBytes, replaced.size)
                try entry.manifests.releaseManifest(of: replaced, in: self.drive)
            }
            tree.drive.thumbnailBytes &+= added.size
            head = added
        } else if let old {
            // Another attempt only adds to what is known, since it may have failed.
            details = old.details
            details.taken = self.details.taken ?? details.taken
            details.camera = self.details.camera ?? details.camera
            if self.details.hasLocation { details.hasLocation = true }
            if self.details.pairID != 0 { details.pairID = self.details.pairID }
        }
        entry.put(
            Tables.thumbnails[self.drive, self.manifest],
            ThumbnailRow(head: head, details: details, derivation: self.derivation))
        return .thumbnailStored
    }
}

/// The thumbnails of a file, stored like an object.
@Wire public struct NewThumbnail: WireMessage, Equatable {
    public let size: UInt64
    public let etag: ObjectETag
    @Limit(CatalogLimits.thumbnailTypeBytes) public let contentType: String
    /// One chunk for each `ThumbnailSize`, up to the size of the original.
    @Label("_") public let content: ObjectContent

    private var isWellFormed: Bool {
        self.content.allows(size: self.size)
            && (1...ThumbnailSize.allCases.count).contains(self.content.manifest.chunks?.count ?? 1)
    }
}
