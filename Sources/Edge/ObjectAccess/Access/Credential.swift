import Primitives

/// Something that a request presents to get access: a session token, a signature, a link.
///
/// To add a kind, write its `verify` and pass it to `Gateway.authorize`. All else follows from
/// that: who pays for the request, the checks while it runs, and what ends its leases.
package protocol Credential: Sendable {
    /// What an API needs to know about the one who presents it.
    associatedtype Holder: Sendable

    /// Whether `verify` falls back on stale values during an outage. By default it doesn't.
    static var servesStale: Bool { get }

    /// Looks up whether the credential is valid. It runs before the request, and then twice a
    /// second for as long as the request, or a transfer under its lease, goes on.
    ///
    /// - Parameter earlier: The first result, or `nil` if this is the first call. What a request
    ///   needs only in order to begin, such as a URL that hasn't expired, isn't checked again.
    /// - Throws: A `Denial`, or a `Refusal` that has one, if the credential is invalid.
    func verify(_ lookups: Lookups, since earlier: Identity<Holder>?) async throws
        -> Identity<Holder>
}

extension Credential {
    package static var servesStale: Bool { false }
}

/// Who has sent a request, and is charged for it.
package enum Sender: Sendable {
    /// A user, or the owner of an access key.
    case user(String)
    /// Anybody to whom an owner has handed a link or a URL, which `link` tells from others.
    case visitor(of: String, link: String)
    /// A visitor with an owner's S3 signature, who appears in the log as that owner.
    case delegate(of: String, link: String)
}

/// The result of verifying a credential.
@Memberwise package struct Identity<Holder: Sendable>: Sendable {
    @Label("_") package let holder: Holder
    package let sender: Sender
    /// When the credential expires, and who may use it. Its leases inherit both.
    package let limits: Authorization.Limits
    /// See `Authorization.setRecentSignIn`. A session has it, but not a URL that one has signed.
    package var recentSignIn: (@Sendable () async throws -> Void)?
}
