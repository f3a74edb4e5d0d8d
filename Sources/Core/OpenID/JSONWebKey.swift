import Formats
import Primitives

/// A provider's public key for signatures (RFC 7517, RFC 7518 §6).
public struct JSONWebKey: Equatable, Sendable {
    public enum Algorithm: String, Sendable {
        case rs256 = "RS256"
        case es256 = "ES256"
    }

    /// Bounds the signature checks for one token.
    private static let maxKeys = 32
    private static let scalarBytes = 32
    /// The DER of each `AlgorithmIdentifier` (RFC 3279 §2.3.1, RFC 5480 §2.1.1).
    private static let rsa = Hex.decode("300d06092a864886f70d0101010500") ?? []
    private static let p256 = Hex.decode("301306072a8648ce3d020106082a8648ce3d030107") ?? []

    let id: String?
    let algorithm: Algorithm
    /// The SubjectPublicKeyInfo in DER (RFC 5280 §4.1.2.7).
    public let bytes: [UInt8]

    /// Returns the keys of a key set, without those for encryption or for other algorithms.
    public static func keys(in set: JSONValue) -> [JSONWebKey] {
        Array(set["keys"].elements.compactMap(Self.init).prefix(Self.maxKeys))
    }

    private init?(_ key: JSONValue) {
        // Some providers pad, although the RFC forbids it.
        func number(_ name: String) -> [UInt8]? {
            key[name]?.text.flatMap { Base64.decodeForURL($0.prefix { $0 != "=" }) }
        }
        let content: [UInt8]
        if key["kty"] == "RSA", let n = number("n"), let e = number("e"), n.count + e.count < 1_024
        {
            (self.algorithm, content) = (.rs256, Self.der(0x30, Self.integer(n) + Self.integer(e)))
        } else if key["kty"] == "EC", key["crv"] == "P-256", let x = number("x"),
            let y = number("y"), max(x.count, y.count) <= Self.scalarBytes
        {
            let point = [x, y].flatMap { repeatElement(0, count: Self.scalarBytes - $0.count) + $0 }
            (self.algorithm, content) = (.es256, [4] + point)
        } else {
            return nil
        }
        guard key["use"] ?? "sig" == "sig",
            key["alg"]?.text ?? self.algorithm.rawValue == self.algorithm.rawValue
        else { return nil }
        self.id = key["kid"]?.text
        let identifier = self.algorithm == .rs256 ? Self.rsa : Self.p256
        self.bytes = Self.der(0x30, identifier + Self.der(3, [0] + content))
    }

    /// Converts an ES256 signature (RFC 7518 §3.4) to DER, or to nothing if its size is wrong.
    static func der(ofECDSA raw: [UInt8]) -> [UInt8] {
        guard raw.count == 2 * Self.scalarBytes else { return [] }
        let numbers = [raw[..<Self.scalarBytes], raw[Self.scalarBytes...]]
        return Self.der(0x30, numbers.flatMap { Self.integer(Array($0)) })
    }

    private static func integer(_ magnitude: [UInt8]) -> [UInt8] {
        let digits = Array(magnitude.drop { $0 == 0 })
        return Self.der(2, (digits.first ?? 0x80) < 0x80 ? digits : [0] + digits)
    }

    /// Encodes a value of less than 64 KiB.
    private static func der(_ tag: UInt8, _ content: [UInt8]) -> [UInt8] {
        let (high, low) = (UInt8(content.count >> 8), UInt8(content.count & 0xff))
        let length: [UInt8] = high > 0 ? [0x82, high, low] : low < 0x80 ? [low] : [0x81, low]
        return [tag] + length + content
    }
}
