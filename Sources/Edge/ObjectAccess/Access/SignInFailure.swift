/// Why a sign-in failed, for the logs. The audit log stores the raw values.
package enum SignInFailure: String, Sendable {
    /// There is no such user, or they have no password yet.
    case unknownUser = "unknown user"
    case wrongPassword = "wrong password"
    /// The account is disabled, whatever the password was.
    case disabled = "account disabled"
    case codeMissing = "missing two-factor code"
    case wrongCode = "wrong two-factor code"
    case passwordsOff = "passwords are turned off"
    case passwordNotEnough = "a password alone is no longer enough for this user"
    case throttled = "too many attempts"
    case singleSignOn = "single sign-on refused"
    case invalidAppPassword = "invalid app password"
    case invalidSignature = "invalid S3 key or signature"
}
