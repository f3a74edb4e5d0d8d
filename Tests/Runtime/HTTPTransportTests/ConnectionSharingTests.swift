import HTTPSyntax
import HTTPTransport
import IORuntime
import MemoryIO
import Primitives
import Signing
import Testing

@Suite struct ConnectionSharingTests {
    /// How the greedy party and the victim reach the server.
    enum Crowd: CaseIterable {
        case oneAddress, oneSite, behindProxy, oneUser, sharedAddress

        /// Returns the address and a header of a greedy connection, or of the victim's for 0.
        func origin(_ number: Int) -> (host: String, header: String) {
            let party = min(number, 1)
            return switch self {
            case .oneAddress: ("1.1.1.\(party)", "A: b")
            case .oneSite: ("2001:db8:\(party):\(number)::1", "A: b")
            case .behindProxy: ("10.0.0.1", "X-Forwarded-For: 1.1.1.\(party)")
            case .oneUser: ("1.1.1.\(number)", "User: u\(party)")
            case .sharedAddress: ("1.1.1.1", "Link: l\(party)")
            }
        }
    }

    private static let responder = Responding { request, exchange in
        let context = TenantContext(.user("nobody"), onIdentify: exchange.attributeConnection)
        if let user = request.head.headers.text("user") { context.identify(as: .user(user)) }
        if let link = request.head.headers.text("link") {
            context.identify(as: .anonymous(of: "u0", link: link, cacheNode: nil, address: ""))
        }
        await context.run { await echo.respond(to: request, exchange) }
    }

