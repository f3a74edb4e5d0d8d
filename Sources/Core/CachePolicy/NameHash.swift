import Primitives

/// A 64-bit hash that stands for a name in invalidations. It is the same on every node.
///
/// Two names with the same hash are invalidated together. This is always safe, and costs one more
/// read. Hashes keep rings, messages and memories small, and don't reveal keys between nodes.
public struct NameHash: Hashable, Sendable, CustomStringConvertible {
    public let rawValue: UInt64
    package init(rawValue: UInt64) { self.rawValue = rawValue }

    /// Stands for all names of a group: slots have moved, or an entry invalidated too many names.
    package static let everything = NameHash(rawValue: 0)

    /// The hash of a bucket itself.
    @inlinable
    public init(bucket: some Sequence<UInt8>) {
        self.init(hash: StableHash.of(bucket))
    }

    /// The hash of a key in the bucket that has the hash `bucket`.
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
public struct HashedName: Hashable, Sendable {
    public let name: NameHash
    /// Invalidating a bucket invalidates all names in it.
    public let bucket: NameHash

    package init(name: NameHash, bucket: NameHash) {
        self.name = name
        self.bucket = bucket
    }
}
