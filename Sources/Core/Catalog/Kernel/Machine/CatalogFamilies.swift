import OrderedStorage

/// The column families of a group's state. Heads are scanned and cached, while manifests may hold
/// inline object data and are read one at a time. Separating them keeps either from evicting the
/// other from the cache. RocksDB's options for a family go by its name.
public enum CatalogFamilies {
    /// All rows except heads and manifests; see `Tables`.
    public static let rows = Family(index: 0, name: "rows")
    /// The current version of each object.
    public static let heads = Family(index: 1, name: "heads")
    public static let manifests = Family(index: 2, name: "manifests")
    /// Every family, in index order, as `StoreOptions` expects.
    public static let all = [rows, heads, manifests]
}
