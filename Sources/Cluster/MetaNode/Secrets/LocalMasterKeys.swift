import Catalog
import ClusterClient
import Cryptography
import Primitives
import Telemetry

/// Manages this process's master keys, and compares them with those that the cluster needs.
package struct LocalMasterKeys: Sendable {
    private let meta: MetaNode

    init(_ meta: MetaNode) { self.meta = meta }

    private var secrets: MetaSecrets { self.meta.secrets }
    private var logger: Logger { self.meta.logger }

    /// The keys that this process holds.
    package var ring: MasterKeyRing { self.secrets.masterKeys }

    /// Whether the cluster needs a key that this process lacks.
    package var isIncomplete: Bool { self.secrets.lacksKeys }

    /// Returns the state of key rotation according to the local replicas.
    package func report() async -> MasterKeyReport {
        var waiting: UInt64 = 0
        for group in self.meta.states.groups {
            waiting &+= await self.known(of: group).secretsUnderOlderKeys
        }
        return MasterKeyReport(
            held: self.secrets.masterKeys.ids, system: await self.known(of: .system),
            secretsWaiting: waiting)
    }

    /// Returns the local replica's key state, or an empty one if it cannot be read.
    func known(of group: GroupID) async -> MasterKeys {
        if group == .system, !self.meta.followsSystemGroup {
            return self.meta.cluster.masterKeys ?? MasterKeys()
        }
        return await self.meta.query(MasterKeysQuery(), of: group, .local) ?? MasterKeys()
    }

    /// Replaces the process's keys with those from the key file. A key that is not retired is kept
    /// until the process exits even if the file lacks it, since secrets may depend on it.
    package func hold(_ ring: MasterKeyRing) async {
        let retired = await self.known(of: .system).retired
        let kept = self.secrets.masterKeys.keys.filter { key in
            ring[key.id] == nil && !retired.contains(key.id)
        }
        guard let merged = MasterKeyRing(kept + ring.keys) else {
            return self.logger.error(
                "too many master keys; remove the retired ones from the file",
                ["limit": "\(MasterKeyRing.maxKeys)"])
        }
        if self.secrets.shouldReport(kept.map(\.id), of: .goneFromFile) {
            self.logger.error(
                "master keys that may still be needed are missing from the file; restore them",
                ["keys": Self.list(kept.map(\.id))])
        }
        guard merged.ids != self.secrets.masterKeys.ids else { return }
        self.secrets.replace(merged)
        self.logger.info(
            "master keys loaded", ["keys": Self.list(merged.ids)])
    }

    /// Logs an error if this node lacks keys, without which it cannot serve some secrets.
    func warnOfMissingKeys(_ system: MasterKeys) {
        let ring = self.secrets.masterKeys
        let needed = system.former + (system.wrapping.map { [$0] } ?? [])
        let missing = needed.filter { ring[$0] == nil }
        guard self.secrets.shouldReport(missing, of: .missing) else { return }
        self.logger.error(
            "master keys are missing; copy master.keys from another meta node",
            ["keys": Self.list(missing)])
    }

    private static func list(_ ids: [MasterKeyID]) -> String {
        ids.map { "\($0)" }.joined(separator: ",")
    }
}
