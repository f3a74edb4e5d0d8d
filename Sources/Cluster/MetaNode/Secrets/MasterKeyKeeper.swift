import Catalog
import ClusterClient
import Cryptography
import Primitives
import Telemetry

/// The master keys of this process, compared with those that the cluster needs.
package struct MasterKeyKeeper: Sendable {
    private let meta: MetaNode

    init(_ meta: MetaNode) { self.meta = meta }

    private var secrets: MetaSecrets { self.meta.secrets }
    private var logger: Logger { self.meta.logger }

    /// The keys of this process.
    package var ring: MasterKeyRing { self.secrets.masterKeys }

    package func report() async -> MasterKeyReport {
        var waiting: [MasterKeyReport.Waiting] = []
        for group in self.meta.states.groups {
            let keys = await self.known(of: group)
            waiting.append(.init(group: group, secrets: keys.secretsUnderOlderKeys))
        }
        return MasterKeyReport(
            held: self.secrets.masterKeys.ids, system: await self.known(of: .system),
            waiting: waiting)
    }

    /// The keys as this node's replica has them. None when it cannot be read.
    func known(of group: GroupID) async -> MasterKeys {
        await self.meta.ask(MasterKeysQuery(), of: group, .local) ?? MasterKeys()
    }

    /// Replaces the keys of this process with those of the file. A key that group 0 has not retired
    /// stays until the process ends, even if it is gone from the file: without it, secrets could
    /// not be read.
    package func hold(_ ring: MasterKeyRing) async {
        let retired = await self.known(of: .system).retired
        let kept = self.secrets.masterKeys.keys.filter { key in
            ring[key.id] == nil && !retired.contains(key.id)
        }
        guard let whole = MasterKeyRing(kept + ring.keys) else {
            return self.logger.error(
                "too many master keys: drop those that are retired",
                ["limit": "\(MasterKeyRing.maxKeys)"])
        }
        if self.secrets.isNews(kept.map(\.id), of: .goneFromFile) {
            self.logger.error(
                "master keys that may still be needed have gone from the file: put them back",
                ["keys": Self.list(kept.map(\.id))])
        }
        guard whole.ids != self.secrets.masterKeys.ids else { return }
        self.secrets.replace(whole)
        self.logger.info(
            "master keys", ["held": Self.list(whole.ids)])
    }

    /// A node without a key cannot answer calls for secrets that the key wraps, so it leads badly.
    func warnOfMissingKeys(_ system: MasterKeys) {
        let ring = self.secrets.masterKeys
        let needed = system.former + (system.wrapping.map { [$0] } ?? [])
        let missing = needed.filter { ring[$0] == nil }
        guard self.secrets.isNews(missing, of: .missing) else { return }
        self.logger.error(
            "master keys are missing here: copy master.keys from another meta node",
            ["keys": Self.list(missing)])
    }

    private static func list(_ ids: [MasterKeyID]) -> String {
        ids.map { "\($0)" }.joined(separator: ",")
    }
}
