import OrderedStorage
import Primitives
import Wire

/// Stores the thumbnails of a file's content, or records that none can be generated.
package struct StoreThumbnail: Command {
    package static let rules = CommandRules(
        tag: 91, scope: .dataGroups, proposer: .edge, isIdempotent: true, grows: true)

    package let drive: BucketName
    /// The content that the thumbnails were generated from.
    package let manifest: ManifestID
    /// The thumbnails, or `nil` if the content can't be decoded.
    package let thumbnail: NewThumbnail?
    /// When the photo or video was taken, if it says so.
    package let taken: Timestamp?

    package init(
        _ thumbnail: NewThumbnail?, taken: Timestamp? = nil, of manifest: ManifestID,
        in drive: BucketName
    ) {
        self.drive = drive
        self.manifest = manifest
        self.thumbnail = thumbnail
        self.taken = taken
    }

    package enum Outcome: UInt8, CommandOutcome {
        case thumbnailStored = 200
        /// The file or its drive has been deleted.
        case fileGone = 201
        /// The thumbnails aren't in chunks, or a chunk is already marked for deletion.
        case thumbnailUnusable = 132
    }

    package var slot: Slot? { self.drive.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let bucket = try entry.anyBucket(self.drive), bucket.isDrive,
            self.thumbnail.map({ $0.content.sealedFor == bucket.version }) ?? true,
            try entry.view.manifest(self.manifest, in: self.drive) != nil
        else { return .fileGone }
        // Two edges may generate them concurrently. Keep the first, which clients may have cached.
        guard try entry.view.thumbnails(of: self.manifest, in: self.drive) == nil else {
            return .thumbnailStored
        }
        var head: ObjectHead?
        if let thumbnail {
            guard !thumbnail.content.manifest.isInline,
                try entry.chunks.markedChunk(in: thumbnail.content, of: self.drive.slot) == nil
            else { return .thumbnailUnusable }
            let id = ManifestID(entry.version)
            try entry.manifests.add(thumbnail.content, as: id, in: self.drive)
            head = ObjectHead(
                version: entry.version, manifest: id, isInline: false, sealedFor: bucket.version,
                size: thumbnail.size, modified: entry.now, etag: thumbnail.etag, sha256: nil,
                checksums: [], attributes: ObjectAttributes(contentType: thumbnail.contentType))
        }
        entry.put(
            CatalogFamilies.rows, CatalogKeys.thumbnail(of: self.manifest, in: self.drive),
            ThumbnailRow(head: head, taken: self.taken).encoded)
        return .thumbnailStored
    }
}

/// The thumbnails of a file, stored like an object.
package struct NewThumbnail: Equatable, Sendable {
    package let size: UInt64
    package let etag: ObjectETag
    package let contentType: String
    /// One chunk for each `ThumbnailSize`, up to the size of the original.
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
        if let taken { writer.write(taken) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let drive = try BucketName(from: &reader)
        let manifest = ManifestID(rawValue: try reader.read())
        let thumbnail = try reader.readOptionalMessage(NewThumbnail.self)
        let taken = reader.remaining > 0 ? try reader.readTimestamp() : nil
        self.init(thumbnail, taken: taken, of: manifest, in: drive)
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
        guard content.allows(size: size),
            (1...ThumbnailSize.allCases.count).contains(content.manifest.chunks?.count ?? 1)
        else {
            throw .invalid(field: "thumbnail", offset: at)
        }
        self.init(size: size, etag: etag, contentType: contentType, content)
    }
}
