/// A non-cryptographic hash that is the same in every process and release, unlike the standard
/// library's randomly seeded `Hasher`.
public enum StableHash {
    /// Returns FNV-1a of the bytes, mixed so that every output bit depends on every input byte.
    /// Stored keys depend on the result, so it must never change.
    @inlinable
    public static func of(_ bytes: some Sequence<UInt8>) -> UInt64 {
        // Iterating over a string's UTF-8 view is several times slower than over its storage.
        Self.mix(bytes.withContiguousStorageIfAvailable { Self.fnv($0) } ?? Self.fnv(bytes))
    }

    @inlinable
    static func fnv(_ bytes: some Sequence<UInt8>) -> UInt64 {
        var hash: UInt64 = 0xcbf2_9ce4_8422_2325
        for byte in bytes { hash = (hash ^ UInt64(byte)) &* 0x0000_0100_0000_01b3 }
        return hash
    }

    /// Applies the finalizer of MurmurHash3, a 64-bit bijection with good avalanche.
    @inlinable
    public static func mix(_ value: UInt64) -> UInt64 {
        var z = value
        z = (z ^ (z >> 33)) &* 0xff51_afd7_ed55_8ccd
        z = (z ^ (z >> 33)) &* 0xc4ce_b9fe_1a85_ec53
        return z ^ (z >> 33)
    }
}
