import Catalog
import ClusterClient
import Cryptography
import HTTPTransport
import IORuntime
import Mail
import PeerTransport
import Primitives
import Synchronization
import Telemetry

/// A section as a meta node uses it to call out. All of it is from the same moment.
package struct UnlockedConfig: Sendable {
    let values: ConfigValues
    /// The section's secret in plain text, if it is set.
    package let secret: Redacted<String>?
    let outbound: OutboundClient
}

/// Gives a meta node's duties and calls the cluster's configuration, and runs its tests.
package final class MetaConfig: Sendable {
    private static let maxRunningTests = 4

    /// This node's `--public-url`, without a trailing slash. Links in mail and redirects use only
    /// this, because whoever sends a request chooses its `Host`.
    let publicURL: String?
    let mail: (any MailTransport)?
    /// Whether the duties that call other servers stay off, as in a copy of the cluster.
    let isPaused: Bool
    private let network: OutboundNetwork
    private let runningTests = Atomic(0)

    package init(
        publicURL: String? = nil, network: OutboundNetwork = OutboundNetwork(),
        mail: (any MailTransport)? = nil, isPaused: Bool = false
    ) {
        self.isPaused = isPaused
        self.mail = mail
        self.publicURL = publicURL
        self.network = network
    }

    /// Reads a section from the group that has it, and decrypts its secret.
    ///
    /// - Throws: `ClusterError`, or `UnwrapError` if this node lacks the master key.
    package func unlock(
        _ section: ConfigSection, on meta: MetaNode, deadline: Instant
    ) async throws -> UnlockedConfig {
        let config = try await meta.cluster.configWithSecrets(deadline: deadline)
        let secret = try config[section].row.wrappedSecret.map {
            try meta.secrets.masterKeys.unwrap(
                $0, context: MetaSecrets.Context.of(.config(section.name)))
        }
        let outbound = OutboundClient(
            self.network, policy: config.outboundPolicy(nodes: meta.cluster.nodes),
            in: meta.environment, loop: meta.environment.loopRoles.background)
        return UnlockedConfig(
            values: config[section],
            secret: secret.map { Redacted(String(repairing: $0)) }, outbound: outbound
        )
    }

    func answer(_ request: PeerRequest, from caller: Caller, on meta: MetaNode) async throws
        -> PeerReply
    {
        guard request.kind == MetaCallKind.testConfig else {
            return try await request.serve { (call: ConfigSecretsRequest) in
                try await meta.read(ConfigQuery(), of: call.group) ?? ClusterConfig()
            }
        }
        return try await request.serve { try await self.test($0, from: caller, on: meta) }
    }

    private func test(
        _ request: ConfigTestRequest, from caller: Caller, on meta: MetaNode
    ) async throws -> ConfigTestAnswer {
        let deadline = meta.environment.now + ConfigTestRequest.timeout
        var user: User?
        if caller.node != CommandProposer.operatorNode {
            let proof = try await UserCommandCalls(meta).proof(by: request.token ?? "")
            guard let proof, proof.isAdministrator, case .session(let signedIn, _) = proof else {
                return .forbidden
            }
            user = signedIn.user
        }
        guard let section = ConfigSection.named(request.section),
            let function = ConfigTest.all[section.name]
        else { return .findings([.problem("This section has no test")]) }
        defer { self.runningTests.subtract(1, ordering: .relaxed) }
        guard self.runningTests.add(1, ordering: .relaxed).newValue <= Self.maxRunningTests else {
            return .findings([.problem("Too many tests are running. Try again in a moment")])
        }
        do {
            let test = ConfigTest(
                meta: meta, settings: try await self.unlock(section, on: meta, deadline: deadline),
                input: request.input, user: user, deadline: deadline)
            return .findings(Array(try await function(test).prefix(ConfigTestAnswer.maxFindings)))
        } catch { return .findings([.problem("\(error)")]) }
    }
}
