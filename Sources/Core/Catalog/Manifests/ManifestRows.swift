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

enum DoomedManifestRows: SlotRowKind {
    static let section: UInt8 = 9
    static let firstByte: CatalogKeys.Kind? = .doomedManifest
    static let leavesTraces = true

    static func traces(
        of key: [UInt8], _ value: [UInt8]
    ) throws(FormatFault) -> SlotRowTraces {
        _ = try DoomedParts(decoding: value)
        let name = try CatalogKeys.doomedManifest(ofKey: key)
        return SlotRowTraces(index: [CatalogKeys.doomedManifestAge(name)])
    }
}
