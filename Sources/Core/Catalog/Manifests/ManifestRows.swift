internal import OrderedStorage
internal import Primitives
internal import Wire

/// The roots of manifests, and their parts.
enum ManifestRows: SlotRowKind {
    static let section: UInt8 = 12
    static let firstByte: CatalogKeys.Kind? = nil
    static let family = CatalogFamilies.manifests
}

/// How many versions and parts refer to a manifest, if there is more than one.
enum ManifestReferenceRows: SlotRowKind {
    static let section: UInt8 = 4
    static let firstByte: CatalogKeys.Kind? = .manifestReferences
}

enum UnreferencedManifestRows: SlotRowKind {
    static let section: UInt8 = 9
    static let firstByte: CatalogKeys.Kind? = .unreferencedManifest
    static let leavesTraces = true

    static func traces(
        of key: [UInt8], _ value: [UInt8]
    ) throws(FormatError) -> SlotRowTraces {
        _ = try UnreferencedParts(decoding: value)
        let name = try CatalogKeys.unreferencedManifest(ofKey: key)
        return SlotRowTraces(index: [CatalogKeys.unreferencedManifestAge(name)])
    }
}
