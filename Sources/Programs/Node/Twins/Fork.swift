import Catalog
import ClusterClient
import Cryptography
import IORuntime
import PeerTransport
import Primitives

/// Copies of a cluster's volumes that have become a cluster of their own, as for a trial restore.
///
/// They keep the cluster's ID, which is in every certificate and backup. But their connections
/// declare another, so they and the originals refuse each other. See `ops/design/twins.md`.
package struct Fork: Equatable, Sendable {
    let name: String
    /// The originals' names, which the copies' records still have, and must not dial.
    var originals: [SocketAddress]
}

extension NodeConfiguration {
    /// Returns the configuration of the node's last start, if it has ever run. Blocks.
    static func last(in directory: String, _ files: any FileSystem) throws -> NodeConfiguration? {
        let path = directory + "/" + NodeIdentity.File.running
        guard let text = try files.textIfExists(path) else { return nil }
        // A damaged file must not stop a plain restart, which writes it anew.
        do { return try NodeConfiguration(text: text) } catch { return nil }
    }

    /// Returns the credentials of a process that talks to this cluster, and doesn't listen.
    func credentials(as node: NodeID, _ security: any ChannelSecurity) -> PeerCredentials {
        var credentials = PeerCredentials(node: node, cluster: self.cluster, security: security)
        credentials.declaredCluster = self.fork.flatMap {
            ClusterID(bytes: Array(TokenHash(of: self.cluster.bytes + $0.name.utf8).sha256[..<16]))
        }
        return credentials
    }

    /// Removes the addresses that lead to the cluster of which this one is a fork.
    func withoutOriginals(_ addresses: [NodeID: SocketAddress]) -> [NodeID: SocketAddress] {
        addresses.filter { self.fork?.originals.contains($0.value) != true }
    }
}

extension NodeSetup {
    /// Makes a copy of a node part of the fork that the settings name, unless it is already.
    /// Blocks.
    func applyFork(to stored: inout NodeConfiguration, _ files: any FileSystem) throws {
        // A fork that has replaced the original may take over its names.
        if self.options.founding.isForkLive {
            stored.fork?.originals.removeAll(where: self.options.listedPeers.contains)
        }
        guard let name = self.options.founding.fork, name != stored.fork?.name else { return }
        guard let last = try NodeConfiguration.last(in: self.directory, files) else {
            throw NodeError.file("HOLDFAST_FORK needs a copy of a node that has run; unset it")
        }
        let known = KnownNodes()
        try known.read(from: self.directory, files)
        let names = known.names(besides: last)
        let originals = names.sorted { $0.key < $1.key }.map(\.value)
        let own = self.options.addresses.applied(to: stored, machine: self.machine).address
        let listed = self.options.listedPeers
        // Set by mistake on a live node, it would take that node out of its cluster permanently.
        if names.count > 1, listed.isEmpty || (listed + [own]).contains(where: originals.contains) {
            throw NodeError.file(
                "HOLDFAST_FORK needs new names: set HOLDFAST_HOST to this copy's, and "
                    + "HOLDFAST_PEERS to those of all copies. None may be the name of an original")
        }
        let outdated = Array(stored.peers.sorted { $0.key < $1.key }.map(\.value))
        let all = (stored.fork?.originals ?? []) + outdated + originals
        stored.fork = Fork(
            name: name,
            originals: all.reduce(into: []) { kept, name in
                if !(kept + listed + [own]).contains(name) { kept.append(name) }
            })
        stored.routes = [:]
        try IdentityFiles.remove([NodeIdentity.File.nameConflict], from: self.directory, files)
        try files.replace(self.path(NodeIdentity.File.configuration), with: Array(stored.text.utf8))
        // Operator commands then reach only the fork, and the new name needs nobody's consent.
        let running = self.options.addresses.applied(to: stored, machine: self.machine)
        try files.replace(self.path(NodeIdentity.File.running), with: Array(running.text.utf8))
    }
}

extension AddressBook {
    /// How long a guess is tried. It is longer than the pause between two dials.
    private static let guessInterval: Duration = .seconds(3)

    /// Dials a fork's nodes at the listed names in turn, until the records have their new ones.
    /// Only the right node's certificate passes, and it then advertises its name.
    func findCopies(among listed: [SocketAddress]) async {
        for turn in 0... {
            var addresses = self.known.addresses(besides: self.configuration)
            let missing = self.known.names(besides: self.configuration).keys.sorted()
                .filter { addresses[$0] == nil }
            let unclaimed = listed.filter { !addresses.values.contains($0) }
            for (index, node) in missing.enumerated() where !unclaimed.isEmpty {
                addresses[node] = unclaimed[(index + turn) % unclaimed.count]
            }
            self.peers?.setAddresses(addresses, routes: self.configuration.routes)
            if missing.isEmpty { return }
            do { try await self.loop.sleep(for: Self.guessInterval) } catch { return }
        }
    }
}
