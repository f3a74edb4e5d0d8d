package import OrderedStorage
package import Primitives
internal import Wire

/// Asks for the small picture of a file, as one user may see it.
package struct ThumbnailQuery: Query {
    package static let rules = QueryRules(tag: 90, answerTag: 90, mayAnswerFromMemory: true)

    package let drive: BucketName
    package let subject: Subject
    package let path: ItemPath
    /// A version of the file; nil: the latest.
    package let version: VersionID?

    package init(
        of path: ItemPath, version: VersionID? = nil, in drive: BucketName,
        for subject: some SubjectConvertible
    ) {
        self.drive = drive
        self.subject = subject.subject
        self.path = path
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
        let row = try view.row(
            CatalogFamilies.rows,
            CatalogKeys.thumbnail(of: file.head.manifest, in: self.drive), as: ThumbnailRow.self)
        if let row { return .found(row.object.map { .made($0) } ?? .impossible) }
        return .found(
            .missing(try FoundObject(file.head, in: self.drive, withManifest: true, view)))
    }
}

package enum FoundThumbnail: Equatable, Sendable {
    case made(FoundObject)
    /// The file's bytes are no picture that can be read.
    case impossible
    /// No reader has asked before. The bytes of the file are here.
    case missing(FoundObject)
}

extension ThumbnailQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.drive)
        writer.write(self.subject)
        writer.write(self.path)
        writer.writeOptional(self.version) { $0.write($1.rawValue) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let drive = try BucketName(from: &reader)
        let subject = try Subject(from: &reader)
        let path = try ItemPath(from: &reader)
        let version = try reader.readOptional { (reader) throws(FormatError) in
            VersionID(rawValue: try reader.read())
        }
        self.init(of: path, version: version, in: drive, for: subject)
    }
}

extension FoundThumbnail: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .made(let thumbnail): writer.write(tag: 1) { $0.write(thumbnail) }
        case .impossible: writer.write(UInt8(2))
        case .missing(let file): writer.write(tag: 3) { $0.write(file) }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        switch try reader.read(UInt8.self) {
        case 1: self = .made(try FoundObject(from: &reader))
        case 2: self = .impossible
        case 3: self = .missing(try FoundObject(from: &reader))
        default: throw .invalid(field: "picture", offset: at)
        }
    }
}
