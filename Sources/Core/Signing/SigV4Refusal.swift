public import Primitives

/// The result of verifying a signature.
public enum SigV4Verdict: Equatable, Sendable {
    case accepted(SigV4Acceptance)
    case refused(SigV4Refusal)
}

/// A verified signature: who signed the request, and how its body must still be verified.
public struct SigV4Acceptance: Equatable, Sendable {
    public let accessKey: String
    public let scope: SigV4Scope
    public let payload: SigV4Payload
    public let isPresigned: Bool
    /// The request time as it appears in the string to sign.
    public let date: String
    /// The signature, which seeds the chain of a body with signed chunks.
    public let signature: String
}

/// The reason why authentication failed, with the corresponding S3 error.
public enum SigV4Refusal: Error, Equatable, Sendable {
    /// The access key does not exist.
    case unknownAccessKey(String)
    /// The signature is wrong. Both strings help to debug a client, and neither contains a secret.
    case signatureMismatch(canonicalRequest: String, stringToSign: String)
    case clockSkewed(requestTime: Timestamp, serverTime: Timestamp)
    /// The presigned URL has expired.
    case expired(at: Timestamp, serverTime: Timestamp)
    /// The presigned URL's date is further in the future than the allowed skew.
    case notYetValid(from: Timestamp, serverTime: Timestamp)
    case malformedHeader(String)
    case malformedQuery(String)
    /// Both the header and the query have a signature.
    case signedTwice
    /// A header that must be signed is not.
    case unsignedHeader(String)
    /// Neither `x-amz-date` nor `Date` contains a valid time.
    case missingDate
    case missingPayloadHash
    case invalidPayloadHash
    /// The path or query has invalid percent-encoding.
    case malformedTarget
    case notImplemented(String)

    /// Whether the request tried a wrong key or secret. No other refusal depends on the secret.
    public var isWrongCredential: Bool {
        switch self {
        case .unknownAccessKey, .signatureMismatch: true
        case .clockSkewed, .expired, .notYetValid, .malformedHeader, .malformedQuery, .signedTwice,
            .unsignedHeader, .missingDate, .missingPayloadHash, .invalidPayloadHash,
            .malformedTarget, .notImplemented:
            false
        }
    }

    /// The HTTP status.
    public var status: Int {
        switch self {
        case .unknownAccessKey, .signatureMismatch, .clockSkewed, .expired, .notYetValid,
            .unsignedHeader, .missingDate:
            403
        case .malformedHeader, .malformedQuery, .signedTwice, .missingPayloadHash,
            .invalidPayloadHash, .malformedTarget:
            400
        case .notImplemented: 501
        }
    }

    /// The `Code` of S3's error document.
    public var code: String {
        switch self {
        case .unknownAccessKey: "InvalidAccessKeyId"
        case .signatureMismatch: "SignatureDoesNotMatch"
        case .clockSkewed: "RequestTimeTooSkewed"
        case .expired, .notYetValid, .unsignedHeader, .missingDate: "AccessDenied"
        case .malformedHeader: "AuthorizationHeaderMalformed"
        case .malformedQuery: "AuthorizationQueryParametersError"
        case .signedTwice, .invalidPayloadHash: "InvalidArgument"
        case .missingPayloadHash: "InvalidRequest"
        case .malformedTarget: "InvalidURI"
        case .notImplemented: "NotImplemented"
        }
    }

    /// The `Message` of S3's error document.
    public var message: String {
        switch self {
        case .unknownAccessKey:
            "The access key Id you provided does not exist in our records."
        case .signatureMismatch:
            "The request signature we calculated does not match the signature you provided. "
                + "Check your key and signing method."
        case .clockSkewed:
            "The difference between the request time and the current time is too large."
        case .expired: "Request has expired"
        case .notYetValid: "Request is not valid yet"
        case .malformedHeader(let reason): "The authorization header is malformed; \(reason)"
        case .malformedQuery(let reason): reason
        case .signedTwice:
            "Only one auth mechanism allowed; only the X-Amz-Algorithm query parameter, or the "
                + "Authorization header should be specified"
        case .unsignedHeader(let name):
            "There were headers present in the request which were not signed: \(name)"
        case .missingDate:
            "AWS authentication requires a valid Date or x-amz-date header"
        case .missingPayloadHash:
            "Missing required header for this request: x-amz-content-sha256"
        case .invalidPayloadHash:
            "x-amz-content-sha256 must be UNSIGNED-PAYLOAD, a streaming form, or a valid SHA-256"
        case .malformedTarget: "Couldn't parse the specified URI."
        case .notImplemented(let what): "Not implemented: \(what)"
        }
    }
}
