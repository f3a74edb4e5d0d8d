package import OrderedStorage
package import Primitives
internal import Wire

/// Stores the thumbnail of a file's content, or records that none can be generated.
package struct StoreThumbnail: Command {
    package static let rules = CommandRules(
        tag: 91, scope: .dataGroups, proposer: .edge, isIdempotent: true, grows: true)

    package let drive: BucketName
    /// The content that the thumbnail was generated from.
    package let manifest: ManifestID
    /// The thumbnail, or `nil` if the content is not a readable image.
    package let thumbnail: NewThumbnail?

    package init(_ thumbnail: NewThumbnail?, of manifest: ManifestID, in drive: BucketName) {
        self.drive = drive
        self.manifest = manifest
        self.thumbnail = thumbnail
    }

    package enum Outcome: UInt8, CommandOutcome {
        case thumbnailStored = 200
        /// The file or its drive has been deleted.
        case fileGone = 201
    }

    package var slot: Slot? { self.drive.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let bucket = try entry.anyBucket(self.drive), bucket.isDrive,
            self.thumbnail.map({ $0.content.sealedFor == bucket.version }) ?? true,
            try entry.view.manifest(self.manifest, in: self.drive) != nil
        else { return .fileGone }
        let key = CatalogKeys.thumbnail(of: self.manifest, in: self.drive)
        // Two edges may generate it concurrently. Keep the first, which clients may have cached.
        guard try entry.view.value(CatalogFamilies.rows, key) == nil else {
            return .thumbnailStored
        }
        let object = self.thumbnail.map {
            FoundObject(
                ObjectHead(
                    version: entry.version, manifest: self.manifest, isInline: true,
                    sealedFor: $0.content.sealedFor, size: $0.size, modified: entry.now,
                    etag: $0.etag, sha256: nil, checksums: [],
                    attributes: ObjectAttributes(contentType: $0.contentType)),
                $0.content.manifest)
        }
        entry.put(CatalogFamilies.rows, key, ThumbnailRow(object: object).encoded)
        return .thumbnailStored
    }
}

/// A thumbnail, encrypted like a small object.
package struct NewThumbnail: Equatable, Sendable {
    package let size: UInt64
    package let etag: ObjectETag
    package let contentType: String
    /// The image, which must be inline.
    package let content: ObjectContent

    package init(
        size: UInt64, etag: ObjectETag, contentType: String, _ content: ObjectContent
    ) {
        self.size = size
        self.etag = etag
        self.contentType = contentType
        self.content = content
    }
}

extension StoreThumbnail: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.drive)
        writer.write(self.manifest.rawValue)
        writer.writeOptionalMessage(self.thumbnail)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let drive = try BucketName(from: &reader)
        let manifest = ManifestID(rawValue: try reader.read())
        self.init(try reader.readOptionalMessage(), of: manifest, in: drive)
    }
}

extension NewThumbnail: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.size)
        writer.write(self.etag)
        writer.writeString(self.contentType)
        writer.write(self.content)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let size = try reader.read(UInt64.self)
        let etag = try ObjectETag(from: &reader)
        let contentType = try reader.readString(
            field: "content type", limit: CatalogLimits.thumbnailTypeBytes)
        let at = reader.offset
        let content = try ObjectContent(from: &reader)
        guard content.manifest.isInline, content.allows(size: size) else {
            throw .invalid(field: "thumbnail", offset: at)
        }
        self.init(size: size, etag: etag, contentType: contentType, content)
    }
}
