enum RevokedLinkRows: SlotRowKind {
    static let section: UInt8 = 13
    static let firstByte: CatalogKeys.Kind? = .revokedLink
}
