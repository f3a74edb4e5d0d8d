internal import COpenSSLShim
internal import Primitives

/// A SHA-256 that another process can continue, or that shares a pass with another. Both need its
/// state, which OpenSSL's EVP interface can't export.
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
        bytes.withUnsafeBytes { self.update($0) }
    }

    public mutating func update(_ bytes: UnsafeRawBufferPointer) {
        var others = bytes[...]
        if !self.rest.isEmpty {
            let missing = Self.blockBytes - self.rest.count
            self.rest += UnsafeRawBufferPointer(rebasing: others.prefix(missing))
            guard self.rest.count == Self.blockBytes else { return }
            exchange(&self.rest, with: []).withUnsafeBytes { self.hash(blocks: $0) }
            others = others.dropFirst(missing)
        }
        let tail = others.count % Self.blockBytes
        self.hash(blocks: UnsafeRawBufferPointer(rebasing: others.dropLast(tail)))
        self.rest += UnsafeRawBufferPointer(rebasing: others.suffix(tail))
    }

    /// Adds the same bytes to this digest and to another. If their lengths so far differ by a
    /// multiple of 64, and the CPU has SHA extensions, that takes little longer than one update.
    public mutating func update(_ bytes: UnsafeRawBufferPointer, alongside other: inout Self) {
        // This ends the open block. It also gives a new digest its state, which is still zero.
        let head = UnsafeRawBufferPointer(rebasing: bytes.prefix(Self.blockBytes - self.rest.count))
        self.update(head)
        other.update(head)
        var others = UnsafeRawBufferPointer(rebasing: bytes.dropFirst(head.count))
        let count = others.count - others.count % Self.blockBytes
        if count > 0, other.rest.isEmpty,
            holdfast_sha256_pair(&self.state, &other.state, others.baseAddress, count) == 1
        {
            self.offset += UInt64(count)
            other.offset += UInt64(count)
            others = UnsafeRawBufferPointer(rebasing: others.dropFirst(count))
        }
        self.update(others)
        other.update(others)
    }

    /// Returns the digest of the input so far, by padding it (FIPS 180-4 §5.1.1).
    public func finish() -> [UInt8] {
        let bits = (self.offset + UInt64(self.rest.count)) * 8
        let count = self.rest.count + 9 > Self.blockBytes ? 2 * Self.blockBytes : Self.blockBytes
        var padded = self
        withUnsafeTemporaryAllocation(byteCount: count, alignment: 8) { last in
            last.initializeMemory(as: UInt8.self, repeating: 0)
            self.rest.withUnsafeBytes { last.copyMemory(from: $0) }
            last[self.rest.count] = 0x80
            last.storeBytes(of: bits.bigEndian, toByteOffset: count - 8, as: UInt64.self)
            padded.hash(blocks: UnsafeRawBufferPointer(last))
        }
        return padded.state
    }

    private mutating func hash(blocks: UnsafeRawBufferPointer) {
        guard !blocks.isEmpty else { return }
        let isFirst: Int32 = self.offset == 0 ? 1 : 0
        holdfast_sha256_blocks(&self.state, isFirst, blocks.baseAddress, blocks.count)
        self.offset += UInt64(blocks.count)
    }
}
