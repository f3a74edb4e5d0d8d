import Primitives

/// The division of a large object into parts, all but the last of equal size.
package struct PartPlan: Equatable, Sendable {
    /// The maximum size of an object that is transferred in a single request.
    package static let wholeLimitBytes: UInt64 = 32 << 20
    /// The S3 limits on the size of every part but the last.
    package static let partBytesRange: ClosedRange<UInt64> = 5 << 20...5 << 30
    package static let maxParts: UInt64 = 10_000
    /// Two chunks: large enough to amortize a request, and small enough to retry cheaply.
    static let defaultPartBytes: UInt64 = 16 << 20
    /// The header that stores an object's part size, which is needed to verify its composite
    /// checksum.
    package static let partSizeHeader: StaticString = "x-amz-meta-holdfast-part-bytes"

    package let sizeBytes: UInt64
    package let partBytes: UInt64

    /// Uses the default part size, doubled until there are at most `maxParts`.
    package init(sizeBytes: UInt64) {
        var partBytes = Self.defaultPartBytes
        while Self.count(sizeBytes, partBytes) > Self.maxParts { partBytes *= 2 }
        self.init(sizeBytes: sizeBytes, partBytes: partBytes)
    }

    /// Uses the requested part size, unless it is `nil` or would need too many parts.
    package init(sizeBytes: UInt64, wanted: UInt64?) {
        guard let wanted, Self.count(sizeBytes, wanted) <= Self.maxParts else {
            self.init(sizeBytes: sizeBytes)
            return
        }
        self.init(sizeBytes: sizeBytes, partBytes: wanted)
    }

    package init(sizeBytes: UInt64, partBytes: UInt64) {
        invariant(partBytes > 0, "the part size is positive")
        self.sizeBytes = sizeBytes
        self.partBytes = partBytes
    }

    package var partCount: Int { Int(Self.count(self.sizeBytes, self.partBytes)) }

    /// Returns the byte range of the part with this zero-based index.
    package func range(_ index: Int) -> Range<UInt64> {
        let start = UInt64(index) * self.partBytes
        return start..<start + min(self.partBytes, self.sizeBytes - start)
    }

    /// Returns the total size of distinct parts.
    func sizeBytes(of parts: some Sequence<Int>) -> UInt64 {
        parts.reduce(0) { $0 + UInt64(self.range($1).count) }
    }

    private static func count(_ sizeBytes: UInt64, _ partBytes: UInt64) -> UInt64 {
        sizeBytes / partBytes + (sizeBytes % partBytes == 0 ? 0 : 1)
    }
}
