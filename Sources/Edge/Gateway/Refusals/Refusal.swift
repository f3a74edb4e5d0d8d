import Catalog
import Formats
import HTTPSyntax
import ObjectAccess
import Primitives
import Signing

/// An error response, independent of any protocol. Each API renders it in its own format.
///
/// `Refusal+Errors.swift` converts the errors of lower layers. A 401 or 403 is always created from
/// a `Denial`, in `Refusal+Denials.swift`. Refusals are equal if the client can't tell them apart.
package struct Refusal: Error, Equatable, Sendable {
    /// A named value that accompanies the message, as in S3's error documents.
    @Memberwise package struct Detail: Equatable, Sendable {
        @Label("_") package let name: String
        @Label("_") package let value: String
    }

    package let kind: Kind
    package var status: Status
    package var message: String
    package var details: [Detail] = []
    /// The parameter, header or JSON member that is invalid.
    package var field: String?
    private var specificCode: String?
    /// What is wrong with the request's SigV4 signature, if that is the reason.
    package private(set) var signature: SigV4Refusal?
    /// The internal reason, which is logged but never sent to the client.
    package var cause: String?

    private var rule = Unseen()

    private struct Unseen: Equatable {
        var denial: Denial?
        static func == (a: Self, b: Self) -> Bool { true }
    }

    /// The rule behind the refusal. It is for the operator, and never sent to the client.
    package var denial: Denial? { self.rule.denial }

    /// Returns the same response, with this rule behind it.
    package func because(_ denial: Denial) -> Refusal {
        var refusal = self
        refusal.rule.denial = denial
        return refusal
    }

    // Response headers.

    /// The object's size, for the `Content-Range` of a 416.
    package var unsatisfiedSize: UInt64?
    /// The delete marker that hides the object, or that was requested by version ID.
    package var deleteMarker: VersionID?
    /// The time of a delete marker that was requested by version ID.
    package var lastModified: Timestamp?
    /// The comma-separated `Allow` header of a 405 (RFC 9110 §15.5.6).
    package var allowedMethods: String?
    /// The `Retry-After` header (RFC 9110 §10.2.3).
    package var retryAfterSeconds: UInt64?

    /// Creates a refusal. `status` and `message` default to those of the kind.
    package init(
        _ kind: Kind, status: Status? = nil, _ message: String? = nil, cause: String? = nil
    ) {
        self.kind = kind
        self.status = status ?? kind.status
        self.message = message ?? kind.message
        self.cause = cause
        if kind == .overloaded { self.retryAfterSeconds = 1 }
    }

    /// Creates a refusal with an error code of its own.
    package init(_ status: Status, code: String, _ message: String, field: String? = nil) {
        self.init(.protocolSpecific, status: status, message)
        self.specificCode = code
        self.field = field
    }

    /// The stable, machine-readable error code, such as `quota-exceeded`. S3 has its own codes.
    package var code: String { self.specificCode ?? self.kind.code }

    /// Returns a 405 that lists the allowed methods.
    package static func methodNotAllowed(but allowed: String) -> Refusal {
        var refusal = Refusal(.methodNotAllowed)
        refusal.allowedMethods = allowed
        return refusal
    }

    /// Returns the 429 that follows wrong passwords, or a full hashing queue.
    package static func tooManyPasswords(waitSeconds seconds: UInt64) -> Refusal {
        self.tooMany("password attempts", waitSeconds: seconds)
    }

    /// Returns a 429 with `Retry-After`.
    package static func tooMany(_ what: String, waitSeconds seconds: UInt64) -> Refusal {
        var refusal = Refusal(
            .tooManyRequests, code: "too-many-attempts",
            "Too many \(what). Try again in \(seconds) seconds")
        refusal.retryAfterSeconds = seconds
        return refusal
    }

    package init(of refusal: SigV4Refusal) {
        self.kind = .wrongSignature
        self.status = Status(UInt16(refusal.status))
        self.message = refusal.message
        self.details = refusal.details
        self.signature = refusal
        if self.status == .forbidden { self.rule.denial = .signature(refusal) }
    }
}

extension SigV4Refusal {
    /// Details that help to debug a client's signing.
    fileprivate var details: [Refusal.Detail] {
        switch self {
        case .unknownAccessKey(let id): [.init("AWSAccessKeyId", id)]
        case .signatureMismatch(let canonicalRequest, let stringToSign):
            [.init("StringToSign", stringToSign), .init("CanonicalRequest", canonicalRequest)]
        case .clockSkewed(let request, let server):
            [
                .init("RequestTime", ISOTime.textInSeconds(request)),
                .init("ServerTime", ISOTime.textInSeconds(server)),
                .init("MaxAllowedSkewMilliseconds", "900000"),
            ]
        case .expired(let end, let server):
            [
                .init("Expires", ISOTime.textInSeconds(end)),
                .init("ServerTime", ISOTime.textInSeconds(server)),
            ]
        case .notYetValid(let from, let server):
            [
                .init("ValidFrom", ISOTime.textInSeconds(from)),
                .init("ServerTime", ISOTime.textInSeconds(server)),
            ]
        case .malformedHeader, .malformedQuery, .signedTwice, .unsignedHeader, .missingDate,
            .missingPayloadHash, .invalidPayloadHash, .malformedTarget, .notImplemented:
            []
        }
    }
}
