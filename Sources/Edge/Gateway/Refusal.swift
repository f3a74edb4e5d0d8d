import Catalog
import Formats
import HTTPSyntax
import Primitives
import Signing

/// Why a request is not answered as its client wanted, in no protocol's words. Each door writes its
/// own document of it.
package struct Refusal: Error, Equatable, Sendable {
    /// A fact beside the message, for clients that look for it.
    package struct Detail: Equatable, Sendable {
        package let name: String
        package let value: String

        package init(_ name: String, _ value: String) {
            self.name = name
            self.value = value
        }
    }

    package let kind: Kind
    package let status: Status
    package let message: String
    package var details: [Detail] = []
    /// What is wrong with the request's signature; nil for other kinds than `wrongSignature`.
    package private(set) var signature: SigV4Refusal?
    /// For the log; the client does not receive it.
    package var cause: String?

    // Fields of the response.

    /// For 416 alone: the size of the object.
    package var unsatisfiedSize: UInt64?
    /// The delete marker that hides the object, or that was asked for by its version.
    package var deleteMarker: VersionID?
    /// The time of the delete marker that was asked for by its version.
    package var lastModified: Timestamp?
    /// For 405 alone (RFC 9110 §15.5.6): the methods of the resource, separated by commas.
    package var allowedMethods: String?
    /// When the client may try again (RFC 9110 §10.2.3).
    package var retryAfterSeconds: UInt64?

    /// - Parameters:
    ///   - status: other than the kind's, for `ofProtocol`.
    ///   - message: nil where there is nothing more exact to say than the kind does.
    package init(
        _ kind: Kind, status: Status? = nil, _ message: String? = nil, cause: String? = nil
    ) {
        self.kind = kind
        self.status = status ?? kind.status
        self.message = message ?? kind.message
        self.cause = cause
    }

    /// 405, with the methods that the resource has.
    package static func methodNotAllowed(but allowed: String) -> Refusal {
        var refusal = Refusal(.methodNotAllowed)
        refusal.allowedMethods = allowed
        return refusal
    }

    /// 429, after wrong passwords, or while too many are being checked.
    package static func tooManyPasswords(waitSeconds seconds: UInt64) -> Refusal {
        var refusal = Refusal(
            .ofProtocol, status: .tooManyRequests,
            "Too many passwords came. Try again in \(seconds) seconds")
        refusal.retryAfterSeconds = seconds
        return refusal
    }

    package init(of refusal: SigV4Refusal) {
        self.kind = .wrongSignature
        self.status = Status(UInt16(refusal.status))
        self.message = refusal.message
        self.details = refusal.details
        self.signature = refusal
    }
}

extension SigV4Refusal {
    /// Facts that help a user to find the mistake in a client.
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
        case .wrongRegion(_, let expected): [.init("Region", expected)]
        case .malformedHeader, .malformedQuery, .signedTwice, .unsignedHeader, .missingDate,
            .missingPayloadHash, .invalidPayloadHash, .malformedTarget, .notImplemented:
            []
        }
    }
}
