import Primitives

/// The parts of a large object: all but the last have the same size.
package struct PartPlan: Equatable, Sendable {
    /// Objects up to this size are transferred in one request.
    package static let wholeLimitBytes: UInt64 = 32 << 20
    /// S3's limits for the size of any part but the last.
    package static let partBytesRange: ClosedRange<UInt64> = 5 << 20...5 << 30
    package static let maxParts: UInt64 = 10_000
    /// Two chunks of the store: large enough that the cost of a request is small, and small enough
    /// that a lost connection costs little.
    static let defaultPartBytes: UInt64 = 16 << 20
    /// The field of an uploaded object that has the size of its parts, which is needed to compute
    /// its checksum.
    package static let metadataField: StaticString = "x-amz-meta-holdfast-part-bytes"

    package let sizeBytes: UInt64
    package let partBytes: UInt64

    /// Parts of the usual size, doubled until their number is allowed.
    package init(sizeBytes: UInt64) {
        var partBytes = Self.defaultPartBytes
        while Self.count(sizeBytes, partBytes) > Self.maxParts { partBytes *= 2 }
        self.init(sizeBytes: sizeBytes, partBytes: partBytes)
    }

    /// Parts of the wanted size, or of a larger one if there would be too many.
    package init(sizeBytes: UInt64, wanted: UInt64?) {
        guard let wanted, Self.count(sizeBytes, wanted) <= Self.maxParts else {
            self.init(sizeBytes: sizeBytes)
            return
        }
        self.init(sizeBytes: sizeBytes, partBytes: wanted)
    }

    package init(sizeBytes: UInt64, partBytes: UInt64) {
        invariant(partBytes > 0, "a part has bytes")
        self.sizeBytes = sizeBytes
        self.partBytes = partBytes
    }

    package var partCount: Int { Int(Self.count(self.sizeBytes, self.partBytes)) }

    /// The bytes of the part `index`, counted from 0.
    package func range(_ index: Int) -> Range<UInt64> {
        let start = UInt64(index) * self.partBytes
        return start..<min(start + self.partBytes, self.sizeBytes)
    }

    private static func count(_ sizeBytes: UInt64, _ partBytes: UInt64) -> UInt64 {
        sizeBytes / partBytes + (sizeBytes % partBytes == 0 ? 0 : 1)
    }
}
