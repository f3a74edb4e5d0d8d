import Catalog
import HTTPTransport
import IORuntime
import ObjectAccess

/// Who sends a request.
package struct Principal: Equatable, Sendable {
    /// The owner to whom the key belongs that signed the request.
    package let owner: OwnerID
    /// Those of the owner, if that is a user.
    package let teams: [Membership]
    /// What the audit log calls the key or the session.
    package let label: String
    /// The access key that signed the request, without its secret, or `nil` for other credentials.
    package private(set) var accessKey: AccessKey?

    package init(_ owner: OwnerID, teams: [Membership] = [], label: String = "") {
        self.owner = owner
        self.teams = teams
        self.label = label
    }

    init(_ accessKey: AccessKey, teams: [Membership]) {
        self.init(accessKey.owner, teams: teams, label: accessKey.id.text)
        self.accessKey = accessKey
    }

    /// The owner, as drives check their rights. Nil for a name that no user can have.
    ///
    /// - Parameter address: the client's, for the audit log.
    package func subject(at address: String) -> Subject? {
        guard let user = UserName(self.owner.text) else { return nil }
        var subject = Subject(user)
        subject.teams = self.teams
        subject.origin = RequestOrigin(address: address, label: self.label)
        return subject
    }
}

extension ObjectAccess {
    /// The access for the principal who sent a request.
    package convenience init(
        _ access: ObjectAccess, for principal: Principal, _ exchange: APIExchange
    ) {
        self.init(
            access, lease: exchange.lease,
            for: principal.subject(at: exchange.request.remoteAddress.host))
    }
}
