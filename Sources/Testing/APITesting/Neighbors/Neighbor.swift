import Formats
import HTTPSyntax
import IORuntime
import Primitives

/// A response that a `Contention` doesn't allow.
@Memberwise package struct ResponseError: Error, CustomStringConvertible {
    @Label("_") package let description: String
}

/// A user in a `Contention`. Its callers must be on the clients' loop.
@Memberwise package struct Neighbor<Cluster: TestCluster>: Sendable {
    @Label("_") package var client: TestClient<Cluster>
    package let edges: [SocketAddress]

    package var name: String { self.client.name }

    /// Sends a request once. A relative target is below `/v1/`.
    ///
    /// - Parameter edge: Any number, which chooses among the edges.
    /// - Throws: Unless it succeeds or gets one of `refusals`. A 429 must have `Retry-After`.
    @discardableResult
    package func send(
        _ method: String, _ target: String, _ json: JSONValue? = nil, body: [UInt8] = [],
        headers: TestClient<Cluster>.HeaderList = [], edge: Int = 0, refusals: [Int] = []
    ) async throws -> APIResponse {
        var client = self.client
        client.timeout = .seconds(120)
        let response = try await client.exchange(
            method, target.hasBytePrefix("/") ? target : "/v1/" + target,
            headers: headers + [("Content-Type", json == nil ? "" : "application/json")],
            body: json?.bytes ?? body, with: self.edges[edge % self.edges.count])
        guard response.isSuccess || refusals.contains(response.statusCode),
            response.statusCode != 429 || response.headers.contains("retry-after")
        else {
            throw ResponseError(
                "\(self.name): \(method) \(target): \(response.status) \(response.text.prefix(300))"
            )
        }
        return response
    }

    /// Sends a batch, whose changes may get `refusals` too. Returns the statuses of those that did.
    @discardableResult
    func batch(_ changes: [JSONValue], edge: Int = 0, refusals: [Int] = []) async throws -> [Int] {
        let response = try await self.send(
            "POST", "batch", ["changes": .array(changes)], edge: edge, refusals: refusals)
        return try response.elements("results").compactMap { result in
            guard let status = result["problem"]?["status"]?.integer(as: Int.self) else {
                return nil
            }
            if refusals.contains(status) { return status }
            throw ResponseError("\(self.name): \(String(decoding: result.bytes, as: UTF8.self))")
        }
    }

    /// Creates empty files named `prefix` and a number. Returns the statuses of the refused ones.
    @discardableResult
    func createFiles(_ prefix: String, count: Int, refusals: [Int] = []) async throws -> [Int] {
        var statuses: [Int] = []
        for first in stride(from: 0, to: count, by: 1_000) {
            let changes = (first..<min(first + 1_000, count)).map { number -> JSONValue in
                let path = "\(self.name)/\(prefix)\(number)"
                return ["action": "put", "path": .text(path), "size": .integer(0)]
            }
            statuses += try await self.batch(changes, refusals: refusals)
        }
        return statuses
    }

    /// Creates a folder, and returns its ID.
    func createFolder(_ name: String) async throws -> String {
        try await self.send("POST", "folders", ["path": .text("\(self.name)/\(name)")])
            .document?["id"]?.text ?? ""
    }

    /// Stores a file, and returns its ID.
    @discardableResult
    package func put(_ name: String, _ content: [UInt8] = [1]) async throws -> String {
        try await self.send("PUT", "content/\(self.name)/\(name)", body: content)
            .document?["id"]?.text ?? ""
    }

    /// Locks a file, which is created if it is missing. Returns whether that succeeded.
    @discardableResult
    func lock(_ path: String, refusals: [Int] = []) async throws -> Bool {
        let body = """
            <lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope>
            <locktype><write/></locktype></lockinfo>
            """
        let credentials = Base64.encode(Array("\(self.name):\(self.client.token)".utf8))
        return try await self.send(
            "LOCK", "/dav/\(path)", body: Array(body.utf8),
            headers: [("Authorization", "Basic \(credentials)"), ("Timeout", "Second-600")],
            refusals: refusals
        ).isSuccess
    }

    /// Opens an upload. Returns whether that succeeded.
    @discardableResult
    func announce(_ path: String, refusals: [Int] = []) async throws -> Bool {
        try await self.send(
            "POST", "uploads", ["path": .text(path), "size": .integer(1)], refusals: refusals
        ).isSuccess
    }

    /// Gets a list, which must not be empty unless the request is refused.
    func list(_ member: String, at target: String, edge: Int = 0, refusals: [Int] = []) async throws
    {
        let response = try await self.send("GET", target, edge: edge, refusals: refusals)
        // Parsing large pages would delay the victim, whose client shares the loop.
        if response.isSuccess, response.body.count < 4_096, response.elements(member).isEmpty {
            throw ResponseError("\(self.name): \(target) is empty: \(response.text)")
        }
    }
}

extension APIResponse {
    func elements(_ member: String) -> [JSONValue] {
        if case .array(let elements)? = self.document?[member] { elements } else { [] }
    }
}
