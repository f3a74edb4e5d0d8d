import Primitives
import Wire

enum AccessKeyRows: SlotRowKind {
    static let section: UInt8 = 2
    static let firstByte: CatalogKeys.Kind? = .accessKey
    static let isIndexed = true

    static func indexEntries(
        of key: [UInt8], _ value: [UInt8]
    ) throws(FormatError) -> IndexEntries {
        let accessKey = try AccessKey(decoding: value)
        try self.check(key, is: CatalogKeys.accessKey(accessKey.id))
        return IndexEntries(secret: accessKey.wrappedSecret)
    }
}
