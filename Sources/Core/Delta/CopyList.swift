import Primitives

/// The byte ranges of a target file that can be copied from a source file.
public struct CopyList: Sendable {
    /// A byte range of the target file, and where its content comes from.
    @Memberwise public struct Segment: Equatable, Sendable {
        public var target: Range<UInt64>
        /// The offset of the same content in the source file, or `nil` for a gap between copies.
        public var source: UInt64?
    }

    /// Sorted by target, and without overlaps.
    private var copies: [(target: Range<UInt64>, source: UInt64)] = []

    public init() {}

    /// Adds a copy, and joins it to the previous one if it continues it. Whatever lies before the
    /// end of the previous copy's target is left out.
    public mutating func append(from source: UInt64, to target: UInt64, count: Int) {
        let end = target + UInt64(count)
        let start = max(target, self.copies.last?.target.upperBound ?? 0)
        guard start < end else { return }
        let source = source + (start - target)
        if let last = self.copies.last, last.target.upperBound == start,
            last.source + UInt64(last.target.count) == source
        {
            self.copies[self.copies.count - 1].target = last.target.lowerBound..<end
        } else {
            self.copies.append((start..<end, source))
        }
    }

    /// Splits a range of the target file into copies and gaps, in order.
    ///
    /// - Parameter maxCopies: After this many copies, the rest of the range is one gap.
    public func segments(of range: Range<UInt64>, maxCopies: Int = .max) -> [Segment] {
        let first = self.copies.partitioningIndex { $0.target.upperBound > range.lowerBound }
        var segments: [Segment] = []
        var end = range.lowerBound
        for copy in self.copies[first...].prefix(maxCopies) {
            let target = copy.target.clamped(to: range)
            if target.isEmpty { break }
            if end < target.lowerBound {
                segments.append(Segment(target: end..<target.lowerBound, source: nil))
            }
            let source = copy.source + (target.lowerBound - copy.target.lowerBound)
            segments.append(Segment(target: target, source: source))
            end = target.upperBound
        }
        if end < range.upperBound {
            segments.append(Segment(target: end..<range.upperBound, source: nil))
        }
        return segments
    }
}
