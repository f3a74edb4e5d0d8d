import APITesting
import FileClient
import HTTPSyntax
import HTTPTransport
import IORuntime
import Linearizability
import Primitives

/// A request to read, write or delete a file.
@Memberwise package struct FileAttempt: Sendable, CustomStringConvertible {
    /// An API, and the prefix of its paths.
    package enum API: String, Sendable {
        case s3 = "/"
        case files = "/v1/content/"
        case webDAV = "/dav/"
    }

    /// How an attempt ended.
    package enum Result: Equatable, Sendable, CustomStringConvertible {
        /// The edge returned success, or 404 for a read or delete.
        case served(ObjectOperation.Outcome)
        /// The edge returned 503. A write may still take effect.
        case refused
        /// The edge returned any other status. A write may have taken effect.
        case unexpected(status: UInt16)
        /// The connection broke or timed out, or the edge returned 500 for a write that it had
        /// passed on. A write may still take effect.
        case unknown
        /// The connection was refused, so the request had no effect.
        case notSent

        package var description: String {
            switch self {
            case .served(.read(FileContents.corrupt)): "bytes that were never written"
            case .served(.read(let value)): value.map { "body \($0)" } ?? "not found"
            case .served(let outcome): "\(outcome)"
            case .refused: "status 503"
            case .unexpected(let status): "status \(status)"
            case .unknown: "unknown outcome"
            case .notSent: "not sent"
            }
        }
    }

    /// The edge, or `nil` if the client chooses one and fails over to the others.
    package let edge: NodeID?
    package let api: API
    package let drive: String
    package let name: String
    package let action: ObjectOperation.Action

    var path: String { "\(self.drive)/\(self.name)" }

    package var description: String {
        "\(self.action) at \(self.api.rawValue)\(self.path) through "
            + (self.edge.map { "edge \($0)" } ?? "any edge")
    }

    /// Returns a request that reads the same file.
    func read(through edge: NodeID?) -> Self {
        Self(edge: edge, api: self.api, drive: self.drive, name: self.name, action: .get)
    }

    /// Makes a single attempt, so that an older write cannot be repeated after a newer one.
    func send(
        to edge: NodeID, as user: TestClient<ProcessCluster>, contents: FileContents
    ) async -> Result {
        var user = user
        if self.api != .s3 { user.signer = nil }
        let (method, body): (String, [UInt8]) =
            switch self.action {
            case .get: ("GET", [])
            case .put(let value, _): ("PUT", contents.bytes(of: value))
            case .delete: ("DELETE", [])
            }
        let response: APIResponse
        do {
            response = try await user.exchange(
                method, self.api.rawValue + self.path, body: body,
                with: user.cluster.edge(of: edge).address)
        } catch HTTPClientError.connection(.refused) {
            return .notSent
        } catch { return .unknown }
        if response.isSuccess {
            return .served(method == "GET" ? .read(contents.value(of: response.body)) : .done)
        }
        if response.status == .notFound, method != "PUT" { return .served(.read(nil)) }
        if response.status == .internalError, method != "GET" { return .unknown }
        return response.status == .unavailable
            ? .refused : .unexpected(status: response.status.rawValue)
    }

    /// Reads or writes with the retries of a real client. A write must be its file's only one.
    func send(with client: FileClient, contents: FileContents) async throws -> Result {
        let object = RemotePath(bucket: self.drive, key: self.name)
        if case .put(let value, _) = self.action {
            try await client.objects.put(bytes: contents.bytes(of: value), as: object)
            return .served(.done)
        }
        do throws {
            let bytes = try await client.objects.bytes(of: object, limit: FileContents.maxBytes)
            return .served(.read(bytes.map(contents.value)))
        } catch FileClientError.corrupted { return .served(.read(FileContents.corrupt)) }
    }
}