    @Test(arguments: Crowd.allCases)
    func `the party with the most connections gives way, idle ones first`(crowd: Crowd) throws {
        var settings = HTTPServerSettings()
        settings.trustedProxies.networks = [try #require(IPNetwork("10.0.0.1"))]
        settings.connectionLimit = crowd == .sharedAddress ? 100 : 6
        settings.maxConnectionsPerClient = 6
        try serve(Self.responder, settings: settings) { first, environment, server in
            first.stream.close()
            /// Starts an upload that lacks one byte.
            func connect(_ number: Int) async throws -> ScriptedClient {
                let (host, header) = crowd.origin(number)
                environment.clientHost = host
                let client = ScriptedClient(
                    stream: try environment.connectNow(to: .init(host: "memory", port: 1001)))
                try await client.send(
                    "PUT /echo HTTP/1.1\r\nHost: a\r\n\(header)\r\nContent-Length: 1\r\n\r\n")
                try await environment.memoryLoop.sleep(for: .milliseconds(1))
                return client
            }
            func finish(_ client: ScriptedClient) async throws {
                try await client.send("!")
                #expect(try await client.read(until: "!").hasPrefix("HTTP/1.1 200 "))
            }
            var victims = [try await connect(0)]
            let idle = try await connect(1)
            try await finish(idle)
            for number in 2...5 { _ = try await connect(number) }
            victims.append(try await connect(0))
            #expect(try await idle.readToEnd(within: .seconds(1)) == "")
            for number in 6...20 { _ = try? await connect(number) }
            #expect(server.connectionCount == 6)
            for victim in victims { try await finish(victim) }
        }
    }

    @Test(arguments: [(users: 10, kept: 20), (users: 1, kept: 4)])
    func `the users of an office don't use up their address's connections`(users: Int, kept: Int)
        throws
    {
        var settings = HTTPServerSettings()
        settings.maxConnectionsPerClient = 2
        try serve(Self.responder, settings: settings) { first, environment, server in
            first.stream.close()
            environment.clientHost = "1.1.1.1"
            for number in 0..<20 {
                let client = ScriptedClient(
                    stream: try environment.connectNow(to: .init(host: "memory", port: 1001)))
                let user = "User: u\(number % users)"
                try? await client.send(
                    "PUT /echo HTTP/1.1\r\nHost: a\r\n\(user)\r\nContent-Length: 1\r\n\r\n")
                try await environment.memoryLoop.sleep(for: .milliseconds(1))
            }
            #expect(server.connectionCount == kept)
        }
    }

    @Test(arguments: [false, true])
    func `a silent sender is refused early only if others wait`(othersWait: Bool) throws {
        var settings = HTTPServerSettings()
        settings.blocksUploads = { othersWait }
        try serve(echo, settings: settings) { client, environment, _ in
            let began = environment.now
            try await client.send("PUT /echo HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\n")
            #expect(try await client.readToEnd().hasPrefix("HTTP/1.1 \(othersWait ? 429 : 408) "))
            #expect((environment.now - began < .seconds(5)) == othersWait)
        }
    }

    @Test(arguments: [false, true])
    func `without memory, requests take turns and stalled ones give way`(isMeasured: Bool) throws {
        var settings = HTTPServerSettings()
        settings.memory.connectionBytes = 256 << 10
        settings.memory.maxTasks = isMeasured ? .max : 1
        let pools = MemoryPools(settings.memory)
        settings.pools = pools
        pools.setOverLimit(isMeasured)
        try serve(echo, settings: settings) { _, environment, _ in
            func put(_ body: String, from host: String) async throws -> ScriptedClient {
                environment.clientHost = host
                let client = ScriptedClient(
                    stream: try environment.connectNow(to: .init(host: "memory", port: 1001)))
                try await client.send(
                    "PUT /echo HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\n\(body)")
                try await environment.memoryLoop.sleep(for: .milliseconds(1))
                return client
            }
            let began = environment.now
            let stalled = try await put("", from: "1.1.1.1")
            if !isMeasured { _ = try await put("", from: "1.1.1.1") }
            let waiting = try await put("!", from: "1.1.1.1")
            #expect(try await waiting.read(until: "!").hasPrefix("HTTP/1.1 200 "))
            #expect(environment.now - began >= .seconds(2))
            #expect(try await stalled.readToEnd().hasPrefix("HTTP/1.1 429 "))
        }
    }

    @Test func `over the memory limit, only users who hold little get more`() {
        let (pools, loop) = (MemoryPools(MemoryPools.Sizes()), MemoryEnvironment().memoryLoop)
        let (greedy, modest) = (RequestMemory(pools, on: loop), RequestMemory(pools, on: loop))
        let (anna, ben) = (TenantContext(.user("anna")), TenantContext(.user("ben")))
        pools.setOverLimit(true)
        var grants = [20, 21].map { greedy.reserveNow($0 << 20, for: .body, as: anna) }
        grants.append(modest.reserveNow(1 << 20, for: .body, as: ben))
        pools.setOverLimit(false)
        grants.append(greedy.reserveNow(21 << 20, for: .body, as: anna))
        #expect(grants == [true, false, true, true])
    }

    @Test func `streams need no descriptors`() throws {
        var settings = HTTPServerSettings()
        settings.socketLimit = 1
        try serveHTTP2(Self.responder, settings: settings, from: "1.1.1.1") { client, _ in
            try await client.send([1, 3, 5].map { Frame.request($0, "/echo", method: "PUT") })
            #expect(await client.events() == [])
        }
    }

    @Test func `a proxy can send a refused body before it reads the response`() throws {
        var settings = HTTPServerSettings()
        settings.lingerLimitBytes = 1
        settings.trustedProxies.networks = [try #require(IPNetwork("10.0.0.1"))]
        let environment = MemoryEnvironment()
        environment.capacity = 65_536
        environment.clientHost = "10.0.0.1"
        try environment.memoryLoop.run { [settings] in
            let server = HTTPServer(environment, settings: settings, responder: echo)
            let address = try await server.start(on: anywhere)
            let proxy = ScriptedClient(stream: try environment.connectNow(to: address))
            try await proxy.send("PUT /none HTTP/1.1\r\nHost: a\r\nContent-Length: 500000\r\n\r\n")
            try await proxy.send(String(repeating: "z", count: 500_000))
            #expect(try await proxy.readToEnd().hasPrefix("HTTP/1.1 404 "))
            await server.drain(by: environment.now + .seconds(3))
        }
    }

    @Test func `a user's streams give way, and leave others a receive window`() throws {
        var settings = HTTPServerSettings()
        settings.connectionLimit = 5
        settings.memory.optionalBytes = 12 << 20
        settings.trustedProxies.networks = [try #require(IPNetwork("10.0.0.1"))]
        try serveHTTP2(Self.responder, settings: settings, from: "10.0.0.1") { client, _ in
            func upload(_ id: Int, by user: String) -> Frame {
                .request(id, "/echo", method: "PUT", Frame.literal("user", user))
            }
            try await client.send([1, 3, 5, 7].map { upload($0, by: "greedy") })
            #expect(await client.events() == [])
            try await client.send([upload(9, by: "victim")])
            #expect(await client.events() == ["7 reset 2"])
            #expect(client.windows.keys.filter { $0 > 0 }.sorted() == [1, 3, 9])
        }
    }
}
