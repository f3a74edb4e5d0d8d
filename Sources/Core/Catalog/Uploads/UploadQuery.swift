import OrderedStorage
import Primitives
import Wire

/// Returns an open or recently completed upload.
package struct UploadQuery: Query {
    package static let rules = QueryRules(
        tag: 17, answerTag: nil, mayAnswerFromMemory: true)

    package let name: UploadName

    package init(_ name: UploadName) {
        self.name = name
    }

    package var slot: Slot? { self.name.bucket.slot }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<FoundUpload> {
        if let upload = try view.upload(self.name), let progress = try view.progress(of: self.name)
        {
            return .found(.open(upload, progress))
        }
        if let completed = try view.completedUpload(self.name) {
            return .found(.completed(completed))
        }
        return try view.hasBucket(self.name.bucket) ? .absent : .noSuchBucket
    }
}

extension UploadQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.name)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(try UploadName(from: &reader))
    }
}

/// An open or completed upload.
package enum FoundUpload: Equatable, Sendable {
    case open(Upload, UploadProgress)
    case completed(CompletedUpload)
}

extension FoundUpload: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .open(let upload, let progress):
            writer.write(tag: 17) {
                $0.write(upload)
                $0.write(progress)
            }
        case .completed(let upload): writer.write(tag: 18) { $0.write(upload) }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 17: self = .open(try Upload(from: &reader), try UploadProgress(from: &reader))
        case 18: self = .completed(try CompletedUpload(from: &reader))
        default: throw .invalid(field: "answer", offset: reader.offset - 1)
        }
    }
}
