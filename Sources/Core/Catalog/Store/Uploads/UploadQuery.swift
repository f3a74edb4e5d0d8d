import OrderedStorage
import Primitives
import Wire

/// Returns an open or recently completed upload.
@Wire public struct UploadQuery: Query {
    public static let rules = QueryRules(tag: 17, mayAnswerFromMemory: true)

    @Label("_") public let name: UploadName

    public var slot: Slot? { self.name.bucket.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<FoundUpload> {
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

/// An open or completed upload.
@Wire public enum FoundUpload: WireMessage, Equatable {
    @Tag(17) case open(Upload, UploadProgress)
    @Tag(18) case completed(CompletedUpload)
}
