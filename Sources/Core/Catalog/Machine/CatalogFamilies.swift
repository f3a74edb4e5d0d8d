package import OrderedStorage

/// The column families of a group's state. Heads are scanned and cached. Manifests may contain the
/// bytes of objects, and are read one at a time. They are separate so that neither evicts the other
/// from the cache.
package enum CatalogFamilies {
    /// All other rows: see `CatalogKeys.Kind`.
    package static let rows = Family(index: 0, name: "rows")
    /// The current version of each object.
    package static let heads = Family(index: 1, name: "heads")
    package static let manifests = Family(index: 2, name: "manifests")
    /// For `StoreOptions`.
    package static let all = [rows, heads, manifests]
}
