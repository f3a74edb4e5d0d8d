internal import Primitives

/// Verifies the chained signatures of an `aws-chunked` body, each of which covers its chunk and the
/// previous signature ("Transferring Payload in Multiple Chunks", Amazon S3 API Reference).
public struct SigV4ChunkChain: Sendable {
    private let key: SigV4SigningKey
    private let date: String
    private let scope: SigV4Scope
    private var last: String

    /// Starts a chain with the request's signature as its seed.
    public init(_ request: SigV4Acceptance, key: SigV4SigningKey) {
        self.key = key
        self.date = request.date
        self.scope = request.scope
        self.last = request.signature
    }

    /// Verifies the signature of the next chunk, whose SHA-256 is `chunkHash`. The final, empty
    /// chunk is signed too. On `false`, the body must be rejected.
    public mutating func accepts(
        chunkHash: [UInt8], signature: String, using primitives: any SigningPrimitives
    ) -> Bool {
        let stringToSign =
            "AWS4-HMAC-SHA256-PAYLOAD\n\(self.date)\n\(self.scope)\n\(self.last)\n"
            + "\(SigV4Payload.emptyHash)\n\(Hex.encode(chunkHash))"
        return self.accepts(stringToSign, signature: signature, using: primitives)
    }

    /// Verifies the signature of the trailer.
    ///
    /// - Parameter trailer: The trailing headers as `name:value\n` lines, excluding the signature.
    public mutating func accepts(
        trailer: [UInt8], signature: String, using primitives: any SigningPrimitives
    ) -> Bool {
        let stringToSign =
            "AWS4-HMAC-SHA256-TRAILER\n\(self.date)\n\(self.scope)\n\(self.last)\n"
            + Hex.encode(primitives.sha256(trailer))
        return self.accepts(stringToSign, signature: signature, using: primitives)
    }

    private mutating func accepts(
        _ stringToSign: String, signature: String, using primitives: any SigningPrimitives
    ) -> Bool {
        let expected = self.key.sign(stringToSign, using: primitives)
        guard equalInConstantTime(Array(expected.utf8), Array(signature.utf8)) else {
            return false
        }
        self.last = expected
        return true
    }
}
