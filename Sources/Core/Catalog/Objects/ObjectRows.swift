/// The current versions of objects.
enum HeadRows: SlotRowKind {
    static let section: UInt8 = 11
    static let firstByte: CatalogKeys.Kind? = nil
    static let family = CatalogFamilies.heads
}

/// Noncurrent versions and delete markers.
enum VersionRows: SlotRowKind {
    static let section: UInt8 = 14
    static let firstByte: CatalogKeys.Kind? = .version
}

/// Pointers to each object's noncurrent `null` version.
enum NullVersionRows: SlotRowKind {
    static let section: UInt8 = 15
    static let firstByte: CatalogKeys.Kind? = .nullVersion
}
