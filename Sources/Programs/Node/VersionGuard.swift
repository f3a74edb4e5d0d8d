import Catalog
import ClusterClient
import IORuntime
import MetaNode
import Primitives
import Telemetry

/// Keeps a release from running in a cluster whose version it doesn't support.
///
/// There are two cases:
///
/// - The cluster's version is too new, so its logs and rows may have formats that this release
///   can't read. The node must stop. The last known version is saved in the data directory, so that
///   an older release stops before it opens any store. A node that missed the upgrade stops when it
///   learns the version, and never becomes ready.
/// - The cluster's version is supported, but below `ClusterVersion.oldestServed`. The node doesn't
///   serve, but must keep running, because only a quorum of running nodes can raise the version.
///   See `ClusterClient.isWaitingForUpgrade`.
struct VersionGuard: Sendable {
    private static let period: Duration = .seconds(1)

    let startup: NodeStartup

    private var path: String { self.startup.options.dataDirectory + "/cluster-version" }

    /// Returns the file's content. The checksum keeps a flipped bit from locking the node out.
    private static func text(of version: ClusterVersion) -> String {
        "\(version) \(CRC32C.of(Array(version.description.utf8)))\n"
    }

    /// Returns the saved version, or `nil` if the file is missing or corrupt.
    ///
    /// - Throws: `NodeError.unsupportedVersion` if it is too new. One that is too old may be stale.
    func checkSavedVersion() async throws -> ClusterVersion? {
        let supported = self.startup.options.supportedVersions
        let text = try await self.startup.environment.withFiles { try $0.textIfExists(self.path) }
        guard let text, let number = UInt16(text.prefix { $0 != " " }) else { return nil }
        let version = ClusterVersion(number)
        guard text == Self.text(of: version) else { return nil }
        guard version <= supported.upperBound else {
            throw NodeError.unsupportedVersion(version, supported: supported)
        }
        return version
    }

    /// Saves each new version of the cluster, and ends the process at one that it doesn't support.
    func follow(_ cluster: ClusterClient, from saved: ClusterVersion?) async {
        let supported = self.startup.options.supportedVersions
        var saved = saved ?? .first
        while true {
            do { try await self.startup.loop.sleep(for: Self.period) } catch { return }
            guard let version = cluster.versions?.current else { continue }
            // Save even an unsupported version, so that the next start stops before it opens a
            // store. The version never falls, so a lower one is only a stale answer.
            if version > saved, await self.save(version) { saved = version }
            // The range begins at the first version, so only one that is too new fails here.
            guard supported.contains(version) else {
                let error = NodeError.unsupportedVersion(version, supported: supported)
                await self.startup.environment.terminate(status: 1, reason: "\(error)")
            }
        }
    }

    /// Logs why the node waits, if it does. A node without peers raises the version by itself.
    ///
    /// It has no older process to protect. It goes only as far as `ClusterVersion.oldestServed`, so
    /// the previous release can still read everything until the operator confirms.
    func awaitUpgrade(_ cluster: ClusterClient, _ meta: MetaNode?) async {
        var isLogged = false
        while !cluster.isStarted {
            do { try await self.startup.loop.sleep(for: Self.period) } catch { return }
            guard cluster.isWaitingForUpgrade else { continue }
            if let meta, cluster.nodes.filter(\.isPeer).map(\.id) == [cluster.node] {
                // This is refused until the node has reported its release, or if one has joined.
                _ = await meta.propose(RaiseClusterVersion(to: .oldestServed), in: .system)
            } else if !isLogged {
                isLogged = true
                self.startup.logger.error(
                    "not serving until the upgrade is confirmed",
                    ["reason": ClusterClient.upgradeAdvice])
            }
        }
    }

    private func save(_ version: ClusterVersion) async -> Bool {
        do {
            try await self.startup.environment.withFiles {
                try $0.replace(self.path, with: Array(Self.text(of: version).utf8))
            }
            return true
        } catch {
            self.startup.logger.warning(
                "cannot save the cluster version; retrying", ["reason": "\(error)"])
            return false
        }
    }
}
