import Catalog
import IORuntime
import Placement
import Primitives

/// What `holdfast server` does before and after it starts the node: it finds the identity, and
/// obtains one at the first start, by creating a cluster or joining one.
///
/// `node.conf` is the commit point. Until it is written, the file `incomplete` marks whatever is in
/// the identity directory as the remains of an attempt that nothing depends on yet. A lock on that
/// file keeps two processes from setting up the same directory.
package struct NodeSetup: Sendable {
    let options: NodeOptions
    /// The machine's host name.
    let machine: String
    let environment: any Environment

    private static let markerFile = "incomplete"
    /// Files of which a node has at least one once it has stored anything.
    private static let dataFiles = [
        "node", "meta/node", "meta/raft", "disks", "chunks/segments",
    ]
    private static let identityFiles = [
        NodeIdentity.File.nodeKey, NodeIdentity.File.masterKeys, NodeIdentity.File.begun,
        "authority", "node-1",
    ]

    /// - Parameter options: Its identity directory must be an absolute path.
    package init(_ options: NodeOptions, machine: String, in environment: any Environment) {
        self.options = options
        self.machine = machine
        self.environment = environment
    }

    var directory: String { self.options.identityDirectory }

    /// Returns the node's identity, with the address settings applied.
    ///
    /// - Parameter token: A join token. It is ignored if the node has an identity.
    /// - Throws: `NodeError` if there is data without an identity, or only part of an identity.
    package func identity(joining token: String?) async throws -> NodeIdentity {
        if let marker = try await self.environment.withFiles({ try self.begin($0) }) {
            defer { marker.close() }
            if let token { try await self.join(token) } else { try await self.createCluster() }
        }
        var identity = try await self.environment.withFiles { files in
            try DataDirectory.checkFormat(of: self.options.dataDirectory, files)
            try self.removeMarker(files)
            return try NodeIdentity.read(self.directory, files)
        }
        identity.configuration = self.options.addresses.applied(
            to: identity.configuration, machine: self.machine)
        return identity
    }

    /// Records the addresses of a node that has started, for operator commands.
    ///
    /// - Returns: The first user's password, if this node generated it and hasn't run yet.
    package func started(with configuration: NodeConfiguration) async throws -> String? {
        try await self.environment.withFiles { files in
            let running = self.path(NodeIdentity.File.running)
            let password = self.path(NewCluster.passwordFile)
            let (before, text) = (try files.textIfExists(running), configuration.text)
            if text != before { try files.replace(running, with: Array(text.utf8)) }
            guard before == nil, try files.exists(password) else { return nil }
            return String(repairing: try files.contents(of: password).dropLast())
        }
    }

    /// Returns the locked marker, or `nil` if the identity exists.
    private func begin(_ files: any FileSystem) throws -> (any File)? {
        func first(_ paths: [String]) throws -> String? {
            try paths.first { try files.exists($0) }
        }
        let configuration = self.path(NodeIdentity.File.configuration)
        let marker = self.path(Self.markerFile)
        guard try !files.exists(configuration) else { return nil }
        let data = self.options.dataDirectory
        guard try first(Self.dataFiles.map { data + "/" + $0 }) == nil else {
            throw NodeError.file(
                "\(data) has a node's data, but \(configuration) is missing. Pass the node's "
                    + "identity directory with --identity, or restore it from your copy")
        }
        if try !files.exists(marker), let found = try first(Self.identityFiles.map(self.path)) {
            throw NodeError.file(
                "\(found) exists, but \(configuration) is missing. Restore that file, or pass "
                    + "another directory with --identity")
        }
        try files.makeDirectoryDurably(self.directory)
        let file = try files.open(marker, .openOrCreate)
        let isLocked = try file.tryLock()
        try files.syncDirectory(self.directory)
        guard isLocked, try !files.exists(configuration) else {
            file.close()
            throw NodeError.file("\(self.directory) is in use by another process")
        }
        return file
    }

    private func removeMarker(_ files: any FileSystem) throws {
        guard try files.exists(self.path(Self.markerFile)) else { return }
        try files.remove(self.path(Self.markerFile))
        try files.syncDirectory(self.directory)
    }

    private func createCluster() async throws {
        let initial = try await InitialValues(self.options.initial, in: self.environment)
        let node = NodeID(1)
        guard let placeholder = ClusterID(bytes: [UInt8](repeating: 0, count: 16)) else {
            brokenInvariant("a cluster's ID has 16 bytes")
        }
        // The stored addresses are the defaults, so that a setting ends when it is removed.
        var stored = NodeConfiguration(
            cluster: placeholder, node: node,
            zone: self.options.addresses.zone ?? NodeDescriptor.ownZone(of: node), roles: .all,
            peers: [:], voters: [node], groups: NewCluster.groups())
        let current = self.options.addresses.applied(to: stored, machine: self.machine)
        var plan = NewCluster.NodePlan(
            node: node, zone: current.zone, peer: current.peer, edge: current.edge,
            https: current.https, admin: current.admin)
        plan.address = current.address
        let cluster: NewCluster
        do throws(NewCluster.Failure) {
            cluster = try NewCluster(
                nodes: [plan], now: self.environment.wallClock, password: initial.record,
                accessKey: initial.accessKey, buckets: initial.buckets,
                randomness: self.environment.randomBytes)
        } catch { throw NodeError.stopped("cannot create the cluster: \(error)") }
        stored.cluster = cluster.cluster
        var identity = cluster.identities[0]
        identity.configuration = stored
        try await self.environment.withFiles { [identity] files in
            try cluster.writeOperatorFiles(
                password: initial.generatedPassword, into: self.directory, files)
            try identity.write(into: self.directory, files)
        }
    }

    /// Obtains an identity from the cluster that issued `token`, and writes it, `node.conf` last.
    private func join(_ text: String) async throws {
        guard let token = JoinToken(text: text) else {
            throw NodeError.cannotJoin(
                "invalid join token; copy all of it from `holdfast node add`")
        }
        guard self.options.addresses.zone == nil else {
            throw NodeError.cannotJoin(
                "the token sets the zone; pass --zone to `holdfast node add` instead")
        }
        let bare = NodeConfiguration(
            cluster: token.cluster, node: token.node, zone: "", roles: .all, peers: [:], voters: [],
            groups: [])
        let own = self.options.addresses.applied(to: bare, machine: self.machine)
        try await JoiningNode(token, identityDirectory: self.directory, in: self.environment)
            .join(address: own.address, serverNames: own.serverNames, bootID: own.bootID)
    }

    func path(_ name: String) -> String { self.directory + "/" + name }

}
