import Primitives
import Wire

/// A 64-bit hash that represents a name in invalidations. It is the same on every node.
///
/// Colliding names are invalidated together, which is safe and costs one extra read. Hashes keep
/// buffers and messages small, and don't reveal keys to other nodes.
@Wire public struct NameHash: WireMessage, Hashable, CustomStringConvertible {
    public let rawValue: UInt64
    public init(rawValue: UInt64) { self.rawValue = rawValue }

    /// The wildcard for all names of a group, used when slots move or an entry invalidates too many
    /// names.
    public static let everything = NameHash(rawValue: 0)

    /// Creates the hash of a bucket.
    @inlinable
    public init(bucket: some Sequence<UInt8>) {
        self.init(hash: StableHash.of(bucket))
    }

    /// Creates the hash of a key within a bucket.
    @inlinable
    public init(key: some Sequence<UInt8>, in bucket: NameHash) {
        // The addition makes the hash depend on the order of the two parts.
        let spread = bucket.rawValue &+ 0x9e37_79b9_7f4a_7c15
        self.init(hash: StableHash.mix(spread ^ StableHash.of(key)))
    }

    @usableFromInline
    init(hash: UInt64) { self.rawValue = hash == 0 ? 1 : hash }

    public var description: String { String(self.rawValue, radix: 16) }
}

/// The hashes of a name and of its bucket.
@Memberwise public struct HashedName: Hashable, Sendable {
    public let name: NameHash
    /// The bucket's hash. Invalidating a bucket invalidates all names in it.
    public let bucket: NameHash
}
