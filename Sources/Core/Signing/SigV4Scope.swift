internal import Primitives

/// A credential scope: one day, one region and the service `s3`.
@Memberwise public struct SigV4Scope: Hashable, Sendable, CustomStringConvertible {
    /// The day, as `yyyymmdd`.
    public let day: String
    public let region: String

    public var description: String { "\(self.day)/\(self.region)/s3/aws4_request" }
}

/// A key derived for one scope. It can sign for that day and region, but does not reveal the secret
/// key.
public struct SigV4SigningKey: Hashable, Sendable, CustomStringConvertible, CustomReflectable {
    public let bytes: [UInt8]

    /// Wraps a key that was derived by a node with access to the secret.
    public init(derived bytes: [UInt8]) { self.bytes = bytes }

    public init(secret: String, scope: SigV4Scope, using primitives: any SigningPrimitives) {
        var key = Array("AWS4\(secret)".utf8)
        for part in [scope.day, scope.region, "s3", "aws4_request"] {
            key = primitives.hmacSHA256(Array(part.utf8), key: key)
        }
        self.bytes = key
    }

    /// Returns the signature of a string to sign, in lower-case hexadecimal.
    public func sign(_ stringToSign: String, using primitives: any SigningPrimitives) -> String {
        Hex.encode(primitives.hmacSHA256(Array(stringToSign.utf8), key: self.bytes))
    }

    public var description: String { "SigV4SigningKey" }
    public var customMirror: Mirror { Mirror(self, children: []) }
}

/// How the body of a request is covered by its signature (`x-amz-content-sha256`).
public enum SigV4Payload: Hashable, Sendable {
    /// The body's 32-byte SHA-256. The caller must compare it, and fail with
    /// `XAmzContentSHA256Mismatch` on a difference.
    case hash([UInt8])
    /// The body is not signed.
    case unsigned
    /// An `aws-chunked` body whose chunk signatures `SigV4ChunkChain` verifies.
    case signedChunks(withTrailer: Bool)
    /// An unsigned `aws-chunked` body with a checksum in the trailer.
    case unsignedChunksWithTrailer

    /// The SHA-256 of the empty string.
    public static let emptyHash =
        "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

    /// The value as it appears in the header and in the canonical request.
    public var text: String {
        switch self {
        case .hash(let bytes): Hex.encode(bytes)
        case .unsigned: "UNSIGNED-PAYLOAD"
        case .signedChunks(withTrailer: false): "STREAMING-AWS4-HMAC-SHA256-PAYLOAD"
        case .signedChunks(withTrailer: true): "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER"
        case .unsignedChunksWithTrailer: "STREAMING-UNSIGNED-PAYLOAD-TRAILER"
        }
    }

    static func read(_ text: String) -> Result<SigV4Payload, SigV4Refusal> {
        if text.utf8.count == 64, let bytes = Hex.decode(text) { return .success(.hash(bytes)) }
        let fixed: [SigV4Payload] = [
            .unsigned, .signedChunks(withTrailer: false), .signedChunks(withTrailer: true),
            .unsignedChunksWithTrailer,
        ]
        if let payload = fixed.first(where: { $0.text == text }) { return .success(payload) }
        if text.hasPrefix("STREAMING-AWS4-ECDSA-P256-SHA256-PAYLOAD") {
            return .failure(.notImplemented("Signature Version 4A"))
        }
        return .failure(.invalidPayloadHash)
    }
}
