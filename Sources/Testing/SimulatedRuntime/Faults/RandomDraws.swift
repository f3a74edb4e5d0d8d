import Primitives

extension SeededGenerator {
    /// Returns a number in `0..<bound`, where `bound` is positive.
    ///
    /// Uses Lemire's multiplication without the rejection step; the bias is below 2^-32 for the
    /// bounds in use.
    package mutating func below(_ bound: Int) -> Int {
        Int(self.next().multipliedFullWidth(by: UInt64(bound)).high)
    }

    /// Returns `true` with the given probability (0...1).
    package mutating func chance(_ probability: Double) -> Bool {
        guard probability > 0 else { return false }
        return Double(self.next() >> 11) * 0x1p-53 < probability
    }

    /// Returns a uniformly distributed duration in the range.
    package mutating func duration(in range: ClosedRange<Duration>) -> Duration {
        let low = range.lowerBound.wholeNanoseconds
        let width = range.upperBound.wholeNanoseconds - low
        guard width > 0 else { return range.lowerBound }
        return .nanoseconds(low + Int64(self.below(Int(width) + 1)))
    }

    package mutating func number(in range: ClosedRange<Double>) -> Double {
        let fraction = Double(self.next() >> 11) * 0x1p-53
        return range.lowerBound + fraction * (range.upperBound - range.lowerBound)
    }

    package mutating func pick<Element>(_ elements: [Element]) -> Element? {
        elements.isEmpty ? nil : elements[self.below(elements.count)]
    }

    package mutating func bytes(_ count: Int) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(count + 8)
        while bytes.count < count {
            withUnsafeBytes(of: self.next().littleEndian) { bytes.append(contentsOf: $0) }
        }
        bytes.removeLast(bytes.count - count)
        return bytes
    }

    /// Returns an independent generator, so that an extra draw in one component doesn't affect the
    /// others.
    mutating func branch() -> SeededGenerator { SeededGenerator(seed: self.next()) }
}
