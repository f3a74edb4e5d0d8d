internal import OrderedStorage
internal import Primitives
internal import Wire

/// The roles that users have on items of drives they don't own.
enum GrantRows: SlotRowKind {
    static let section: UInt8 = 24
    static let firstByte: CatalogKeys.Kind? = .grant
}
