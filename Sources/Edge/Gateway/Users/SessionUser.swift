import Catalog
import IORuntime
import Primitives
import Wire

/// A valid session and its user, which all requests of the session share.
///
/// It is a class because a request passes it on a dozen times, and the rows have as many strings.
package final class SessionUser: Sendable {
    package let session: UserSession
    package let user: User
    /// Whether the user has two-factor authentication turned on.
    package let hasTwoFactor: Bool
    /// Whether the `AccountPolicy` lets the session only set up two-factor authentication.
    package let needsTwoFactor: Bool
    let tenant: Tenant

    init(_ session: UserSession, of user: User, hasTwoFactor: Bool, needsTwoFactor: Bool = false) {
        (self.session, self.user) = (session, user)
        (self.hasTwoFactor, self.needsTwoFactor) = (hasTwoFactor, needsTwoFactor)
        self.tenant = .user(user.name.text)
    }

    /// The approximate memory footprint.
    var sizeBytes: Int { 512 + 2 * (self.session.encoded.count + self.user.encoded.count) }

    /// Returns whether the user is an administrator and has recently entered the password.
    package func actsAsAdministrator(at now: Timestamp) -> Bool {
        self.user.isAdministrator && self.session.isRecentlyAuthenticated(at: now)
    }

    /// Returns the subject for permission checks in drives.
    ///
    /// - Parameter address: The client's address, for the audit log.
    package func subject(at address: String) -> Subject {
        Subject(
            self.user.name, teams: self.user.teams, scope: self.session.fileScope,
            origin: RequestOrigin(address: address, label: self.session.label))
    }
}
