import Formats
import Primitives
import Signing

extension Refusal {
    /// Creates the 403 error for a refused URL, with the reason as its message.
    package init(of refusal: SignedURLRefusal) {
        let reason =
            switch refusal {
            case .malformed: "The URL is malformed"
            case .unknownKey(let id): "The URL's signing key \(id) is unknown"
            case .badSignature: "The URL's signature is invalid"
            case .notYetValid: "The URL is not valid yet"
            case .expired: "The URL has expired"
            case .wrongMethod: "The URL does not allow this method"
            case .wrongPath: "The URL is for a different object"
            case .wrongNetwork: "The URL is not valid from this IP address"
            case .staleEpoch, .revoked: "The URL was revoked"
            case .unknownSigner(let id): "The key pair \(id) is unknown"
            case .invalidPolicy(let flaw): flaw.reason
            case .outsideGrant: "The URL's signing key has no access to this object"
            }
        self.init(.forbidden, reason)
        if case .expired(let seconds) = refusal {
            self.details = [
                Detail(
                    "Expires", ISOTime.textInSeconds(Timestamp(milliseconds: seconds * 1_000)))
            ]
        }
    }
}

extension CloudFrontPolicyError {
    fileprivate var reason: String {
        switch self {
        case .notAPolicy: "The policy is not a valid CloudFront policy"
        case .wrongStatementCount: "The policy must have exactly one Statement"
        case .noResource: "The policy must name its Resource"
        case .unknownCondition(let name): "The policy's \(name) is not supported"
        case .invalidCondition(let name): "The policy's \(name) is missing or invalid"
        }
    }
}
