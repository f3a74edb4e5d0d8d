import Primitives
import Wire

/// Manifest roots and parts.
enum ManifestRows: SlotRowKind {
    static let section: UInt8 = 12
    static let firstByte: CatalogKeys.Kind? = nil
    static let family = CatalogFamilies.manifests
}

/// The reference counts of manifests that have more than one reference.
enum ManifestReferenceRows: SlotRowKind {
    static let section: UInt8 = 4
    static let firstByte: CatalogKeys.Kind? = .manifestReferences
}

enum UnreferencedManifestRows: SlotRowKind {
    static let section: UInt8 = 9
    static let firstByte: CatalogKeys.Kind? = .unreferencedManifest
    static let isIndexed = true

    static func indexEntries(
        of key: [UInt8], _ value: [UInt8]
    ) throws(FormatError) -> IndexEntries {
        _ = try UnreferencedParts(decoding: value)
        let name = try CatalogKeys.unreferencedManifest(ofKey: key)
        return IndexEntries(keys: [CatalogKeys.unreferencedManifestAge(name)])
    }
}
