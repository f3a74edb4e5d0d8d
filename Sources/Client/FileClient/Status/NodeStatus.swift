import Formats
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives

/// The status that a node returns on its admin port (`GET /status`).
package struct NodeStatus: Codable, Equatable, Sendable {
    /// The status of the node's replica of one group.
    package struct Group: Codable, Equatable, Sendable {
        package let group: UInt32
        /// One of `leader`, `follower`, `candidate` and `learner`.
        package let role: String
        package let term: UInt64
        /// The group's leader, or `nil` or 0 if this node knows none.
        package let leader: UInt32?
        package let applied: UInt64
        package let commit: UInt64
        /// Present only if the log has lost entries.
        package let recovering: Recovering?
    }

    /// The current and previous end of a log that has lost entries, each as `term/index`.
    package struct Recovering: Codable, Equatable, Sendable {
        package let current: String
        package let previous: String
    }

    /// The state of the node's link to a peer.
    package struct Link: Codable, Equatable, Sendable {
        package enum State: String, Codable, Sendable {
            case up, lossy, down
        }

        package let node: UInt32
        package let state: State
    }

    /// The usage of the node's chunk store.
    package struct Store: Codable, Equatable, Sendable {
        package let chunks: UInt64
        package let sealedBytes: UInt64
        package let segments: UInt64
        package let freeBytes: UInt64
    }

    /// The IDs of the master keys that a meta node knows.
    package struct MasterKeys: Codable, Equatable, Sendable {
        /// A group whose secrets are waiting for a master key rotation.
        package struct Waiting: Codable, Equatable, Sendable {
            package let group: UInt32
            package let secrets: UInt64
        }

        /// The keys in the node's memory, oldest first.
        package let held: [String]
        /// The key that wraps new secrets, or `nil` before the cluster is initialized.
        package let active: String?
        /// The keys that were replaced, but may still be needed.
        package let former: [String]
        /// The keys that are no longer needed.
        package let retired: [String]
        /// The number of secrets per group that are still wrapped by older keys.
        package let waiting: [Waiting]
    }

    package struct Disk: Codable, Equatable, Sendable {
        /// One of `ample`, `low` (writes are refused) and `exhausted` (nothing more is logged).
        package let space: String
        package let freeBytes: UInt64
        /// The free space at which the node accepts writes again.
        package let recoveryBytes: UInt64
    }

    /// A group's pending copies, as reported by its leader.
    package struct Repairs: Codable, Equatable, Sendable {
        package let group: UInt32
        /// Whether the leader is still counting.
        package let isCounting: Bool
        package let copiesPending: UInt64
        package let bytesPending: UInt64
        package let chunksWithOneCopy: UInt64
        package let chunksWithoutCopy: UInt64
        /// The age of the oldest pending copy, or `nil` if there is none.
        package let oldestSeconds: UInt64?
        package let bytesPerSecond: UInt64
    }

    /// The cache of an edge or a cache node. The bytes are those served since its process started.
    package struct Cache: Codable, Equatable, Sendable {
        package let node: UInt32
        package let zone: String
        /// Either `edge` or `cache`.
        package let role: String
        package let isUp: Bool
        /// The share of reads that were hits, or `nil` before the first read.
        package let hitPercent: Int?
        package let memoryBytes: UInt64
        package let diskBytes: UInt64
        package let originBytes: UInt64
        package let diskUsedBytes: UInt64
        package let diskLimitBytes: UInt64
    }

    package let node: UInt32
    package let cluster: String
    package let zone: String
    package let version: String
    /// A description of the failures that the cluster currently tolerates.
    package let durability: String
    /// The IDs of all nodes in the cluster, if reported.
    package let members: [UInt32]?
    /// Whether the node has joined the cluster, if reported.
    package let ready: Bool?
    /// The node's roles, if reported. Otherwise they are inferred from `groups` and `store`.
    package let roles: [String]?
    /// The links to the peers that the node has dialed, if reported.
    package let links: [Link]?
    package let groups: [Group]?
    package let store: Store?
    /// Present only on nodes with the meta role.
    package let masterKeys: MasterKeys?
    /// The state of the metadata disk, if the node has one and reports it.
    package let disk: Disk?
    /// The repair status of the groups that the node leads, if reported.
    package let repairs: [Repairs]?
    /// The caches that the node knows of, if it is an edge or a cache node.
    package let caches: [Cache]?

    package init?(json: [UInt8]) {
        guard let status = JSONValue(json)?.decode(as: NodeStatus.self) else { return nil }
        self = status
    }
}

/// The reason why a node's status is unavailable.
package enum NodeStatusError: Error, Equatable, Sendable, CustomStringConvertible {
    case unreachable
    case noAnswer
    case refused(status: UInt16)
    case malformed

    package var description: String {
        switch self {
        case .unreachable: "unreachable"
        case .noAnswer: "not responding"
        case .refused(let status): "HTTP \(status)"
        case .malformed: "invalid status response"
        }
    }
}

/// The result of querying one node.
package struct NodeStatusResult: Equatable, Sendable {
    package let address: SocketAddress
    package let result: Result<NodeStatus, NodeStatusError>

    package init(_ address: SocketAddress, _ result: Result<NodeStatus, NodeStatusError>) {
        self.address = address
        self.result = result
    }
}

/// Queries the admin ports of nodes for their status. It must be used from a single event loop.
package struct StatusClient: Sendable {
    private let loop: any EventLoop
    private let http: HTTPClient

    /// The timeout per node.
    package static let timeout: Duration = .seconds(3)
    package static let maxResponseBytes = 4 << 20

    package init(_ environment: any Environment, loop: any EventLoop) {
        self.loop = loop
        self.http = HTTPClient(environment, loop: loop)
    }

    /// Queries all nodes concurrently, and returns the results in the order of `addresses`.
    package func query(_ addresses: [SocketAddress]) async -> [NodeStatusResult] {
        let answers = await withTaskGroup(of: (Int, NodeStatusResult).self) { group in
            for (index, address) in addresses.enumerated() {
                group.addTask { (index, await self.query(address)) }
            }
            var answers: [(Int, NodeStatusResult)] = []
            for await result in group { answers.append(result) }
            return answers
        }
        return answers.sorted { $0.0 < $1.0 }.map(\.1)
    }

    private func query(_ address: SocketAddress) async -> NodeStatusResult {
        do throws(NodeStatusError) {
            return NodeStatusResult(address, .success(try await self.status(of: address)))
        } catch {
            return NodeStatusResult(address, .failure(error))
        }
    }

    private func status(of address: SocketAddress) async throws(NodeStatusError) -> NodeStatus {
        let body = try await self.send(.get, "/status", to: address)
        guard let result = NodeStatus(json: body) else { throw .malformed }
        return result
    }

    /// Empties the memory and disk tiers of a node on this machine.
    package func purgeCache(at address: SocketAddress) async throws(NodeStatusError) {
        _ = try await self.send(.delete, "/cache", to: address)
    }

    private func send(
        _ method: Method, _ path: String, to address: SocketAddress
    ) async throws(NodeStatusError) -> [UInt8] {
        let request: OutgoingRequest
        do throws(HeaderError) {
            request = try OutgoingRequest(method, target: path, host: address.description)
        } catch { throw .unreachable }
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
        guard status.isSuccess else { throw .refused(status: status.rawValue) }
        return body
    }
}
