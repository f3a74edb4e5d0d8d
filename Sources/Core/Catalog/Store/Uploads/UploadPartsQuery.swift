import OrderedStorage
import Primitives
import Wire

/// Returns one page of an upload's parts, or `.absent` if the upload isn't open.
@Wire public struct UploadPartsQuery: Query {
    public static let rules = QueryRules(tag: 19, mayAnswerFromMemory: false)

    @Label("_") public let upload: UploadName
    /// The part number after which the page begins, or `nil` for the first page.
    @Label("after") public let last: PartNumber?
    @Limit(CatalogLimits.listPage) public let limit: Int

    public var slot: Slot? { self.upload.bucket.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<UploadPartPage> {
        QueryResult(try view.parts(of: self.upload, after: self.last, limit: self.limit))
    }
}
