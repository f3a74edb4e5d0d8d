package import OrderedStorage
package import Primitives
internal import Wire

/// Stores the small picture of a file's bytes, or that none can be made of them.
package struct StorePicture: Command {
    package static let rules = CommandRules(
        tag: 91, scope: .dataGroups, proposer: .anyNode, mayRepeat: true, grows: true)

    package let drive: BucketName
    /// The bytes that the picture was made of.
    package let manifest: ManifestID
    /// Nil: the bytes are no picture that can be read.
    package let picture: NewPicture?

    package init(_ picture: NewPicture?, of manifest: ManifestID, in drive: BucketName) {
        self.drive = drive
        self.manifest = manifest
        self.picture = picture
    }

    package enum Outcome: UInt8, CommandOutcome {
        case pictureStored = 200
        /// The file was deleted meanwhile, or its drive.
        case fileGone = 201
    }

    package var slot: Slot? { self.drive.slot }

    package func apply(to entry: OpenEntry) throws(StoreFault) -> Outcome {
        guard let bucket = try entry.anyBucket(self.drive), bucket.isDrive,
            self.picture.map({ $0.content.sealedFor == bucket.version }) ?? true,
            try entry.view.manifest(self.manifest, in: self.drive) != nil
        else { return .fileGone }
        let key = CatalogKeys.picture(of: self.manifest, in: self.drive)
        // Two edges may have made it at the same time. Readers remember the first one.
        guard try entry.view.value(CatalogFamilies.rows, key) == nil else { return .pictureStored }
        let object = self.picture.map {
            FoundObject(
                ObjectHead(
                    version: entry.version, manifest: self.manifest, isInline: true,
                    sealedFor: $0.content.sealedFor, size: $0.size, modified: entry.now,
                    entityTag: $0.entityTag, sha256: nil, checksums: [],
                    attributes: ObjectAttributes(contentType: $0.contentType)),
                $0.content.manifest)
        }
        entry.put(CatalogFamilies.rows, key, PictureRow(object: object).encoded)
        return .pictureStored
    }
}

/// A small picture, sealed as a small object is.
package struct NewPicture: Equatable, Sendable {
    package let size: UInt64
    package let entityTag: EntityTag
    package let contentType: String
    /// Has no chunks.
    package let content: ObjectContent

    package init(
        size: UInt64, entityTag: EntityTag, contentType: String, _ content: ObjectContent
    ) {
        self.size = size
        self.entityTag = entityTag
        self.contentType = contentType
        self.content = content
    }
}

extension StorePicture: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.drive)
        writer.write(self.manifest.rawValue)
        writer.writeOptionalMessage(self.picture)
    }

    package init(from reader: inout ByteReader) throws(FormatFault) {
        let drive = try BucketName(from: &reader)
        let manifest = ManifestID(rawValue: try reader.read())
        self.init(try reader.readOptionalMessage(), of: manifest, in: drive)
    }
}

extension NewPicture: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.size)
        writer.write(self.entityTag)
        writer.writeString(self.contentType)
        writer.write(self.content)
    }

    package init(from reader: inout ByteReader) throws(FormatFault) {
        let size = try reader.read(UInt64.self)
        let entityTag = try EntityTag(from: &reader)
        let contentType = try reader.readString(
            field: "content type", limit: CatalogLimits.pictureTypeBytes)
        let at = reader.offset
        let content = try ObjectContent(from: &reader)
        guard content.manifest.isInline, content.allows(size: size) else {
            throw .invalid(field: "picture", offset: at)
        }
        self.init(size: size, entityTag: entityTag, contentType: contentType, content)
    }
}
