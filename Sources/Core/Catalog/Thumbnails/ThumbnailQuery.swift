import OrderedStorage
import Primitives
import Wire

/// Returns the thumbnail of a file that the subject may read.
package struct ThumbnailQuery: Query {
    package static let rules = QueryRules(tag: 90, answerTag: 90, mayAnswerFromMemory: true)

    package let drive: BucketName
    package let subject: Subject
    package let path: ItemPath
    package let size: ThumbnailSize
    /// The version of the file, or `nil` for the current one.
    package let version: VersionID?

    package init(
        of path: ItemPath, size: ThumbnailSize = .small, version: VersionID? = nil,
        in drive: BucketName, for subject: some SubjectConvertible
    ) {
        self.drive = drive
        self.subject = subject.subject
        self.path = path
        self.size = size
        self.version = version
    }

    package var slot: Slot? { self.drive.slot }

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<FoundThumbnail> {
        let drive = view.drive(self.drive)
        guard let owner = try drive.owner() else { return .noSuchBucket }
        let found = try drive.find(self.path)
        guard let item = found.item,
            let access = try drive.access(of: self.subject, to: found.items, ownedBy: owner),
            found.isVisible(with: access),
            let file = try drive.file(
                of: item, version: self.version, for: self.subject, with: access)
        else { return .absent }
        guard let row = try view.thumbnails(of: file.head.manifest, in: self.drive) else {
            return .found(
                .missing(try FoundObject(file.head, in: self.drive, withManifest: true, view)))
        }
        guard let all = row.head,
            let chunk = try view.manifest(all.manifest, in: self.drive)?.chunks?
                .prefix(Int(self.size.rawValue) + 1).last
        else { return .found(.unsupported) }
        let head = ObjectHead(
            version: all.version, manifest: all.manifest, isInline: false, sealedFor: all.sealedFor,
            size: UInt64(chunk.plainLength), modified: all.modified, etag: all.etag, sha256: nil,
            checksums: [], attributes: all.attributes)
        return .found(.stored(FoundObject(head, .chunks([chunk]))))
    }
}

/// The result of a `ThumbnailQuery`.
package enum FoundThumbnail: Equatable, Sendable {
    case stored(FoundObject)
    /// The file can't be decoded.
    case unsupported
    /// No thumbnail has been generated yet. Carries the file's content, to generate one from.
    case missing(FoundObject)
}

extension ThumbnailQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.drive)
        writer.write(self.subject)
        writer.write(self.path)
        writer.writeOptional(self.version) { $0.write($1.rawValue) }
        writer.write(self.size.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let drive = try BucketName(from: &reader)
        let subject = try Subject(from: &reader)
        let path = try ItemPath(from: &reader)
        let version = try reader.readOptional { (reader) throws(FormatError) in
            VersionID(rawValue: try reader.read())
        }
        let at = reader.offset
        guard let size = ThumbnailSize(rawValue: try reader.read()) else {
            throw .invalid(field: "thumbnail size", offset: at)
        }
        self.init(of: path, size: size, version: version, in: drive, for: subject)
    }
}

extension FoundThumbnail: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .stored(let thumbnail): writer.write(tag: 1) { $0.write(thumbnail) }
        case .unsupported: writer.write(UInt8(2))
        case .missing(let file): writer.write(tag: 3) { $0.write(file) }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        switch try reader.read(UInt8.self) {
        case 1: self = .stored(try FoundObject(from: &reader))
        case 2: self = .unsupported
        case 3: self = .missing(try FoundObject(from: &reader))
        default: throw .invalid(field: "thumbnail", offset: at)
        }
    }
}
