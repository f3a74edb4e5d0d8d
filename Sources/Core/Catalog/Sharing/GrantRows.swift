/// The roles that users and teams have on items in drives that they don't own.
enum GrantRows: SlotRowKind {
    static let section: UInt8 = 24
    static let firstByte: CatalogKeys.Kind? = .grant
}
