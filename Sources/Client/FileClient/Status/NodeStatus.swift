import Formats
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives

/// The status that a node returns on its admin port (`GET /status`).
package struct NodeStatus: Codable, Equatable, Sendable {
    package struct Group: Codable, Equatable, Sendable {
        package let group: UInt32
        /// `leader`, `follower`, `candidate`, `learner`.
        package let role: String
        package let term: UInt64
        /// The node that this one follows; nil or 0 while it knows none.
        package let leader: UInt32?
        package let applied: UInt64
        package let commit: UInt64
        /// Nil unless the log has lost entries.
        package let recovering: Recovering?
    }

    /// A log that has lost entries: its present end and its former end, as term/index.
    package struct Recovering: Codable, Equatable, Sendable {
        package let holds: String
        package let held: String
    }

    package struct Store: Codable, Equatable, Sendable {
        package let chunks: UInt64
        package let sealedBytes: UInt64
        package let segments: UInt64
        package let freeBytes: UInt64
    }

    /// The master keys that a meta node knows, by their ids.
    package struct MasterKeys: Codable, Equatable, Sendable {
        package struct Waiting: Codable, Equatable, Sendable {
            package let group: UInt32
            package let secrets: UInt64
        }

        /// In the node's memory, oldest first.
        package let held: [String]
        /// Wraps all new secrets; nil before the cluster exists.
        package let inForce: String?
        /// Replaced, and perhaps still needed.
        package let former: [String]
        /// No longer needed.
        package let retired: [String]
        /// Secrets of each group that are still under older keys.
        package let waiting: [Waiting]
    }

    package struct Disk: Codable, Equatable, Sendable {
        /// `ample`, `low` (the node refuses writes) or `exhausted` (the node logs nothing more).
        package let space: String
        package let freeBytes: UInt64
        /// The free space from which the node accepts writes again.
        package let recoveryBytes: UInt64
    }

    /// The missing copies of a group's chunks, by its leader.
    package struct Repairs: Codable, Equatable, Sendable {
        package let group: UInt32
        /// Whether the leader is still counting.
        package let isCounting: Bool
        package let copiesOwed: UInt64
        package let bytesOwed: UInt64
        package let chunksWithOneCopy: UInt64
        package let chunksWithoutCopy: UInt64
        /// Nil if no copy is missing.
        package let oldestSeconds: UInt64?
        package let bytesPerSecond: UInt64
    }

    package let node: UInt32
    package let cluster: String
    package let zone: String
    package let version: String
    /// The failures that the cluster tolerates at present, in words.
    package let promise: String
    /// The numbers of all nodes of the cluster; nil when the node does not say.
    package let members: [UInt32]?
    /// False while the node has not found the cluster yet; nil when it does not say.
    package let ready: Bool?
    /// Nil if the node does not report them. Its groups and its store then show them.
    package let roles: [String]?
    package let groups: [Group]?
    package let store: Store?
    /// Nil on nodes without the meta role.
    package let masterKeys: MasterKeys?
    /// The disk below the metadata; nil when the node keeps none or does not say.
    package let disk: Disk?
    /// Of the groups that the node leads; nil when it does not say.
    package let repairs: [Repairs]?

    package init?(json: [UInt8]) {
        guard let status = JSONValue(json)?.decode(as: NodeStatus.self) else { return nil }
        self = status
    }
}

/// Why a node's status is not known.
package enum NodeStatusError: Error, Equatable, Sendable, CustomStringConvertible {
    case unreachable
    case noAnswer
    case refused(status: UInt16)
    case malformed

    package var description: String {
        switch self {
        case .unreachable: "cannot be reached"
        case .noAnswer: "does not answer"
        case .refused(let status): "answers \(status)"
        case .malformed: "answers with something else than a status"
        }
    }
}

/// The answer of one node.
package struct AskedNode: Equatable, Sendable {
    package let address: SocketAddress
    package let answer: Result<NodeStatus, NodeStatusError>

    package init(_ address: SocketAddress, _ answer: Result<NodeStatus, NodeStatusError>) {
        self.address = address
        self.answer = answer
    }
}

/// Asks all nodes for their status at the same time. Only tasks of one loop may use it.
package struct StatusClient: Sendable {
    private let loop: any EventLoop
    private let http: HTTPClient

    /// For one node's answer.
    package static let timeout: Duration = .seconds(5)
    package static let answerLimitBytes = 4 << 20

    package init(_ environment: any Environment, loop: any EventLoop) {
        self.loop = loop
        self.http = HTTPClient(environment, loop: loop)
    }

    /// The answers in the order of the addresses.
    package func ask(_ addresses: [SocketAddress]) async -> [AskedNode] {
        let answers = await withTaskGroup(of: (Int, AskedNode).self) { group in
            for (index, address) in addresses.enumerated() {
                group.addTask { (index, await self.ask(address)) }
            }
            var answers: [(Int, AskedNode)] = []
            for await answer in group { answers.append(answer) }
            return answers
        }
        return answers.sorted { $0.0 < $1.0 }.map(\.1)
    }

    private func ask(_ address: SocketAddress) async -> AskedNode {
        do throws(NodeStatusError) {
            return AskedNode(address, .success(try await self.status(of: address)))
        } catch {
            return AskedNode(address, .failure(error))
        }
    }

    private func status(of address: SocketAddress) async throws(NodeStatusError) -> NodeStatus {
        guard let request = Self.request(to: address) else { throw .unreachable }
        let body: [UInt8]
        let status: Status
        do throws(HTTPClientError) {
            let response = try await self.http.send(
                request, to: HTTPEndpoint(address), deadline: self.loop.now + Self.timeout)
            status = response.head.status
            body = try await response.collect(limit: Self.answerLimitBytes)
        } catch .connection(.refused), .connection(.unreachable) {
            throw .unreachable
        } catch .responseRefused, .responseTooLarge {
            throw .malformed
        } catch {
            throw .noAnswer
        }
        guard status.isSuccess else { throw .refused(status: status.rawValue) }
        guard let answer = NodeStatus(json: body) else { throw .malformed }
        return answer
    }

    private static func request(to address: SocketAddress) -> OutgoingRequest? {
        do throws(HeaderError) {
            return try OutgoingRequest(.get, target: "/status", host: address.description)
        } catch {
            return nil
        }
    }
}
