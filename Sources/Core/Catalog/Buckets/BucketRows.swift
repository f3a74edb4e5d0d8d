internal import OrderedStorage
internal import Primitives
internal import Wire

enum BucketRows: SlotRowKind {
    static let section: UInt8 = 1
    static let firstByte: CatalogKeys.Kind? = .bucket
    static let leavesTraces = true

    static func traces(
        of key: [UInt8], _ value: [UInt8]
    ) throws(FormatError) -> SlotRowTraces {
        let bucket = try Bucket(decoding: value)
        try self.check(key, is: CatalogKeys.bucket(bucket.name))
        return SlotRowTraces(
            index: [CatalogKeys.bucket(bucket.name, of: bucket.owner)], secret: bucket.wrappedKey)
    }
}
