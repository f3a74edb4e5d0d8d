import IORuntime
import Primitives
import SimulatedRuntime
import Simulation

/// A request on a connection of its own, which the test writes and reads step by step: a slow
/// upload or download, a long poll, or a WebSocket.
package struct OpenRequest: Sendable {
    /// The bytes that arrived during one call of `read`.
    package struct Received: Sendable {
        package var bytes: [UInt8] = []
        package var isClosed = false

        package var text: String { String(decoding: self.bytes.prefix(1_000), as: UTF8.self) }
        /// The status, if the bytes begin with a response head, and otherwise 0.
        package var status: Int { Int(self.text.dropFirst("HTTP/1.1 ".count).prefix(3)) ?? 0 }
        /// The bytes after the response head.
        package var body: [UInt8] {
            let end = self.bytes.prefix(4_000).firstRange(of: [13, 10, 13, 10])?.upperBound
            return Array(self.bytes.dropFirst(end ?? self.bytes.count))
        }
    }

    /// The headers that open a WebSocket. The key is the example of RFC 6455 §1.3.
    package static let upgrade = [
        "Upgrade: websocket", "Connection: Upgrade", "Sec-WebSocket-Version: 13",
        "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==",
    ]

    /// Returns a client's WebSocket text frame of less than 126 bytes, with a mask of zeros.
    package static func textFrame(_ text: String) -> [UInt8] {
        [0x81, 0x80 | UInt8(text.utf8.count), 0, 0, 0, 0] + Array(text.utf8)
    }

    private let testbed: Testbed
    private let stream: any ByteStream

    /// Connects to the client's edge, and sends a request head with its session, and then `body`.
    ///
    /// - Parameters:
    ///   - line: The method and the target, as for `APIClient.request`.
    ///   - machine: The machine to connect to instead of the client's edge.
    package init(
        _ client: APIClient, _ line: String, headers: [String] = ["Connection: close"],
        body: [UInt8] = [], at machine: SimulatedNode? = nil
    ) async throws {
        let address = SimulatedClient.edge(of: machine ?? client.testbed[client.edge])
        self.testbed = client.testbed
        self.stream = try await Self.onLaptop(client.testbed) { environment, loop in
            try await environment.connect(to: address, on: loop, deadline: loop.now + .seconds(10))
        }
        let (method, target) = APIClient.parse(line)
        var lines = ["\(method) \(target) HTTP/1.1", "Host: \(address.host)"] + headers
        if !client.token.isEmpty { lines.append("Authorization: Bearer \(client.token)") }
        try await self.write(Array((lines.joined(separator: "\r\n") + "\r\n\r\n").utf8) + body)
    }

    /// Sends more bytes.
    ///
    /// - Throws: `StreamError` if the edge has closed the connection, or doesn't read for a second.
    package func write(_ bytes: [UInt8]) async throws {
        try await Self.onLaptop(self.testbed) { _, loop in
            try await self.stream.write(bytes, by: loop.now + .seconds(1))
        }
    }

    /// Reads until the edge closes the connection or `timeout` has passed.
    package func read(for timeout: Duration = .seconds(10)) async throws -> Received {
        try await Self.onLaptop(self.testbed) { _, loop in
            let deadline = loop.now + timeout
            let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: 1 << 16, alignment: 1)
            defer { buffer.deallocate() }
            var received = Received()
            do throws(StreamError) {
                while !received.isClosed {
                    guard let count = try self.stream.readNow(into: buffer) else {
                        try await self.stream.readable(by: deadline)
                        continue
                    }
                    received.bytes += UnsafeRawBufferPointer(rebasing: buffer[..<count])
                    received.isClosed = count == 0
                }
            } catch { received.isClosed = error != .deadlineExceeded }
            return received
        }
    }

    /// Shuts down the sending side, as `nc -N` does.
    package func finishWriting() async throws {
        try await Self.onLaptop(self.testbed) { _, _ in self.stream.finishWriting() }
    }

    package func close() async throws {
        try await Self.onLaptop(self.testbed) { _, _ in self.stream.close() }
    }

    private static func onLaptop<Value: Sendable>(
        _ testbed: Testbed,
        _ work: @escaping @Sendable (any Environment, any EventLoop) async throws -> Value
    ) async throws -> Value {
        let environment = testbed.cluster.clientMachine.environment
        let result = await testbed.cluster.run(on: testbed.cluster.clientMachine) {
            () -> Result<Value, any Error> in
            do {
                return .success(try await work(environment, environment.simulatedLoops[0]))
            } catch {
                return .failure(error)
            }
        }
        guard let result else { throw Testbed.Timeout(reason: "a request on the client machine") }
        return try result.get()
    }
}
