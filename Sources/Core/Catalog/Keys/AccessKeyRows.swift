internal import OrderedStorage
internal import Primitives
internal import Wire

enum AccessKeyRows: SlotRowKind {
    static let section: UInt8 = 2
    static let firstByte: CatalogKeys.Kind? = .accessKey
    static let leavesTraces = true

    static func traces(
        of key: [UInt8], _ value: [UInt8]
    ) throws(FormatError) -> SlotRowTraces {
        let accessKey = try AccessKey(decoding: value)
        try self.check(key, is: CatalogKeys.accessKey(accessKey.id))
        return SlotRowTraces(secret: accessKey.wrappedSecret)
    }
}
