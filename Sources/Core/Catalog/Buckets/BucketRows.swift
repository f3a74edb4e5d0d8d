import OrderedStorage
import Primitives
import Wire

enum BucketRows: SlotRowKind {
    static let section: UInt8 = 1
    static let firstByte: CatalogKeys.Kind? = .bucket
    static let isIndexed = true

    static func indexEntries(
        of key: [UInt8], _ value: [UInt8]
    ) throws(FormatError) -> IndexEntries {
        let bucket = try Bucket(decoding: value)
        try self.check(key, is: CatalogKeys.bucket(bucket.name))
        return IndexEntries(
            keys: [CatalogKeys.bucket(bucket.name, of: bucket.owner)], secret: bucket.wrappedKey)
    }
}
