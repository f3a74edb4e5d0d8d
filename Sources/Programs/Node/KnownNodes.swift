import Catalog
import IORuntime
import Primitives
import Synchronization
import Telemetry

/// The last known addresses and roles of the other nodes, and the removed nodes, whose certificates
/// are rejected in the TLS handshake.
///
/// They are stored in the identity directory, one per line (`6 10.0.0.6:9206 meta`, `5 removed`),
/// and loaded before the node opens any connection. `node.conf` isn't enough, because it only lists
/// the nodes that existed when it was written. After a cluster-wide power failure, nodes added
/// later couldn't find each other to form a quorum, and a removed node could connect until group 0
/// responds.
///
/// The last line is a checksum, because a removal is permanent: one flipped bit could otherwise ban
/// a live node. A file that was edited by hand has no such line.
package final class KnownNodes: Sendable {
    private struct State {
        var addresses: [NodeID: SocketAddress] = [:]
        var roles: [NodeID: NodeRoles] = [:]
        var removed: Set<NodeID> = []
        /// The names from which this node has seen others move, oldest first.
        var formerNames: [(node: NodeID, name: SocketAddress)] = []
        var refusals: Counter?
    }

    private let state = Mutex(State())
    /// Serializes writes of the file, so that an older state never overwrites a newer one. Only
    /// taken on threads that may block.
    private let writing = Mutex<Void>(())

    private static let maxFormerNames = 256
    private static let removedWord = "removed"
    private static let checksumPrefix = "checksum "

    package init() {}

    /// The removed nodes, sorted.
    package var removed: [NodeID] { self.state.withLock { $0.removed.sorted() } }

    /// The addresses of the other nodes, except removed ones.
    package var addresses: [NodeID: SocketAddress] { self.state.withLock { $0.addresses } }

    /// Replaces the addresses and roles, and adds removed nodes. A removal is never undone.
    ///
    /// - Returns: Whether anything changed.
    @discardableResult
    package func update(
        addresses: [NodeID: SocketAddress], roles: [NodeID: NodeRoles] = [:], removed: [NodeID]
    ) -> Bool {
        self.state.withLock { state in
            let all = state.removed.union(removed)
            let called = addresses.filter { !all.contains($0.key) }
            guard all != state.removed || called != state.addresses || roles != state.roles else {
                return false
            }
            for (node, old) in state.addresses.sorted(by: { $0.key < $1.key })
            where called[node].map({ $0 != old }) == true {
                state.formerNames =
                    state.formerNames.suffix(Self.maxFormerNames - 1) + [(node, old)]
            }
            state.formerNames.removeAll { called[$0.node] == $0.name }
            state.removed = all
            state.addresses = called
            state.roles = roles
            return true
        }
    }

    /// Returns the recorded name of each node, including those that only `node.conf` lists so far.
    func names(besides configuration: NodeConfiguration) -> [NodeID: SocketAddress] {
        self.state.withLock { state in
            configuration.peers.merging(state.addresses) { $1 }
                .filter { !state.removed.contains($0.key) }
        }
    }

    /// Returns where to dial each node.
    func addresses(besides configuration: NodeConfiguration) -> [NodeID: SocketAddress] {
        let removed = self.removed
        return configuration.withoutOriginals(self.names(besides: configuration))
            .merging(configuration.routes.filter { !removed.contains($0.key) }) { $1 }
    }

    /// Returns the nodes to contact at startup, before the voters are known: the initial voters,
    /// and all nodes that may have the meta role. Non-leaders redirect the request.
    func contacts(besides configuration: NodeConfiguration) -> [NodeID] {
        let state = self.state.withLock { $0 }
        let heard = state.addresses.keys.filter { state.roles[$0]?.contains(.meta) != false }
        var contacts = Set(heard).union(configuration.voters).subtracting(state.removed)
        if configuration.roles.contains(.meta) { contacts.insert(configuration.node) }
        return contacts.isEmpty ? configuration.voters : contacts.sorted()
    }

    /// Returns a node's recorded roles. Until those are known, the voters in `node.conf` count as
    /// meta nodes, and any other node has no role.
    package func roles(of node: NodeID, besides configuration: NodeConfiguration) -> NodeRoles {
        guard node != configuration.node else { return configuration.roles }
        return self.state.withLock { $0.roles[node] }
            ?? (configuration.voters.contains(node) ? .meta : [])
    }

    /// Returns whether a node has moved away from a name. A process under it is the old machine,
    /// which could otherwise form a second majority with others of its kind.
    func hasMoved(_ node: NodeID, from name: SocketAddress) -> Bool {
        self.state.withLock { $0.formerNames.contains { $0 == (node, name) } }
    }

    /// Lets a node move back.
    func forgetFormerNames(of node: NodeID) {
        self.state.withLock { $0.formerNames.removeAll { $0.node == node } }
    }

    /// Sets the counter for rejected certificates.
    func count(by counter: Counter) { self.state.withLock { $0.refusals = counter } }

    /// Whether a node's certificate must be rejected. Called in every handshake.
    package func refuses(_ node: NodeID) -> Bool {
        self.state.withLock { state in
            guard state.removed.contains(node) else { return false }
            state.refusals?.add()
            return true
        }
    }

    // MARK: Persistence

    private static func path(_ identityDirectory: String) -> String {
        identityDirectory + "/" + NodeIdentity.File.nodes
    }

    private static func checksumLine(of text: String) -> String {
        Self.checksumPrefix + String(CRC32C.of(Array(text.utf8)))
    }

    /// Loads what an earlier process saved. Blocks.
    ///
    /// - Throws: `NodeError.file` if the file is corrupt or malformed.
    package func read(from identityDirectory: String, _ files: any FileSystem) throws {
        let path = Self.path(identityDirectory)
        guard let text = try files.textIfExists(path) else { return }
        var addresses: [NodeID: SocketAddress] = [:]
        var roles: [NodeID: NodeRoles] = [:]
        var removed: [NodeID] = []
        let remedy = "Delete the file to fall back on the peers in node.conf"
        var lines = text.split(separator: "\n")
        if let last = lines.last, last.hasPrefix(Self.checksumPrefix) {
            lines.removeLast()
            guard last == Self.checksumLine(of: lines.map { $0 + "\n" }.joined()) else {
                throw NodeError.file("\(path) doesn't match its checksum. \(remedy)")
            }
        }
        for line in lines {
            let words = line.split(separator: " ", omittingEmptySubsequences: false)
            let listed =
                words.count == 3 ? NodeRoles(names: words[2].splitBytes(separator: ",")) : nil
            if words.count == 2 || listed != nil, let node = UInt32(words[0]) {
                if words[1] == Self.removedWord {
                    removed.append(NodeID(node))
                    continue
                } else if let address = SocketAddress(String(words[1])) {
                    addresses[NodeID(node)] = address
                    roles[NodeID(node)] = listed
                    continue
                }
            }
            throw NodeError.file(
                "\(path) is malformed: each line must be a node ID followed by an address or "
                    + "\"\(Self.removedWord)\". \(remedy)")
        }
        self.update(addresses: addresses, roles: roles, removed: removed)
        let former = try files.textIfExists(identityDirectory + "/" + NodeIdentity.File.formerNames)
        for line in (former ?? "").split(separator: "\n") {
            let words = line.split(separator: " ")
            guard words.count == 2, let node = UInt32(words[0]).map({ NodeID($0) }),
                let name = SocketAddress(String(words[1])), name != addresses[node]
            else { continue }
            self.state.withLock { $0.formerNames.append((node, name)) }
        }
    }

    /// Saves the current state durably. Blocks.
    ///
    /// - Throws: `FileError` if a file operation fails.
    package func write(
        into identityDirectory: String, _ files: any FileSystem
    ) throws(FileError) {
        try self.writing.withLock { _ throws(FileError) in
            let state = self.state.withLock { $0 }
            let formerPath = identityDirectory + "/" + NodeIdentity.File.formerNames
            if try files.exists(formerPath) || !state.formerNames.isEmpty {
                let lines = state.formerNames.map { "\($0.node.rawValue) \($0.name)\n" }
                try files.replace(formerPath, with: Array(lines.joined().utf8))
            }
            let text =
                state.addresses.sorted { $0.key < $1.key }.map { node, address in
                    let roles = state.roles[node].map { " " + $0.names.joined(separator: ",") }
                    return "\(node.rawValue) \(address)\(roles ?? "")\n"
                }.joined()
                + state.removed.sorted().map { "\($0.rawValue) \(Self.removedWord)\n" }.joined()
            let contents = text + Self.checksumLine(of: text) + "\n"
            try files.replace(Self.path(identityDirectory), with: Array(contents.utf8))
        }
    }
}
