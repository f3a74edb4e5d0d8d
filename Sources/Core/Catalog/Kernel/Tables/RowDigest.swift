import OrderedStorage
import Primitives
import Wire

/// A checksum of a set of rows, with one sum for each family.
///
/// The order of the rows doesn't matter, so readers that divide them differently get the same
/// digest. Different sets collide with a probability of 2^-64.
@Wire public struct RowDigest: WireMessage, Hashable {
    @Limit(3...3) private var sums: [UInt64]

    /// Creates the digest of no rows.
    public init() { self.sums = CatalogFamilies.all.map { _ in 0 } }

    public mutating func add(_ row: KeyValue, in family: Family) {
        var hash = RunningHash(from: 0)
        hash.absorb(row.key)
        hash.absorb(row.value)
        self.sums[family.index] &+= hash.value
    }

    /// Adds the rows of another digest, which must have none in common with this one.
    public mutating func add(_ other: RowDigest) {
        self.sums = zip(self.sums, other.sums).map { $0 &+ $1 }
    }

    /// Returns whether both have the same rows in these families.
    public func matches(_ other: RowDigest, in families: [Family]) -> Bool {
        families.allSatisfy { self.sums[$0.index] == other.sums[$0.index] }
    }
}
