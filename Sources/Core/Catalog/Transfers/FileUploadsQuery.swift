import OrderedStorage
import Primitives
import Wire

/// Returns one page of the unfinished file uploads in a drive.
package struct FileUploadsQuery: PagedQuery {
    package static let rules = QueryRules(tag: 76, answerTag: 76, mayAnswerFromMemory: false)

    package let drive: BucketName
    /// The user whose uploads to return, or `nil` for all users. The caller must show those only to
    /// the drive's managers.
    package let user: UserName?
    package var after: KeySuffix?

    package init(of user: UserName?, in drive: BucketName) {
        self.drive = drive
        self.user = user
    }

    package var slot: Slot? { self.drive.slot }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<Page<FileUpload, KeySuffix>> {
        guard try view.drive(self.drive).owner() != nil else { return .noSuchBucket }
        let budget = PageBudget(CatalogLimits.listPage, in: view)
        return .found(
            try budget.page(at: CatalogKeys.uploads(of: self.drive), after: self.after?.bytes) {
                (row) throws(StoreError) in
                let name = UploadName(bucket: self.drive, id: try row.decoded(as: Upload.self).id)
                let upload = try view.fileUpload(name)
                return self.user == nil || upload?.user == self.user ? upload : nil
            })
    }
}

/// Returns a file upload that is in progress or finished within the last day.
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
        writer.writeOptionalMessage(self.after)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let drive = try BucketName(from: &reader)
        self.init(of: try reader.readOptionalMessage(UserName.self), in: drive)
        self.after = try reader.readOptionalMessage()
    }
}

extension FileUploadQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.write(self.name) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(try UploadName(from: &reader))
    }
}
