import Catalog
import ClusterClient
import IORuntime
import ObjectAccess
import Primitives
import Synchronization

/// A subject that stays up to date during long-running work. A user who is disabled or leaves a
/// team loses access within a second.
package final class LiveSubject: Sendable {
    private struct State: Sendable {
        var subject: Subject
        var read: Instant
    }

    /// The other half of that second may pass before the next check.
    private static let lifetime = Authorization.period

    private let environment: any Environment
    private let metadata: Metadata
    private let state: Mutex<State>

    package init(_ subject: Subject, _ objects: ObjectAccess) {
        self.environment = objects.environment
        self.metadata = objects.metadata
        self.state = Mutex(State(subject: subject, read: objects.environment.now))
    }

    package convenience init(_ subject: Subject, _ drives: DriveAccess) {
        self.init(subject, drives.objects)
    }

    /// Returns the subject with its current teams.
    ///
    /// - Throws: `DriveRefusal.forbidden` if the user has been disabled, or was a team member and
    ///   has been removed.
    package func current(deadline: Instant) async throws -> Subject {
        let now = self.environment.now
        var (subject, read) = self.state.withLock { ($0.subject, $0.read) }
        guard now - read >= Self.lifetime || RarePath.subjectRefreshed.isForced else {
            return subject
        }
        // The operator acts without an account.
        if self.metadata.cluster.node == CommandProposer.operatorNode { return subject }
        let found = try await self.metadata.query(UserQuery(subject.user), deadline: deadline)
        if let user = found.found {
            guard user.isActive else { throw self.refuse() }
            subject.teams = user.teams
        } else if !subject.teams.isEmpty {
            // The owner of an access key need not be a user, but a team member must be.
            throw self.refuse()
        }
        self.state.withLock { $0 = State(subject: subject, read: now) }
        return subject
    }

    /// Ends the request, if there is one, with a reason that the drive's refusal can't carry.
    private func refuse() -> DriveRefusal {
        if case .request(let authorization) = self.metadata.authority {
            authorization.revoke(.userInactive)
        }
        return .forbidden
    }
}
