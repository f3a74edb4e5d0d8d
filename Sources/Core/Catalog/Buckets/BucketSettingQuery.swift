import OrderedStorage
import Primitives
import Wire

/// Returns a bucket setting, or `.absent` if it isn't set.
@Wire package struct BucketSettingQuery: Query {
    package static let rules = QueryRules(tag: 115, mayAnswerFromMemory: true)

    @Label("_") package let setting: BucketSetting
    @Label("of") package let bucket: BucketName

    package var slot: Slot? { self.bucket.slot }

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<[UInt8]> {
        if let value = try view.setting(self.setting, of: self.bucket) { return .found(value) }
        return try view.hasBucket(self.bucket) ? .absent : .noSuchBucket
    }
}
