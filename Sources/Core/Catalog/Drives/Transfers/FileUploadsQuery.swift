import OrderedStorage
import Primitives
import Wire

/// Returns one page of the unfinished file uploads in a drive.
@Wire public struct FileUploadsQuery: SubjectQuery, PagedQuery {
    public static let rules = QueryRules(tag: 76, mayAnswerFromMemory: false)

    /// The user whose uploads to return, or `nil` for all users. The caller must show those only to
    /// the drive's managers.
    @Label("of") public let user: UserName?
    @Label("in") public let drive: BucketName
    public var after: KeySuffix?

    public func answer(
        in drive: DriveView, from view: CatalogView
    ) throws -> Page<FileUpload, KeySuffix> {
        let budget = PageBudget(CatalogLimits.listPage, in: view)
        if let user {
            let rows = Tables.claims.prefix(self.drive, user)
            return try budget.page(at: rows, after: self.after?.bytes, view.fileUpload(claimedBy:))
        }
        return try budget.page(at: Tables.uploads.prefix(self.drive), after: self.after?.bytes) {
            (row) throws(StoreError) in
            try view.fileUpload(UploadName(bucket: self.drive, id: try row.value().id))
        }
    }
}

/// Returns a file upload that is in progress or finished within the last day.
@Wire public struct FileUploadQuery: Query {
    public static let rules = QueryRules(tag: 77, mayAnswerFromMemory: true)

    @Label("_") public let name: UploadName

    public var slot: Slot? { self.name.bucket.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<FileUpload> {
        QueryResult(try view.fileUpload(self.name))
    }
}
