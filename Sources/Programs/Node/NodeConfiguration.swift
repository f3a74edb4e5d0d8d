import Catalog
import IORuntime
import Placement
import Primitives

/// The content of `node.conf`, which describes a node's place in its cluster.
///
/// Each line is `name = value`, and each name appears exactly once, except that the last three
/// are optional. Lines that start with `#` are comments.
///
///     cluster = 6c1f…            32 hexadecimal digits
///     node = 1
///     zone = a
///     roles = meta,store,edge
///     peer = 0.0.0.0:9201        listens for other nodes
///     edge = 127.0.0.1:9001      listens for plain HTTP
///     https = 0.0.0.0:9401
///     admin = 127.0.0.1:9101     metrics, health, status
///     peers = 1@files1:9201,…    where to dial nodes until their current addresses are known
///     voters = 1,2,3,4,5         the voters when the identity was created
///     groups = 0,1,2
///     routes = 2@127.0.0.1:7000  where to dial nodes whatever their addresses, such as a tunnel
///     fork = trial               see `Fork`
///     originals = files1:9201,…
///
/// A cache node lists only the edges and itself as peers, and no voters.
///
/// The file never changes. `AddressSettings` override it at each start, and the node writes the
/// result to `running.conf`, from which operator commands learn how to reach it.
@Memberwise package struct NodeConfiguration: Equatable, Sendable {
    package var cluster: ClusterID
    package var node: NodeID
    package var zone: String
    package var roles: NodeRoles
    package var peer: SocketAddress = AddressSettings.defaultPeer
    package var edge: SocketAddress = AddressSettings.defaultHTTP
    package var https: SocketAddress = AddressSettings.defaultHTTPS
    package var admin: SocketAddress = AddressSettings.defaultAdmin
    package var peers: [NodeID: SocketAddress]
    package var voters: [NodeID]
    package var groups: [GroupID]
    package var routes: [NodeID: SocketAddress] = [:]
    package var fork: Fork?
    /// The ID of the running kernel. It is not stored.
    package var bootID: String?
    /// The public addresses of the machine's network interfaces. They are not stored.
    package var publicHosts: [String] = []

    /// The address at which the other nodes dial this one.
    package var address: SocketAddress { self.peers[self.node] ?? self.peer.local }

    /// The names for which an HTTPS certificate from the cluster's own authority must be valid.
    package var serverNames: [String] {
        var names = [self.address.host]
        for name in [self.https.local.host, "localhost", "127.0.0.1"] where !names.contains(name) {
            names.append(name)
        }
        return names
    }

    /// Why a configuration file is invalid.
    package enum Failure: Error, Equatable, Sendable, CustomStringConvertible {
        case malformedLine(number: Int)
        case unknownName(String)
        case repeatedName(String)
        case missing(String)
        case invalid(name: String, value: String)
        /// The named setting is inconsistent with the others.
        case contradictory(name: String)

        package var description: String {
            switch self {
            case .malformedLine(let number): "line \(number): expected name = value"
            case .unknownName(let name): "unknown setting '\(name)'"
            case .repeatedName(let name): "'\(name)' is set more than once"
            case .missing(let name): "missing setting '\(name)'"
            case .invalid(let name, let value): "invalid value '\(value)' for '\(name)'"
            case .contradictory(let name): "'\(name)' is inconsistent with the other settings"
            }
        }
    }

    private static let names = [
        "cluster", "node", "zone", "roles", "peer", "edge", "https", "admin", "peers", "voters",
        "groups", "routes", "fork", "originals",
    ]

    /// Parses `node.conf`.
    ///
    /// - Throws: `Failure` if a setting is missing, repeated, unknown, invalid or inconsistent.
    package init(text: String) throws(Failure) {
        var values: [String: String] = [:]
        // Swift treats CRLF as one character that isn't equal to "\n".
        let lines = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        for (number, line) in lines.enumerated() {
            let trimmed = line.trimmed
            if trimmed.isEmpty || trimmed.hasPrefix("#") { continue }
            guard let equals = trimmed.firstIndex(of: "=") else {
                throw .malformedLine(number: number + 1)
            }
            let name = trimmed[..<equals].trimmed
            guard Self.names.contains(name) else { throw .unknownName(name) }
            guard values[name] == nil else { throw .repeatedName(name) }
            values[name] = trimmed[trimmed.index(after: equals)...].trimmed
        }
        func read<Value>(_ name: String, _ parse: (String) -> Value?) throws(Failure) -> Value {
            guard let text = values[name] else { throw .missing(name) }
            guard let value = parse(text) else { throw .invalid(name: name, value: text) }
            return value
        }
        self.cluster = try read("cluster") { ClusterID($0) }
        self.node = try read("node", Self.node)
        self.zone = try read("zone") { $0.isEmpty ? nil : $0 }
        self.roles = try read("roles", Self.roles)
        self.peer = try read("peer") { SocketAddress($0) }
        self.edge = try read("edge") { SocketAddress($0) }
        self.https = try read("https") { SocketAddress($0) }
        self.admin = try read("admin") { SocketAddress($0) }
        self.peers = try read("peers", Self.peers)
        let isCache = self.roles == .cache
        self.voters = try read("voters") { isCache && $0.isEmpty ? [] : Self.list($0, Self.node) }
        self.groups = try read("groups") { Self.list($0) { UInt32($0).map { GroupID($0) } } }
        if values["routes"] != nil { self.routes = try read("routes", Self.peers) }
        if let name = values["fork"] {
            let originals = try read("originals") {
                $0.isEmpty ? [] : Self.list($0) { SocketAddress($0) }
            }
            self.fork = Fork(name: name, originals: originals)
        }
        try self.check()
    }

    /// Rejects inconsistencies that would otherwise make a role fail later.
    private func check() throws(Failure) {
        guard Set(self.voters).count == self.voters.count,
            self.voters.allSatisfy({ $0 == self.node || self.peers[$0] != nil })
        else { throw .contradictory(name: "voters") }
        // The reverse is allowed: a meta node that joined later isn't an initial voter.
        guard self.roles.contains(.meta) || !self.voters.contains(self.node) else {
            throw .contradictory(name: "roles")
        }
        guard Set(self.groups).count == self.groups.count, self.groups.contains(.system) else {
            throw .contradictory(name: "groups")
        }
    }

    package var text: String {
        func list(_ addresses: [NodeID: SocketAddress]) -> String {
            addresses.sorted { $0.key < $1.key }.map { "\($0)@\($1)" }.joined(separator: ",")
        }
        let fork = self.fork.map {
            let originals = $0.originals.map(\.description).joined(separator: ",")
            return "fork = \($0.name)\noriginals = \(originals)\n"
        }
        return """
            cluster = \(self.cluster)
            node = \(self.node)
            zone = \(self.zone)
            roles = \(self.roles.names.joined(separator: ","))
            peer = \(self.peer)
            edge = \(self.edge)
            https = \(self.https)
            admin = \(self.admin)
            peers = \(list(self.peers))
            voters = \(self.voters.map(\.description).joined(separator: ","))
            groups = \(self.groups.map(\.description).joined(separator: ","))

            """ + (self.routes.isEmpty ? "" : "routes = \(list(self.routes))\n")
                + (fork ?? "")
    }

    private static func node(_ text: String) -> NodeID? {
        UInt32(text).flatMap { $0 > 0 ? NodeID($0) : nil }
    }

    private static func roles(_ text: String) -> NodeRoles? {
        self.list(text) { $0 }.flatMap { NodeRoles(names: $0) }
    }

    private static func peers(_ text: String) -> [NodeID: SocketAddress]? {
        if text.isEmpty { return [:] }
        let pairs = self.list(text) { item -> (NodeID, SocketAddress)? in
            guard let at = item.firstIndex(of: "@"), let node = self.node(String(item[..<at])),
                let address = SocketAddress(String(item[item.index(after: at)...]))
            else { return nil }
            return (node, address)
        }
        guard let pairs, Set(pairs.map(\.0)).count == pairs.count else { return nil }
        return Dictionary(uniqueKeysWithValues: pairs)
    }

    private static func list<Item>(_ text: String, _ parse: (String) -> Item?) -> [Item]? {
        var items: [Item] = []
        for part in text.split(separator: ",", omittingEmptySubsequences: false) {
            guard let item = parse(part.trimmed) else { return nil }
            items.append(item)
        }
        return items.isEmpty ? nil : items
    }
}
