import OrderedStorage
import Primitives
import Wire

/// Returns the thumbnail of a file that the subject may read.
@Wire public struct ThumbnailQuery: SubjectQuery {
    public static let rules = QueryRules(tag: 90, mayAnswerFromMemory: true)

    @Label("of") public let path: ItemPath
    public private(set) var size: ThumbnailSize = .small
    /// The version of the file, or `nil` for the current one.
    public private(set) var version: VersionID?
    @Label("in") public let drive: BucketName
    @Label("for") @Convertible public let subject: Subject
    /// Whether outdated thumbnails or details count as missing, and a failure has its reason.
    public var refreshes = false

    public func answer(in drive: DriveView, from view: CatalogView) throws -> FoundThumbnail {
        let target = try drive.require(self.path, for: self.subject, trash: .visible)
        let file = try drive.requireFile(of: target, version: self.version)
        let row = try view.thumbnails(of: file.head.manifest, in: self.drive)
        let hasImages = row?.head != nil
        let format = target.item.format
        if self.refreshes || !hasImages,
            try row?.isOutdated(under: drive.coverage(), as: format) != false
        {
            let hasSpace = try drive.row()?.hasSpaceForThumbnails == true
            guard hasImages || hasSpace else { return .unsupported }
            return .missing(try drive.content(of: file))
        }
        if self.refreshes, !hasImages, let failure = row?.derivation.failure {
            return .failed(failure)
        }
        // There is one chunk for each size, smallest first. A small original lacks the larger
        // sizes, and then gets the largest that it has.
        guard let all = row?.head,
            let chunk = try view.manifest(all.manifest, in: self.drive)?.chunks?
                .prefix(Int(self.size.rawValue) + 1).last
        else { return .unsupported }
        var attributes = all.attributes
        // It will be replaced under the same URL, so no browser or lease may reuse it unchecked.
        if let origin = row?.derivation,
            origin.isProvisional || origin.revision < format.thumbnailRevision
        {
            attributes.headers = [ObjectHeader(name: "cache-control", value: "private, no-cache")]
        }
        let head = ObjectHead(
            version: all.version, manifest: all.manifest, isInline: false, sealedFor: all.sealedFor,
            size: UInt64(chunk.plainLength), modified: all.modified, etag: all.etag, sha256: nil,
            checksums: [], attributes: attributes)
        return .stored(
            FoundObject(head, .chunks([chunk])).subject(to: try drive.scanStatus(of: file)))
    }
}

/// Returns what is known about a photo that the subject may read, which is nothing until it has
/// been decoded.
@Wire public struct MediaDetailsQuery: SubjectQuery {
    public static let rules = QueryRules(tag: 183, mayAnswerFromMemory: true)

    @Label("of") public let path: ItemPath
    @Label("in") public let drive: BucketName
    @Label("for") @Convertible public let subject: Subject

    public func answer(in drive: DriveView, from view: CatalogView) throws -> MediaDetails {
        let target = try drive.require(self.path, for: self.subject, trash: .visible)
        let file = try drive.requireFile(of: target, version: nil)
        if try drive.isWithheld(file) { return MediaDetails() }
        return try view.thumbnails(of: file.head.manifest, in: self.drive)?.details
            ?? MediaDetails()
    }
}

/// The result of a `ThumbnailQuery`.
@Wire public enum FoundThumbnail: WireMessage, Equatable {
    @Tag(1) case stored(FoundObject)
    /// The file can't be decoded, or the drive has no space for more thumbnails.
    @Tag(2) case unsupported
    /// No thumbnail has been generated yet. Carries the file's content, to generate one from.
    @Tag(3) case missing(FoundObject)
    /// Why the file can't be decoded. Only a query that `refreshes` gets this.
    @Tag(4) case failed(DecodeFailure)
}
