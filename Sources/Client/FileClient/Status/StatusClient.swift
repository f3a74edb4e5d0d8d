import Formats
import HTTPSyntax
import HTTPTransport
import Health
import IORuntime
import Primitives

/// The reason why a node's status is unavailable.
package enum NodeStatusError: Error, Equatable, Sendable, CustomStringConvertible {
    case unreachable
    /// The node's name could not be looked up.
    case unresolved(StreamError)
    case noAnswer
    case refused(status: UInt16)
    case malformed
    /// The node is a cache node, which knows nothing about the cluster.
    case cacheNode
    case otherCluster

    package var description: String {
        switch self {
        case .unreachable: "unreachable"
        case .unresolved(let error): "\(error)"
        case .noAnswer: "not responding"
        case .refused(let status): "HTTP \(status)"
        case .malformed: "invalid status response"
        case .cacheNode: "it is a cache node; see holdfast cache status"
        case .otherCluster: "a node of another cluster listens there"
        }
    }
}

/// Queries the admin ports of nodes for their status. It must be used from a single event loop.
///
/// Requests throw a `NodeStatusError` if the node can't be reached, doesn't respond, refuses,
/// belongs to another cluster, or sends a malformed response.
package struct StatusClient: Sendable {
    private let environment: any Environment
    private let loop: any EventLoop
    private let http: HTTPClient
    private let cluster: ClusterID?

    /// The timeout per node.
    package static let timeout: Duration = .seconds(3)
    package static let maxResponseBytes = 4 << 20
    private static let viewsPerRound = 10

    /// - Parameter cluster: Makes the nodes of any other cluster refuse each request.
    package init(_ environment: any Environment, loop: any EventLoop, cluster: ClusterID? = nil) {
        self.cluster = cluster
        self.environment = environment
        self.loop = loop
        self.http = HTTPClient(environment, loop: loop)
    }

    /// Asks each node about itself, and returns the results in the order of `addresses`.
    package func reports(at addresses: [SocketAddress]) async -> [Result<
        NodeReport, NodeStatusError
    >] {
        await self.get("/status", at: addresses)
    }

    /// Asks each node about the cluster, and returns the results in the order of `addresses`.
    package func views(at addresses: [SocketAddress]) async -> [Result<
        ClusterStatus, NodeStatusError
    >] {
        await self.get("/status/cluster", at: addresses)
    }

    /// Returns the view of the node that reaches the most others, with the caches that any knows.
    ///
    /// - Throws: The first node's error if none answers. A cache node's answer doesn't count.
    package func status(at addresses: [SocketAddress]) async throws(NodeStatusError)
        -> ClusterStatus
    {
        // Each node that is asked calls all others, so ask more only if no member has answered.
        var results: [Result<ClusterStatus, NodeStatusError>] = []
        while results.count < addresses.count,
            !results.contains(where: { (try? $0.get())?.nodes.isEmpty == false })
        {
            results += await self.views(
                at: Array(addresses[results.count...].prefix(Self.viewsPerRound)))
        }
        let views = results.compactMap { try? $0.get() }
        let members = views.filter { !$0.nodes.isEmpty }
        guard var best = members.max(by: { $0.reports.count < $1.reports.count }) else {
            for result in results { _ = try result.get() }
            throw .cacheNode
        }
        best.caches = CacheTable(views).caches
        return best
    }

    private func get<Value: Decodable & Sendable>(
        _ path: String, at addresses: [SocketAddress]
    ) async -> [Result<Value, NodeStatusError>] {
        await addresses.concurrentResults { address throws(NodeStatusError) -> Value in
            let body = try await self.send(.get, path, to: address)
            guard let value = JSONValue(body)?.decode(as: Value.self) else { throw .malformed }
            return value
        }
    }

    /// Empties the memory and disk tiers of a node on this machine.
    package func purgeCache(at address: SocketAddress) async throws(NodeStatusError) {
        _ = try await self.send(.delete, "/cache", to: address)
    }

    /// Asks an edge where it sends the downloads of an IP address, and returns its explanation.
    package func route(of client: String, at address: SocketAddress)
        async throws(NodeStatusError) -> [String]
    {
        let body = try await self.send(.get, "/cache/route?\(client)", to: address)
        return body.split(separator: UInt8(ascii: "\n"))
            .map { NodeReport.printable(String(repairing: $0)) }
    }

    /// Asks edges where each kind of a client's downloads goes: to a URL, or to `cluster`.
    package func destinations(of client: String, at addresses: [SocketAddress]) async -> [Result<
        [String: String], NodeStatusError
    >] {
        await self.get("/cache/destinations?\(client)", at: addresses)
    }

    /// Returns a node's log level.
    ///
    /// - Parameter level: The name of a level to set first, which works only on this machine.
    package func logLevel(at address: SocketAddress, set level: String?)
        async throws(NodeStatusError) -> String
    {
        if let level { _ = try await self.send(.put, "/log-level?\(level)", to: address) }
        let line = try await self.send(.get, "/log-level", to: address)
        return String(repairing: line.dropLast())
    }

    private func send(
        _ method: Method, _ path: String, to address: SocketAddress
    ) async throws(NodeStatusError) -> [UInt8] {
        var request: OutgoingRequest
        do {
            request = try OutgoingRequest(method, target: path, host: address.description)
            if let cluster { try request.headers.add("X-Holdfast-Cluster", "\(cluster)") }
        } catch { throw .unreachable }
        // The node's timeout begins once its address is known.
        do {
            _ = try await self.environment.hosts(
                of: address, isNode: false, on: self.loop,
                deadline: self.loop.now + NameCache.lookupTimeout)
        } catch { throw .unresolved(error) }
        let body: [UInt8]
        let status: Status
        do throws(HTTPClientError) {
            let response = try await self.http.send(
                request, to: HTTPEndpoint(address), deadline: self.loop.now + Self.timeout)
            status = response.head.status
            body = try await response.collect(limit: Self.maxResponseBytes)
        } catch .connection(.refused), .connection(.unreachable), .connection(.unknownHost) {
            throw .unreachable
        } catch .responseRefused, .responseTooLarge {
            throw .malformed
        } catch {
            throw .noAnswer
        }
        if status == .preconditionFailed { throw .otherCluster }
        guard status.isSuccess else { throw .refused(status: status.rawValue) }
        return body
    }
}
