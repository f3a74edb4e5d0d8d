internal import COpenSSLShim
internal import Primitives

/// A SHA-256 that another process can continue. OpenSSL's EVP interface can't export its state.
public struct ResumableSHA256: Sendable {
    private static let blockBytes = 64

    /// The intermediate hash value after `offset` bytes (FIPS 180-4 §6.2). It holds no input.
    public private(set) var state = [UInt8](repeating: 0, count: SHA256.sizeBytes)
    /// The length of the input so far, rounded down to whole blocks of 64 bytes.
    public private(set) var offset: UInt64 = 0
    /// The input after `offset`.
    private var rest: [UInt8] = []

    public init() {}

    /// Continues a digest, whose input must follow from `offset` on.
    public init(state: [UInt8], offset: UInt64) {
        invariant(state.count == SHA256.sizeBytes, "the state of SHA-256 has the size of a digest")
        self.state = state
        self.offset = offset
    }

    public mutating func update(_ bytes: ArraySlice<UInt8>) {
        let missing = Self.blockBytes - self.rest.count
        self.rest += bytes.prefix(missing)
        guard self.rest.count == Self.blockBytes else { return }
        let (first, others) = (self.rest[...], bytes.dropFirst(missing))
        self.rest = Array(others.suffix(others.count % Self.blockBytes))
        self.hash(blocks: first)
        self.hash(blocks: others.dropLast(self.rest.count))
    }

    /// Returns the digest of the input so far, by padding it (FIPS 180-4 §5.1.1).
    public func finish() -> [UInt8] {
        let bits = (self.offset + UInt64(self.rest.count)) * 8
        var last: [UInt8] = self.rest + [0x80]
        while !(last.count + 8).isMultiple(of: Self.blockBytes) { last.append(0) }
        withUnsafeBytes(of: bits.bigEndian) { last.append(contentsOf: $0) }
        var padded = self
        padded.hash(blocks: last[...])
        return padded.state
    }

    private mutating func hash(blocks: ArraySlice<UInt8>) {
        let isFirst: Int32 = self.offset == 0 ? 1 : 0
        blocks.withUnsafeBytes {
            holdfast_sha256_blocks(&self.state, isFirst, $0.baseAddress, $0.count)
        }
        self.offset += UInt64(blocks.count)
    }
}
