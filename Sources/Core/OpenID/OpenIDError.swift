/// Why a provider's answer was refused. The descriptions hold nothing secret.
public enum OpenIDError: Error, Equatable, Sendable, CustomStringConvertible {
    /// The discovery document names this issuer instead.
    case wrongIssuer(String?)
    case badEndpoint(String)
    case noKeys
    case malformedToken
    case unsupportedAlgorithm
    case wrongSignature
    case wrongClaim(String)
    case wrongTime
    /// The user's sign-in at the provider is older than requested, or its time is unknown.
    case staleSignIn

    public var description: String {
        switch self {
        case .wrongIssuer(let issuer?):
            "The provider calls itself \(issuer). The issuer must be exactly that"
        case .wrongIssuer(nil): "The issuer doesn't serve an OpenID Connect discovery document"
        case .badEndpoint(let name): "The provider's \(name) is missing, or is not an HTTPS URL"
        case .noKeys: "The provider publishes no RS256 or ES256 key. Give it a signing key"
        case .malformedToken: "The provider's token is missing, malformed or encrypted"
        case .unsupportedAlgorithm: "The provider must sign its tokens with RS256 or ES256"
        case .wrongSignature: "The token isn't signed with one of the provider's keys"
        case .wrongClaim(let name): "The token's claim \(name) is missing or wrong"
        case .wrongTime: "The token has expired or isn't valid yet. Check both servers' clocks"
        case .staleSignIn:
            "The provider didn't confirm a new sign-in. It must support max_age, and send "
                + "auth_time unless an administrator sets trust_max_age"
        }
    }
}
