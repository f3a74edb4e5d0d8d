import Formats
import HTTPSyntax
import Primitives
import Simulation
import TestSupport
import Testing

extension APIClient {
    /// Ends a test whose failure is recorded already.
    package struct Stop: Error {}

    /// Sends a request such as `GET me`, and returns the response, whatever its status.
    ///
    /// - Parameter line: The method and the target. A relative target is below `/v1/`, and an
    ///   absolute URL loses its host. Spaces and non-ASCII characters get percent-encoded.
    @discardableResult
    package func request(
        _ line: String, _ json: JSONValue? = nil, text: String? = nil, body: [UInt8] = [],
        headers: [String: String] = [:]
    ) async throws -> APIResponse {
        let (method, target) = Self.parse(line)
        var list: HeaderList = headers.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
        if json != nil { list.append(("Content-Type", "application/json")) }
        let body = json?.bytes ?? text.map { Array($0.utf8) } ?? body
        return try await self.send(method, target, list, body: body)
    }

    /// Sends a request as `request` does, and ends the test unless the response has this status.
    ///
    /// Also checks that the response has a request ID, and that a problem document is complete.
    @discardableResult
    package func expect(
        _ status: Int, _ line: String, _ json: JSONValue? = nil, text: String? = nil,
        body: [UInt8] = [], headers: [String: String] = [:],
        sourceLocation: SourceLocation = #_sourceLocation
    ) async throws -> APIResponse {
        let response = try await self.request(line, json, text: text, body: body, headers: headers)
        guard response.status.rawValue == status else {
            let actual = "\(response.status) \(response.text.prefix(400))"
            Issue.record(
                "\(self.name): \(line): expected \(status), got \(actual)",
                sourceLocation: sourceLocation)
            throw Stop()
        }
        expectTrue(response.headers.contains("x-amz-request-id"), sourceLocation: sourceLocation)
        if response.isProblem {
            response.has(["status": .integer(status)], sourceLocation: sourceLocation)
            for member in ["detail", "request_id"] {
                expectTrue(response.string(member) != "", member, sourceLocation: sourceLocation)
            }
        }
        return response
    }

    /// Sends a GET request, and ends the test unless the status is 200.
    @discardableResult
    package func get(_ target: String, sourceLocation: SourceLocation = #_sourceLocation)
        async throws -> APIResponse
    {
        try await self.expect(200, "GET \(target)", sourceLocation: sourceLocation)
    }

    /// Signs this user in by password, and returns a client with the new session.
    ///
    /// - Parameter members: Further members of the request, such as `label` or `scope`.
    @discardableResult
    package func signIn(
        _ members: JSONValue = [:], sourceLocation: SourceLocation = #_sourceLocation
    ) async throws -> APIClient {
        let account: JSONValue = ["username": .text(self.name), "password": .text(Self.password)]
        let session = try await self.anonymous.expect(
            201, "POST sessions", account.with(members), sourceLocation: sourceLocation)
        return APIClient(self.testbed, self.name, token: session.string("token")).at(self.edge)
    }

    /// Polls a condition for at most a minute of virtual time, and ends the test if it never holds.
    package func eventually(
        sourceLocation: SourceLocation = #_sourceLocation, _ condition: () async throws -> Bool
    ) async throws {
        for _ in 0..<600 {
            if try await condition() { return }
            try await self.wait(.milliseconds(100))
        }
        Issue.record("the condition never held", sourceLocation: sourceLocation)
        throw Stop()
    }

    /// Waits until a new cluster has built its global index and delivered the first notices, which
    /// a test that counts or slows calls would otherwise see.
    package func awaitIndex() async throws {
        let cluster = self.testbed.cluster
        expectEqual(try await IndexChecker.violations(of: cluster, through: cluster.running), [])
        try await self.wait(.seconds(2))
    }

    /// Accepts a share as soon as it has arrived.
    package func accept(_ id: String) async throws {
        try await self.eventually {
            let line = "PATCH shares/with-me/\(id)"
            return try await self.request(line, ["state": "accepted"]).status.isSuccess
        }
    }

    /// Splits a request line as `request` describes it.
    static func parse(_ line: String) -> (method: String, target: String) {
        let method = line.utf8.prefix { $0 != UInt8(ascii: " ") }
        var rest = line.utf8.dropFirst(method.count + 1)
        if rest.starts(with: "http://".utf8) {
            rest = rest.dropFirst("http://".count).drop { $0 != UInt8(ascii: "/") }
        }
        var target = rest.first == UInt8(ascii: "/") ? [] : Array("/v1/".utf8)
        for byte in rest {
            target += (0x21..<0x7f).contains(byte) ? [byte] : PercentCoding.encode([byte])
        }
        return (String(decoding: method, as: UTF8.self), String(decoding: target, as: UTF8.self))
    }
}

extension APIResponse {
    /// Whether the body is a problem document (RFC 9457).
    package var isProblem: Bool {
        self.headers.text("content-type") == "application/problem+json" && !self.body.isEmpty
    }

    /// Returns a header's value, and records an issue if there is none. `name` is in lower case.
    package func requiredHeader(
        _ name: StaticString, sourceLocation: SourceLocation = #_sourceLocation
    ) -> String {
        expectTrue(self.headers.contains(name), "no \(name) header", sourceLocation: sourceLocation)
        return self.headers.text(name) ?? ""
    }
}
