import Catalog
import IORuntime
import PeerTransport
import Primitives
import Wire

/// Asks the leader of a user's group to sign the user in. The leader checks the password itself, so
/// an edge cannot create a session without one.
@Wire package struct SignInRequest: LeaderCall {
    package typealias Answer = SignInResponse
    package static let kind = MetaCallKind.signIn

    package let group: GroupID
    package let user: UserName
    /// The key that scrypt derived from the password. Only its hash is stored.
    @Limit(32) package let passwordKey: [UInt8]
    package let token: TokenHash
    @Limit(CatalogLimits.userLabelBytes) package let label: String
    package let lifetimeSeconds: UInt32
    /// The client's address, used to throttle password guessing.
    @Limit(CatalogLimits.addressBytes) package let address: String
    /// The session's restrictions, or `nil` if it has all of the user's permissions.
    package var scope: AccessScope?
    /// A two-factor or recovery code.
    @Limit(Self.codeLimitBytes) package var code: String?
    /// See `CommandDeadline`.
    package internal(set) var deadline: Timestamp?
    package var purpose: SignInPurpose = .session
    /// Whether to refuse a user who hasn't set up two-factor authentication.
    package var requiresTwoFactor = false

    package static let codeLimitBytes = 64
}

/// The result of a sign-in attempt.
@Wire package enum SignInResponse: WireMessage, Equatable {
    @Tag(1) case signedIn
    /// The password is wrong, or the user is disabled or unknown. The cases are indistinguishable.
    @Tag(2) case wrongPassword
    /// There were too many failed attempts. Retry after `waitSeconds`.
    @Tag(3) case tooManyAttempts(waitSeconds: UInt32)
    /// The password is correct, but the two-factor code is missing, wrong or already used.
    @Tag(4) case codeNeeded
    /// The password is correct, but the user must set up two-factor authentication first.
    @Tag(5) case twoFactorRequired
    /// The password is correct, but passwords are turned off.
    @Tag(6) case passwordsOff
}
