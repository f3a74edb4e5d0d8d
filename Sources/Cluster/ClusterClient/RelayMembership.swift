import Catalog
import IORuntime
import PeerTransport
import Primitives
import Synchronization
import Wire

/// An edge's end of one editor's membership in a file's channel.
///
/// It stays with the leader that it has joined, and repeats no call, since a second attempt could
/// double or skip a message. So any error ends the membership.
package struct RelayMembership: Sendable {
    private let cluster: ClusterClient
    private let route: GroupRoutes.Route
    private let join: RelayCall

    /// Joins a file's channel. This checks no permission.
    ///
    /// - Throws: `.overloaded` if the channel or its leader has too many members.
    package init(
        of member: RelayMember, in file: DriveItem, _ cluster: ClusterClient, deadline: Instant
    ) async throws {
        let token = cluster.environment.randomNumber()
        var call = RelayCall(
            .join(member), messages: [], token: token, file: file, group: .system)
        let answer: RelayAnswer = try await cluster.callOwner(
            of: file.drive.slot, deadline: deadline
        ) { group, _ -> RelayCall in
            call = RelayCall(.join(member), messages: [], token: token, file: file, group: group)
            return call
        }
        guard answer.id != nil else {
            let context = TenantContext.current
            context.meter?.record(.refused, of: .relay, by: context.tenant)
            throw ClusterError.overloaded(.relay)
        }
        let group = call.group
        self.cluster = cluster
        self.route = cluster.state.withLock { $0.routes.route(to: group) }
        self.join = call
    }

    /// Passes a batch of messages to the leader, when it is the current tenant's turn.
    ///
    /// - Returns: How long to wait before the next one.
    package func send(_ messages: [RelayMessage]) async throws -> Duration {
        let deadline = self.cluster.environment.now + self.cluster.settings.attemptTimeout
        let answer = try await self.cluster.admit(.lookups, to: self.join.group, deadline: deadline)
        {
            () async throws(ClusterError) -> RelayAnswer in
            try await self.call(.send, messages)
        }
        return answer.pause
    }

    /// Waits for the next batch, which is empty if nothing has happened for a while.
    package func receive() async throws(ClusterError) -> RelayAnswer {
        // A voter that forwards a call waits only as long as for any other.
        let timeout = self.cluster.settings.attemptTimeout
        let hold = self.route.forwarder == nil ? RelayCall.maxHold : timeout / 2
        return try await self.call(.receive(hold), waiting: hold)
    }

    package func leave() async {
        do { _ = try await self.call(.leave) } catch {
            // The member is gone, or will expire.
        }
    }

    private func call(
        _ action: RelayAction, _ messages: [RelayMessage] = [], waiting hold: Duration = .zero
    ) async throws(ClusterError) -> RelayAnswer {
        let call = RelayCall(
            action, messages: messages, token: self.join.token, file: self.join.file,
            group: self.join.group)
        let deadline = self.cluster.environment.now + hold + self.cluster.settings.attemptTimeout
        let answer: RelayAnswer
        do {
            let response = try await self.cluster.call(
                self.route, call.peerRequest, deadline: deadline)
            answer = try RelayCall.Response(decoding: response.fittedMessage).get()
        } catch { throw .unavailable("the relay at node \(self.route.node) has failed: \(error)") }
        guard answer.id != nil else { throw .unavailable("the relay has reset the editor") }
        return answer
    }
}
