import Primitives
import Wire

/// The names that a user's mounts previously had. A device may still have a folder with such a
/// name, and its files must not end up in a different share.
@Wire public struct FormerNames: WireMessage, Equatable {
    /// Hashes of each `ItemName.key`, oldest first.
    @Limit(CatalogLimits.formerMountNames) private var hashes: [UInt64] = []

    public init() {}

    /// Returns whether a mount had this name, ignoring case. Hash collisions cause very rare false
    /// positives.
    public func contains(_ name: ItemName) -> Bool {
        self.hashes.contains(StableHash.of(name.key))
    }

    /// Returns the list with `names` added. Beyond the limit, the oldest names are dropped.
    func adding(_ names: [ItemName]) -> Self {
        let added = names.map { StableHash.of($0.key) }
        var next = self
        next.hashes = Array(
            (self.hashes.filter { !added.contains($0) } + added).suffix(
                CatalogLimits.formerMountNames))
        return next
    }
}
