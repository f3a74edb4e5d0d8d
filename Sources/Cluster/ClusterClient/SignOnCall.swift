import Catalog
import IORuntime
import PeerTransport
import Primitives
import Wire

/// A sign-in at the identity provider that a browser has begun.
///
/// Only the browser keeps it, in a cookie. The flow's `state`, `nonce` and PKCE verifier are hashes
/// of all of it, so the provider's code and ID token are worthless with any other or altered flow.
/// But anybody can write a flow of their own. So it proves an account by a token, and never by that
/// token's hash, which edges know, and which is in signed URLs.
@Wire package struct SignOnFlow: WireMessage, Equatable {
    package static let lifetimeSeconds: Int64 = 900
    package static let maxURLBytes = 1_024

    @Wire package enum Purpose: WireMessage, Equatable {
        /// A session for the browser.
        @Tag(1) case browser
        /// A recent sign-in for the session with this token. A user without an identity links it.
        @Tag(2) @Limit(BearerToken.textBytes) case session(token: String)
        /// Like `browser`, after linking the identity to an invited user.
        @Tag(3) @Limit(BearerToken.textBytes) case invitation(token: String, of: UserName)
        /// A session for files only, which a mobile app gets in a redirect.
        @Tag(4) case app
        /// A session for files only, which an app claims by polling. See `LoginApproval`.
        @Tag(5) case pendingApp(login: TokenHash)
    }

    @Limit(32...32) package let random: [UInt8]
    package let started: Timestamp
    package let purpose: Purpose
    @Limit(Self.maxURLBytes) package let redirectURI: String
    /// The name of the new session.
    @Limit(CatalogLimits.userLabelBytes) package let label: String
    /// The fragment of the web app's URL to return to, if any.
    @Limit(Self.maxURLBytes) package let route: String?
}

/// Asks the leader that has the identities to talk to the provider. An edge only passes on what
/// browsers and the provider send: it has no client secret, and is never believed about a user.
@Wire package enum SignOnRequest: LeaderCall {
    package typealias Answer = SignOnAnswer
    package static let kind = MetaCallKind.signOn
    package static let timeout: Duration = .seconds(20)
    package static let maxTokenBytes = 16 << 10

    @Tag(1) case begin(SignOnFlow)
    @Tag(2) @Limit(Self.maxTokenBytes, CatalogLimits.addressBytes)
    case finish(SignOnFlow, code: String, address: String, lifetimeSeconds: UInt32)
    /// A back-channel logout.
    @Tag(3) @Limit(Self.maxTokenBytes) case logOut(token: String)
}

@Wire package enum SignOnAnswer: WireMessage, Equatable {
    package static let maxReasonBytes = 2_048

    /// Where to send the browser, and the `state` with which it comes back.
    @Tag(1) @Limit(16 << 10, 64) case begun(url: String, state: String)
    /// The token is that of a new session, and is empty for other purposes.
    @Tag(2) @Limit(BearerToken.textBytes) case signedIn(UserName, token: String)
    @Tag(3) case loggedOut
    /// The reason may be shown to the user.
    @Tag(4) @Limit(Self.maxReasonBytes) case refused(reason: String)
    /// The provider or the cluster has a problem.
    @Tag(5) @Limit(Self.maxReasonBytes) case failed(reason: String)
}
