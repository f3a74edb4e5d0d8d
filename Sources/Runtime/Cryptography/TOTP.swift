public import Primitives

/// Time-based one-time passwords (RFC 6238) with the parameters that all authenticator apps
/// support: six digits, SHA-1 and 30-second steps.
public struct TOTP: Sendable {
    public static let secretBytes = 20
    private static let stepSeconds: Int64 = 30
    private static let digits = 6
    /// The allowed clock skew, in steps.
    private static let tolerance: Int64 = 1

    private let secret: [UInt8]

    public init(secret: [UInt8]) { self.secret = secret }

    /// Returns the code for a time step (RFC 4226 §5.3).
    public func code(of step: UInt64) -> String {
        let counter = (0..<8).map { UInt8(truncatingIfNeeded: step >> UInt64(56 - 8 * $0)) }
        let hash = HMACSHA1.authenticate(counter, key: self.secret)
        let offset = Int(hash[hash.count - 1] & 0x0f)
        let word = hash[offset..<(offset + 4)].reduce(UInt32(0)) { $0 << 8 | UInt32($1) }
        return String((word & 0x7fff_ffff) % 1_000_000, width: Self.digits)
    }

    /// Returns the time step that a code belongs to, or `nil` if it is wrong or expired.
    public func step(of code: String, at time: Timestamp) -> UInt64? {
        let digits = Array(code.utf8.filter { $0 != UInt8(ascii: " ") })
        let now = max(time.seconds, 0) / Self.stepSeconds
        let steps = max(now - Self.tolerance, 0)...(now + Self.tolerance)
        return steps.lazy.map { UInt64($0) }.first {
            ConstantTime.equal(Array(self.code(of: $0).utf8), digits)
        }
    }
}
