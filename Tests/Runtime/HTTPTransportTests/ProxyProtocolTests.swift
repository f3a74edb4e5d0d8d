import HTTPSyntax
import HTTPTransport
import IORuntime
import MemoryIO
import Primitives
import Signing
import Testing

@Suite struct ProxyProtocolTests {
    private static func header(
        command: UInt8 = 0x21, family: UInt8 = 0x11,
        _ payload: [UInt8] = [1, 1, 1, 1, 10, 0, 0, 9, 1, 0, 1, 187]
    ) -> [UInt8] {
        let size = [UInt8(payload.count >> 8), UInt8(payload.count & 255)]
        return Array("\r\n\r\n\0\r\nQUIT\n".utf8) + [command, family] + size + payload
    }

    @Test func `a header names the client, whatever TLVs follow`() {
        #expect(ProxyHeader(Self.header()) == .client(SocketAddress(host: "1.1.1.1", port: 256)))
        let address: [UInt8] = [0x20, 1] + [UInt8](repeating: 0, count: 13) + [1]
        let rest: [UInt8] = [0, 7, 0, 80, 4, 0, 1, 0]
        #expect(
            ProxyHeader(Self.header(family: 0x21, address + address + rest))
                == .client(SocketAddress(host: "2001::1", port: 7)))
        #expect(ProxyHeader(Self.header(command: 0x20)) == .local)
        #expect(ProxyHeader(Self.header(family: 0, [])) == .local)
    }

    @Test func `the parser never asks for bytes beyond the header`() {
        let header = Self.header()
        for count in header.indices {
            let needed = count < 16 ? 16 : header.count
            #expect(ProxyHeader(Array(header[..<count])) == .incomplete(neededBytes: needed))
        }
        #expect(ProxyHeader(Array("\r\nG".utf8)) == .absent)
    }

    @Test func `other versions, datagrams, and short or huge payloads are malformed`() {
        #expect(ProxyHeader(Self.header(command: 0x31)) == .malformed)
        #expect(ProxyHeader(Self.header(command: 0x22)) == .malformed)
        #expect(ProxyHeader(Self.header(family: 0x12)) == .malformed)
        #expect(ProxyHeader(Self.header(family: 0x21)) == .malformed)
        let huge = Self.header([UInt8](repeating: 0, count: 4_097))
        #expect(ProxyHeader(Array(huge[..<16])) == .malformed)
    }

    // MARK: Server

    /// Connects from an address, sends some bytes, and returns the client.
    private typealias Connect = @Sendable (String, [UInt8]) async throws -> ScriptedClient

    /// Runs a server that trusts 10.0.0.1, allows each client one connection, and responds with the
    /// client's address in angle brackets.
    private static func run(_ script: @escaping @Sendable (Connect) async throws -> Void) throws {
        var settings = HTTPServerSettings()
        settings.trustedProxies.networks = [try #require(IPNetwork("10.0.0.1"))]
        settings.maxConnectionsPerClient = 1
        let responder = Responding { request, exchange in
            try await exchange.respond(
                OutgoingResponse(.ok), body: Array("<\(request.clientAddress)>".utf8))
        }
        try serve(responder, settings: settings) { _, environment, _ in
            try await script { host, bytes in
                environment.clientHost = host
                let stream = try environment.connectNow(
                    to: SocketAddress(host: "memory", port: 1001))
                try await stream.write(bytes, by: environment.now + .seconds(1))
                return ScriptedClient(stream: stream)
            }
        }
    }

    private static func request(for client: String) -> [UInt8] {
        Array("GET / HTTP/1.1\r\nHost: a\r\nX-Forwarded-For: \(client)\r\n\r\n".utf8)
    }

    @Test func `only a trusted proxy may send a header, and its client may not`() throws {
        try Self.run { connect in
            let forged = Self.request(for: "6.6.6.6")
            let relayed = try await connect("10.0.0.1", Self.header() + forged).read(until: ">")
            #expect(relayed.hasSuffix("<1.1.1.1>"))
            let direct = try await connect("2.2.2.2", Self.header() + forged).readToEnd()
            #expect(direct.hasPrefix("HTTP/1.1 400 "))
            let other = Self.header([3, 3, 3, 3, 10, 0, 0, 9, 1, 0, 1, 187])
            let twice = try await connect("10.0.0.1", other + Self.header() + forged).readToEnd()
            #expect(twice.hasPrefix("HTTP/1.1 400 "))
        }
    }

    @Test func `a connection with a malformed or stalled header is closed`() throws {
        try Self.run { connect in
            for bytes in [Self.header(command: 0x31), Array(Self.header()[..<20])] {
                let text = try await connect("10.0.0.1", bytes).readToEnd(within: .seconds(11))
                #expect(text == "")
            }
        }
    }

    @Test func `connection limits apply to the clients of a proxy, not to the proxy`() throws {
        try Self.run { connect in
            var open: [ScriptedClient] = []
            for (header, client) in [([], "1.1.1.1"), (Self.header(command: 0x20), "2.2.2.2")] {
                let connection = try await connect("10.0.0.1", header + Self.request(for: client))
                #expect(try await connection.read(until: ">").hasSuffix("<\(client)>"))
                open.append(connection)
            }
            let second = try await connect("10.0.0.1", Self.request(for: "1.1.1.1"))
            #expect(try await second.read(until: "connections.\n").hasPrefix("HTTP/1.1 429 "))
            #expect(
                try await connect("10.0.0.1", Self.header()).readToEnd().hasPrefix("HTTP/1.1 503 "))

            // The proxy reuses the first connection for someone else.
            try await open[0].send(String(decoding: Self.request(for: "3.3.3.3"), as: UTF8.self))
            #expect(try await open[0].read(until: ">").hasSuffix("<3.3.3.3>"))
            try await second.send(String(decoding: Self.request(for: "1.1.1.1"), as: UTF8.self))
            #expect(try await second.read(until: ">").hasSuffix("<1.1.1.1>"))
        }
    }
}
