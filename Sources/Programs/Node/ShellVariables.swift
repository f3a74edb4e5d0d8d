import IORuntime
import Primitives

/// The `env` file in a cluster directory, which exports Holdfast's variables and those of common S3
/// tools as `export NAME='VALUE'` lines.
///
/// `holdfast init` writes the file. Adding or removing a node updates the three variables that list
/// addresses, and preserves the operator's other edits.
package struct ShellVariables: Equatable, Sendable {
    /// The client-facing addresses of a node.
    @Memberwise package struct Listeners: Equatable, Sendable {
        package let edge: SocketAddress
        package let https: SocketAddress
        package let admin: SocketAddress
        /// Whether the node has the edge role. If not, only its admin port is listed.
        package private(set) var isEdge: Bool = true

        package init(_ configuration: NodeConfiguration) {
            func named(_ listener: SocketAddress) -> SocketAddress {
                guard listener.isWildcard else { return listener }
                return SocketAddress(host: configuration.address.host, port: listener.port)
            }
            self.init(
                edge: named(configuration.edge), https: named(configuration.https),
                admin: named(configuration.admin), isEdge: configuration.roles.contains(.edge))
        }

        /// The HTTPS URL if only that is reachable from other machines, otherwise the HTTP URL.
        var url: String {
            self.edge.isLoopback && !self.https.isLoopback
                ? "https://\(self.https)" : "http://\(self.edge)"
        }
    }

    private struct Variable: Equatable, Sendable {
        let name: String
        let value: String

        var beginning: String { "export \(self.name)=" }
        var line: String { self.beginning + ShellVariables.quoted(self.value) }
    }

    static let fileName = "env"

    private let variables: [Variable]

    /// - Parameter listeners: The addresses of all nodes, sorted by node ID. Must not be empty.
    package init(
        of cluster: NewCluster, listeners: [Listeners], directory: String
    ) {
        let authority = directory + "/authority/ca.pem"
        let keys = [
            Variable(name: "HOLDFAST_KEY", value: cluster.accessKey),
            Variable(name: "HOLDFAST_SECRET", value: cluster.secret),
            Variable(name: "HOLDFAST_CA", value: authority),
            Variable(name: "AWS_ACCESS_KEY_ID", value: cluster.accessKey),
            Variable(name: "AWS_SECRET_ACCESS_KEY", value: cluster.secret),
            Variable(name: "AWS_DEFAULT_REGION", value: "holdfast-1"),
        ]
        let addresses = Self.addresses(of: listeners)
        // `AWS_ENDPOINT_URL` is the first edge's URL. If that is HTTPS, S3 tools need the cluster's
        // own certificate authority to verify it.
        let bundle =
            listeners.first.map { $0.url.hasPrefix("https") } ?? false
            ? [Variable(name: "AWS_CA_BUNDLE", value: authority)] : []
        self.variables = Array(addresses.prefix(2)) + keys + addresses.dropFirst(2) + bundle
    }

    /// Returns the variables that depend on the cluster's membership.
    private static func addresses(of listeners: [Listeners]) -> [Variable] {
        let edges = listeners.filter(\.isEdge).map(\.url)
        return [
            Variable(name: "HOLDFAST_EDGES", value: edges.joined(separator: ",")),
            Variable(
                name: "HOLDFAST_ADMIN",
                value: listeners.map(\.admin.description).joined(separator: ",")),
            Variable(name: "AWS_ENDPOINT_URL", value: edges.first ?? ""),
        ]
    }

    package var text: String { self.variables.map { $0.line + "\n" }.joined() }

    package static func path(in directory: String) -> String { "\(directory)/\(self.fileName)" }

    /// Returns `text` with new addresses. Only the first assignment of each variable is replaced,
    /// so the operator's overrides and deletions are preserved.
    package static func replacingAddresses(in text: String, by listeners: [Listeners]) -> String {
        var waiting = Self.addresses(of: listeners)
        return text.split(separator: "\n", omittingEmptySubsequences: false).map { line in
            guard let place = waiting.firstIndex(where: { line.hasPrefix($0.beginning) }) else {
                return String(line)
            }
            return waiting.remove(at: place).line
        }.joined(separator: "\n")
    }

    /// Updates a cluster's `env`, if it exists, to list the nodes in that directory. Blocks.
    ///
    /// - Parameter removed: The nodes to leave out.
    /// - Throws: `OperatorError` if an identity can't be read or the file can't be updated.
    package static func update(
        clusterDirectory directory: String, without removed: Set<NodeID>, _ files: any FileSystem
    ) throws {
        let path = Self.path(in: directory)
        let identities = try OperatorIdentity.configurations(in: directory, files)
        let listeners = identities.filter { !removed.contains($0.node) }.map { Listeners($0) }
        guard !listeners.isEmpty else { return }
        do {
            guard let text = try files.textIfExists(path) else { return }
            let changed = Self.replacingAddresses(in: text, by: listeners)
            if changed != text { try files.replace(path, with: Array(changed.utf8)) }
        } catch { throw OperatorError.unreadable(path: path, "\(error)") }
    }

    /// Quotes text as one word for a POSIX shell.
    package static func quoted(_ text: String) -> String {
        "'" + text.replacing("'", with: "'\\''") + "'"
    }
}
