import OrderedStorage
import Primitives
import Wire

/// Returns one page of an upload's parts, or `.absent` if the upload isn't open.
@Wire package struct UploadPartsQuery: Query {
    package static let rules = QueryRules(tag: 19, mayAnswerFromMemory: false)

    @Label("_") package let upload: UploadName
    /// The part number after which the page begins, or `nil` for the first page.
    @Label("after") package let last: PartNumber?
    @Limit(CatalogLimits.listPage) package let limit: Int

    package var slot: Slot? { self.upload.bucket.slot }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<UploadPartPage> {
        try view.parts(of: self.upload, after: self.last, limit: self.limit).map { .found($0) }
            ?? .absent
    }
}
