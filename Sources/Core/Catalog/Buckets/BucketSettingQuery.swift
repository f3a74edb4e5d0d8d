import OrderedStorage
import Primitives
import Wire

/// Returns a bucket setting, or `.absent` if it isn't set.
@Wire public struct BucketSettingQuery: Query {
    public static let rules = QueryRules(tag: 115, mayAnswerFromMemory: true)

    @Label("_") public let setting: BucketSetting
    @Label("of") public let bucket: BucketName

    public var slot: Slot? { self.bucket.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<[UInt8]> {
        if let value = try view.setting(self.setting, of: self.bucket) { return .found(value) }
        return try view.hasBucket(self.bucket) ? .absent : .noSuchBucket
    }
}
