import HTTPSyntax
import ObjectAccess
import Primitives

/// The checksums that a request declares for its content, in `Content-MD5`, `OC-Checksum`,
/// `Content-Digest` and `Repr-Digest` (RFC 9530), and `Digest` (RFC 3230).
///
/// A client takes success as proof that its bytes have arrived intact. So whoever parses these
/// headers verifies all of them, through `ChecksummedBody` or `DeclaredBody`, or refuses them.
package struct DeclaredChecksums: Sendable {
    package typealias Algorithm = ChecksumVerifier.Algorithm

    package private(set) var values: [Algorithm: [UInt8]] = [:]

    package init() {}

    /// - Throws: 400 if a checksum is malformed, contradicts another, or has an unknown algorithm.
    package init(_ headers: Headers) throws {
        if let text = headers.nonEmptyText("content-md5") {
            try self.add(Base64.decode(text), named: "md5")
        }
        try self.add(ownCloud: headers.combined("oc-checksum").map { String(repairing: $0) })
        for name: StaticString in ["content-digest", "repr-digest", "digest"] {
            for member in headers.combined(name)?.split(separator: UInt8(ascii: ",")) ?? [] {
                let words = member.filter { !" :".utf8.contains($0) }
                    .split(separator: UInt8(ascii: "="), maxSplits: 1)
                    .map { String(repairing: $0) }
                try self.add(words.last.flatMap { Base64.decode($0) }, named: words.first ?? "")
            }
        }
    }

    /// Adds the value of an `OC-Checksum`, such as `SHA1:a9993e36… ADLER32:24d0127`.
    package mutating func add(ownCloud text: String?) throws {
        for sum in (text ?? "").split(whereSeparator: { $0 == " " || $0 == "," }) {
            let words = sum.split(separator: ":", maxSplits: 1).map { String($0) }
            // Clients write Adler-32 as a number, without leading zeros.
            let digits = words.dropFirst().joined()
            let zeros = String(repeating: "0", count: digits.isEmpty ? 0 : max(0, 8 - digits.count))
            try self.add(Hex.decode(zeros + digits), named: words.first ?? "")
        }
    }

    private mutating func add(_ value: [UInt8]?, named name: String) throws {
        let word = name.lowercased().filter { $0 != "-" }
        guard let algorithm = Algorithm(rawValue: word == "sha" ? "sha1" : word) else {
            throw Refusal(
                .invalidDigest, "A checksum's algorithm must be SHA-256, SHA-1, MD5 or Adler-32")
        }
        guard let value, value.count == algorithm.sizeBytes else { throw Refusal(.invalidDigest) }
        guard self.values.updateValue(value, forKey: algorithm) ?? value == value else {
            throw Refusal(.wrongDigest)
        }
    }

    /// Throws 400 if a request that can verify only some algorithms has any other.
    package func requireOnly(_ verified: [Algorithm]) throws {
        for algorithm in Algorithm.allCases
        where self.values[algorithm] != nil && !verified.contains(algorithm) {
            throw Refusal(
                .invalidDigest, "This request can't verify a checksum of the type \(algorithm)")
        }
    }
}

extension ChecksumVerifier.Algorithm {
    fileprivate var sizeBytes: Int {
        switch self {
        case .md5: 16
        case .sha1: 20
        case .sha256: 32
        case .adler32: 4
        }
    }
}
