package import OrderedStorage
package import Primitives
internal import Wire

/// Asks for the uploads of files that a user has begun in a drive.
package struct FileUploadsQuery: Query {
    package static let rules = QueryRules(tag: 76, answerTag: 76, mayAnswerFromMemory: false)

    package let drive: BucketName
    /// `nil` asks for everybody's, which only the drive's managers may be shown.
    package let user: UserName?

    package init(of user: UserName?, in drive: BucketName) {
        self.drive = drive
        self.user = user
    }

    package var slot: Slot? { self.drive.slot }

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<[FileUpload]> {
        guard try view.drive(self.drive).owner() != nil else { return .noSuchBucket }
        return .found(
            try view.fileUploads(in: self.drive) {
                $0.user == self.user ?? $0.user
            })
    }

    package static func write(_ answer: [FileUpload], into writer: inout ByteWriter) {
        writer.writeMessages(answer)
    }

    package static func readAnswer(
        from reader: inout ByteReader
    ) throws(FormatError) -> [FileUpload] {
        try reader.readMessages(field: "uploads", limit: CatalogLimits.fileUploadsPerDrive)
    }
}

/// Asks for one upload of a file, the finished ones of the last day included.
package struct FileUploadQuery: Query {
    package static let rules = QueryRules(tag: 77, answerTag: 77, mayAnswerFromMemory: true)

    package let name: UploadName
    package init(_ name: UploadName) { self.name = name }

    package var slot: Slot? { self.name.bucket.slot }

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<FileUpload> {
        try view.fileUpload(self.name).map { .found($0) } ?? .absent
    }
}

extension FileUploadsQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.drive)
        writer.writeOptionalMessage(self.user)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let drive = try BucketName(from: &reader)
        self.init(of: try reader.readOptionalMessage(UserName.self), in: drive)
    }
}

extension FileUploadQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.write(self.name) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(try UploadName(from: &reader))
    }
}
