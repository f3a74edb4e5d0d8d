internal import CChecksum

/// CRC-32C (Castagnoli; RFC 3720 appendix B.4), hardware-accelerated where possible.
public enum CRC32C {
    /// Returns the checksum of `bytes`, continuing from the checksum of the preceding bytes.
    public static func of(_ bytes: UnsafeRawBufferPointer, after previous: UInt32 = 0) -> UInt32 {
        holdfast_crc32c(previous, bytes.baseAddress, bytes.count)
    }

    public static func of(_ bytes: [UInt8], after previous: UInt32 = 0) -> UInt32 {
        bytes.withUnsafeBytes { Self.of($0, after: previous) }
    }

    public static func of(_ bytes: ArraySlice<UInt8>, after previous: UInt32 = 0) -> UInt32 {
        bytes.withUnsafeBytes { Self.of($0, after: previous) }
    }
}

/// CRC-32 (ISO 3309), as used by zlib and S3's `x-amz-checksum-crc32`.
public enum CRC32 {
    /// Returns the checksum of `bytes`, continuing from the checksum of the preceding bytes.
    public static func of(_ bytes: UnsafeRawBufferPointer, after previous: UInt32 = 0) -> UInt32 {
        holdfast_crc32(previous, bytes.baseAddress, bytes.count)
    }

    public static func of(_ bytes: [UInt8], after previous: UInt32 = 0) -> UInt32 {
        bytes.withUnsafeBytes { Self.of($0, after: previous) }
    }
}
