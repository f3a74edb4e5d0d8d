internal import Primitives

/// What a group's leader has checked of the user who asks it for a command.
///
/// Commands about users belong to the operator. An administrator may ask for them too, through any edge. The edge
/// passes on the secret that it received, and the leader checks it itself, so a stolen edge can't manage the
/// accounts of users who don't use it.
package enum PersonalProof: Equatable, Sendable {
    /// The secret of a session, and how long ago its user gave the password.
    case session(SignedInUser, age: Duration)
    /// A secret with this hash. What it is good for stands in the state.
    case secret(SessionToken)

    var isOfAdministrator: Bool {
        if case .session(let signedIn, _) = self { signedIn.user.isAdministrator } else { false }
    }

    func isOfManager(of team: UserName) -> Bool {
        guard case .session(let signedIn, _) = self else { return false }
        return signedIn.user.teams.contains { $0.team == team && $0.role == .manager }
    }

    func isFresh(of name: UserName) -> Bool {
        if case .session(let signedIn, let age) = self {
            signedIn.user.name == name && age < UserSession.maxAuthenticationAge
        } else {
            false
        }
    }

    func isOf(_ owner: OwnerID) -> Bool {
        if case .session(let signedIn, _) = self {
            signedIn.user.name.owner == owner
        } else {
            false
        }
    }
}
