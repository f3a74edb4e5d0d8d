import ACME
import Catalog
import ClusterClient
import Cryptography
import IORuntime
import MetaNode
import PeerTransport
import Primitives
import Wire

/// Keeps the ACME record in group 0, with its keys wrapped. It works only on that group's leader.
struct ReplicatedACMEStore: ACMEStore {
    private let meta: MetaNode

    init(_ meta: MetaNode) { self.meta = meta }

    func load() async throws -> ACMERecord {
        var state = try await self.meta.read(ACMEStateQuery(), of: .system) ?? ACMEState()
        guard !state.wrappedKeys.isEmpty else { return ACMERecord(state: state) }
        let keys = try self.meta.secrets.masterKeys.unwrap(
            state.wrappedKeys, context: MetaSecrets.Context.of(.acme))
        state.wrappedKeys = []
        return ACMERecord(state: state, keys: try ACMEKeys(decoding: keys))
    }

    func save(_ record: ACMERecord) async throws {
        var state = record.state
        state.wrappedKeys = try await self.meta.secrets.generate(
            .existing(.acme, secret: record.keys.encoded),
            under: self.meta.read(MasterKeysQuery(), of: .system)?.wrapping,
            randomness: self.meta.environment.randomBytes
        ).wrapped
        let outcome = await self.meta.propose(SetACMEState(state), in: .system, isUrgent: true)
        guard outcome == .acmeStateSet else { throw CallFailure("the ACME state wasn't saved") }
    }

    /// Gives an edge the certificate's key, and no other.
    func answer(_ request: PeerRequest, from caller: Caller) async throws -> PeerReply {
        try await request.serve { (_: ACMECertificateRequest) in
            let record = try await self.load()
            // Read last: if the node is removed after this, the key that it gets is replaced.
            let nodes = try await self.meta.read(NodesQuery(), of: .system) ?? []
            guard nodes.contains(where: { $0.id == caller.node && !$0.isRemoved }) else {
                throw CallFailure(.forbidden(to: caller))
            }
            return ACMECertificateAnswer(
                state: record.state, keyPEM: record.state.isEnabled ? record.keys.certificate : nil)
        }
    }
}
