import Primitives

/// Identifies a request in logs: a random number of the serving process, and a counter.
@Memberwise package struct RequestID: Hashable, Sendable, CustomStringConvertible {
    package let process: UInt64
    package let count: UInt64
    package let node: NodeID

    /// The value of `x-amz-request-id`, in uppercase hexadecimal like Amazon's.
    package var text: String {
        String(unsafeUninitializedCapacity: 33) { text in
            let end = Self.write(self.process, to: text, at: 0, minDigits: 1)
            text[end] = UInt8(ascii: "0")
            return Self.write(self.count, to: text, at: end + 1, minDigits: 12)
        }
    }

    private static func write(
        _ number: UInt64, to text: UnsafeMutableBufferPointer<UInt8>, at start: Int,
        minDigits: Int
    ) -> Int {
        let digits = max(minDigits, (64 - number.leadingZeroBitCount + 3) / 4)
        for place in 0..<digits {
            let digit = UInt8(truncatingIfNeeded: number >> UInt64(4 * (digits - 1 - place))) & 15
            text[start + place] =
                digit < 10 ? UInt8(ascii: "0") + digit : UInt8(ascii: "A") - 10 + digit
        }
        return start + digits
    }

    /// The value of `x-amz-id-2`, which identifies the serving node.
    package var host: String { "holdfast-\(self.node)" }
    package var description: String { self.text }
}
