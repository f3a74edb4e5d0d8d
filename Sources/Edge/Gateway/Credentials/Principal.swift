import Catalog
import Primitives
import Wire

/// The authenticated sender of a request.
package struct Principal: Equatable, Sendable {
    /// The owner of the credential.
    package let owner: OwnerID
    /// The owner's teams, if the owner is a user.
    package let teams: [Membership]
    /// The name of the access key or session in the audit log.
    package let label: String
    /// The access key that signed the request, without its secret, or `nil` for other credentials.
    package private(set) var accessKey: AccessKey?
    /// The session that sent the request, or `nil` for other credentials.
    private(set) var session: TokenHash?
    /// When the presigned URL or form expires, or `nil` if the request is neither.
    package var presignedUntil: Timestamp?

    /// The limits of the access key, if it has any.
    package var scope: KeyScope? { self.accessKey?.scope }

    /// The approximate memory footprint.
    var memoryBytes: Int { 512 + 128 * self.teams.count + (self.accessKey?.encoded.count ?? 0) }

    package init(_ owner: OwnerID, teams: [Membership] = [], label: String = "") {
        self.owner = owner
        self.teams = teams
        self.label = label
    }

    /// Creates the principal of a session, which must not be scoped.
    package init(of signedIn: SessionUser) {
        self.init(
            signedIn.user.name.owner, teams: signedIn.user.teams, label: signedIn.session.label)
        self.session = signedIn.session.token
    }

    init(_ accessKey: AccessKey, teams: [Membership]) {
        self.init(accessKey.owner, teams: teams, label: accessKey.id.text)
        self.accessKey = accessKey
    }

    /// Returns the owner, and the teams in which they have at least this role.
    package func owners(as role: DriveRole) -> [OwnerID] {
        [self.owner] + self.teams.filter { $0.role >= role }.map(\.team.owner)
    }

    /// Returns the subject for permission checks in drives, or `nil` if the owner isn't a valid
    /// username.
    ///
    /// - Parameter address: The client's address, for the audit log.
    package func subject(at address: String) -> Subject? {
        guard let user = UserName(self.owner.text) else { return nil }
        let origin = RequestOrigin(address: address, label: self.label)
        return Subject(user, teams: self.teams, origin: origin)
    }
}
