import Catalog
import HTTPTransport
import IORuntime
import PeerTransport
import Primitives
import Synchronization
import Wire

/// Asks for the configuration with its wrapped secrets. Only meta nodes may.
@Wire package struct ConfigSecretsRequest: LeaderCall {
    package typealias Answer = ClusterConfig
    package static let kind = MetaCallKind.configSecrets

    package let group: GroupID
}

/// Asks a meta node to test a saved section. It verifies the administrator's token itself.
@Wire package struct ConfigTestRequest: LeaderCall {
    package typealias Answer = ConfigTestAnswer
    package static let kind = MetaCallKind.testConfig
    /// How long a test may take.
    package static let timeout: Duration = .seconds(20)

    @Limit(ConfigSection.maxNameBytes) package let section: String
    /// See `ConfigSection.testInput`.
    @Limit(ConfigField.maxTextBytes) package let input: String
    /// The administrator's `BearerToken`, or `nil` if the caller is the operator.
    @Limit(256) package let token: String?
}

@Wire package enum ConfigTestAnswer: WireMessage, Equatable {
    package static let maxFindings = 32

    @Tag(1) @Limit(Self.maxFindings) case findings([ConfigFinding])
    @Tag(2) case forbidden
}

/// One result of a test: what works, or what is wrong and what to do about it.
@Wire package struct ConfigFinding: WireMessage, Equatable {
    package let isOK: Bool
    @Limit(ConfigField.maxTextBytes) package let text: String

    package static func ok(_ text: String) -> Self {
        Self(isOK: true, text: text.prefix(bytes: ConfigField.maxTextBytes))
    }

    package static func problem(_ text: String) -> Self {
        Self(isOK: false, text: text.prefix(bytes: ConfigField.maxTextBytes))
    }
}

extension ClusterConfig {
    /// Returns the rules for outbound calls in a cluster with these nodes.
    package func outboundPolicy(nodes: [NodeRecord]) -> OutboundPolicy {
        OutboundPolicy(
            allowed: self[.network].lines("allow").compactMap { SocketAddress($0) },
            authorities: self[.network]["ca"],
            nodeHosts: nodes.filter { !$0.isRemoved }.compactMap { SocketAddress($0.address)?.host }
        )
    }
}

extension ClusterClient {
    /// Returns the current configuration, without secrets. Throws as `query` does.
    package func config(deadline: Instant) async throws(ClusterError) -> ClusterConfig {
        guard let config = try await self.query(ConfigQuery(), deadline: deadline).found else {
            throw .malformed("no configuration")
        }
        return config
    }

    /// Like `config`, with the wrapped secrets. Only a meta node gets an answer.
    package func configWithSecrets(deadline: Instant) async throws(ClusterError) -> ClusterConfig {
        try await self.callOwner(of: AccountPolicy.slot, deadline: deadline) { group, _ in
            ConfigSecretsRequest(group: group)
        }
    }

    /// Runs a test on a meta node. It is never retried, because a test may send a message.
    ///
    /// - Parameter deadline: For finding the node. The test has its own timeout.
    package func test(
        _ request: ConfigTestRequest, deadline: Instant
    ) async throws(ClusterError) -> ConfigTestAnswer {
        try await self.callConfigLeader(
            request, timeout: ConfigTestRequest.timeout, deadline: deadline)
    }

    /// Sends a slow call once, to the leader of the group that has the configuration.
    func callConfigLeader<Call: LeaderCall>(
        _ request: Call, timeout: Duration, deadline: Instant
    ) async throws(ClusterError) -> Call.Answer {
        let group = try await self.owner(of: AccountPolicy.slot, deadline: deadline)
        _ = try await self.callLeader(of: group, ReadIndexRequest(group: group), deadline: deadline)
        let node = self.state.withLock { $0.routes.route(to: group) }.node
        let end = self.environment.now + timeout + self.settings.attemptTimeout
        do {
            let response = try await self.peers.call(node, request.peerRequest, deadline: end)
            return try Call.Response(decoding: response.fittedMessage).get()
        } catch { throw .unavailable("node \(node) did not finish the call: \(error)") }
    }
}
