import Catalog
import IORuntime
import Primitives
import Synchronization

/// Who asks, for work that goes on for longer than an answer takes. Who is disabled or leaves a team loses within a second
/// what they could do before.
package final class LiveSubject: Sendable {
    private struct State: Sendable {
        var subject: Subject
        var read: Instant
    }

    private static let lifetime: Duration = .seconds(1)

    private let environment: any Environment
    private let metadata: Metadata
    private let state: Mutex<State>

    package init(_ subject: Subject, _ objects: ObjectAccess) {
        self.environment = objects.environment
        self.metadata = objects.metadata
        self.state = Mutex(State(subject: subject, read: objects.environment.now))
    }

    /// Throws `.forbidden` if the user has been disabled.
    package func latest(deadline: Instant) async throws(AccessError) -> Subject {
        let now = self.environment.now
        var (subject, read) = self.state.withLock { ($0.subject, $0.read) }
        guard now - read >= Self.lifetime else { return subject }
        let found = try await self.metadata.query(UserQuery(subject.user), deadline: deadline)
        if let user = found.found {
            guard !user.isDisabled else { throw .forbidden }
            subject.teams = user.teams
        } else if !subject.teams.isEmpty {
            // Owners of access keys need not be users. Members of teams are.
            throw .forbidden
        }
        self.state.withLock { $0 = State(subject: subject, read: now) }
        return subject
    }
}
