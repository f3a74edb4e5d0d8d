package import OrderedStorage
package import Primitives
internal import Wire

/// Asks for the uploads of files that a person has begun in a drive.
package struct FileUploadsQuery: Query {
    package static let rules = QueryRules(tag: 76, answerTag: 76, mayAnswerFromMemory: false)

    package let drive: BucketName
    /// `nil` asks for everybody's, which only the drive's managers may be shown.
    package let person: PersonName?

    package init(of person: PersonName?, in drive: BucketName) {
        self.drive = drive
        self.person = person
    }

    package var slot: Slot? { self.drive.slot }

    package func answer(from view: CatalogView) throws(StoreFault) -> QueryResult<[FileUpload]> {
        guard try view.drive(self.drive).owner() != nil else { return .noSuchBucket }
        return .found(
            try view.fileUploads(in: self.drive) {
                $0.person == self.person ?? $0.person
            })
    }

    package static func write(_ answer: [FileUpload], into writer: inout ByteWriter) {
        writer.writeMessages(answer)
    }

    package static func readAnswer(
        from reader: inout ByteReader
    ) throws(FormatFault) -> [FileUpload] {
        try reader.readMessages(field: "uploads", limit: CatalogLimits.fileUploadsPerDrive)
    }
}

/// Asks for one upload of a file, the finished ones of the last day included.
package struct FileUploadQuery: Query {
    package static let rules = QueryRules(tag: 77, answerTag: 77, mayAnswerFromMemory: true)

    package let name: UploadName
    package init(_ name: UploadName) { self.name = name }

    package var slot: Slot? { self.name.bucket.slot }

    package func answer(from view: CatalogView) throws(StoreFault) -> QueryResult<FileUpload> {
        try view.fileUpload(self.name).map { .found($0) } ?? .absent
    }
}

extension FileUploadsQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.drive)
        writer.writeOptionalMessage(self.person)
    }

    package init(from reader: inout ByteReader) throws(FormatFault) {
        let drive = try BucketName(from: &reader)
        self.init(of: try reader.readOptionalMessage(PersonName.self), in: drive)
    }
}

extension FileUploadQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.write(self.name) }

    package init(from reader: inout ByteReader) throws(FormatFault) {
        self.init(try UploadName(from: &reader))
    }
}
