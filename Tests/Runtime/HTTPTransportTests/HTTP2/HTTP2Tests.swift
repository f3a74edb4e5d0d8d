import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives
import Synchronization
import Testing

/// Waits for a minute before it echoes a request that has a `Slow` header.
private let slowly = Responding { request, exchange in
    if request.head.headers.contains("slow") { try await exchange.loop.sleep(for: .seconds(60)) }
    await echo.respond(to: request, exchange)
}

private let slow = Frame.literal("slow", "1")
private let fullFrame = String(repeating: "x", count: 16_384)

@Suite struct HTTP2Tests {
    @Test func `a slow request doesn't delay later ones`() throws {
        try serveHTTP2(slowly) { client, _ in
            try await client.send([
                .request(1, "/size/1", slow), .request(3, "/size/3"),
                .request(5, "/size/5", method: "HEAD"),
            ])
            #expect(await client.events().sorted() == ["3 200", "3 end", "5 200", "5 end"])
            #expect(await client.events(for: .seconds(60)) == ["1 200", "1 end"])
            #expect(client.bodies.mapValues(\.count) == [1: 1, 3: 3])
        }
    }

    @Test func `bodies of unknown length stream both ways after 100 Continue`() throws {
        try serveHTTP2 { client, _ in
            let expect = Frame.literal("expect", "100-continue")
            try await client.send([.request(1, "/echo", method: "PUT", expect)])
            #expect(await client.events() == ["1 100"])
            try await client.send([.request(3, "/stream", method: "PUT"), .data(3, "ab")])
            #expect(await client.events() == ["3 200"])
            #expect(client.bodies[3] == Array("ab".utf8))
            try await client.send([.data(1, "c", isLast: true), .data(3, "d", isLast: true)])
            #expect(await client.events().sorted() == ["1 200", "1 end", "3 end"])
            #expect(client.bodies == [1: Array("c".utf8), 3: Array("abd".utf8)])
        }
    }

    @Test func `a body that is cut short or cancelled is an error`() throws {
        let bodies = Mutex<[[UInt8]?]>([])
        let responder = Responding { _, exchange in
            let body = try? await exchange.collectBody(limit: 100)
            bodies.withLock { $0.append(body) }
        }
        try serveHTTP2(responder) { client, _ in
            try await client.send([
                .request(1, "/", method: "PUT", Frame.literal("content-length", "3")),
                .request(3, "/", method: "PUT"), .data(3, "a"),
            ])
            #expect(await client.events() == [])
            try await client.send([.data(1, "ab", isLast: true), .cancel(3)])
            #expect(await client.events() == ["1 reset 1"])
            #expect(bodies.withLock { $0 } == [nil, nil])
        }
    }

    @Test func `an unfinished response resets only its stream`() throws {
        let responder = Responding { request, exchange in
            try exchange.start(OutgoingResponse(.ok), length: nil)
            if request.head.path.count == 1 { try exchange.finish() }
        }
        try serveHTTP2(responder) { client, _ in
            try await client.send([.request(1, "/broken"), .request(3, "/")])
            #expect(await client.events().sorted() == ["1 200", "1 reset 2", "3 200", "3 end"])
        }
    }

    @Test func `a response that ignores a large body tells the client to stop sending`() throws {
        try serveHTTP2 { client, _ in
            let length = Frame.literal("content-length", "1000000")
            try await client.send([.request(1, "/ignore", method: "PUT", length)])
            #expect(await client.events() == ["1 200", "1 end"])
            #expect(await client.events(for: .seconds(2)) == ["1 reset 0"])
            #expect(client.windows[1] == nil)
        }
    }

    @Test func `a response waits for its window, and others pass it`() throws {
        try serveHTTP2 { client, _ in
            try await client.send([.request(1, "/size/500000"), .request(3, "/size/1")])
            #expect(await client.events().sorted() == ["1 200", "3 200", "3 end"])
            #expect(client.bodies[1]?.count == 65_535)
            try await client.send([.window(1, by: 500_000)])
            #expect(await client.events() == ["1 end"])
            #expect(client.bodies[1]?.count == 500_000)
        }
    }

    @Test func `responses take turns on a slow connection`() throws {
        try serveHTTP2(capacity: 16_384) { client, _ in
            try await client.send([
                .request(1, "/size/2000000"), .window(1, by: 1 << 30), .request(3, "/size/300000"),
                .window(3, by: 1 << 30),
            ])
            #expect(await client.events().filter { $0.hasSuffix("end") } == ["3 end", "1 end"])
        }
    }

    @Test func `a request's window opens only when its responder reads`() throws {
        try serveHTTP2(slowly) { client, _ in
            try await client.send([
                .request(1, "/echo", method: "PUT", slow), .data(1, fullFrame), .data(1, fullFrame),
                .data(1, fullFrame), .request(3, "/echo", method: "PUT"),
            ])
            #expect(await client.events() == [])
            #expect(client.windows[1] == nil)
            #expect(client.windows[3] == (4 << 20) - 65_535)
            try await client.send([.data(1, fullFrame)])
            #expect(await client.events().first?.hasPrefix("1 reset") == true)
        }
    }

    @Test func `the windows of a connection have a common limit`() throws {
        try serveHTTP2 { client, _ in
            try await client.send((0..<9).map { .request(2 * $0 + 1, "/echo", method: "PUT") })
            #expect(await client.events() == [])
            #expect(client.windows.filter { $0.key > 0 }.values.reduce(0, +) == 16 << 20)
        }
    }

    @Test func `a held request ends when it is woken, expires or is cancelled`() throws {
        let held = Mutex<[HeldRequest]>([])
        let releases = Atomic(0)
        let responder = Responding { request, exchange in
            guard request.heldUntil == nil,
                let poll = exchange.hold(until: exchange.loop.now + .seconds(90))
            else { return try await exchange.respond(OutgoingResponse(.ok)) }
            poll.onRelease { releases.add(1, ordering: .relaxed) }
            held.withLock { $0.append(poll) }
        }
        try serveHTTP2(responder) { client, server in
            try await client.send([.request(1, "/"), .request(3, "/"), .request(5, "/")])
            #expect(await client.events() == [])
            held.withLock { $0[0] }.wake()
            try await client.send([.cancel(3)])
            #expect(await client.events(for: .seconds(89)) == ["1 200", "1 end"])
            #expect(releases.load(ordering: .relaxed) == 2)
            #expect(await client.events(for: .seconds(2)) == ["5 200", "5 end"])
            #expect(releases.load(ordering: .relaxed) == 3)
            #expect(server.connectionCount == 1)
        }
    }

    @Test func `a drain sends GOAWAY and lets running requests finish`() throws {
        try serveHTTP2(slowly) { client, server in
            try await client.send([.request(1, "/size/1", slow)])
            #expect(await client.events() == [])
            await server.beginDrain(by: client.stream.loop.now + .seconds(100))
            #expect(await client.events() == ["goaway 0"])
            try await client.send([.request(3, "/size/1")])
            #expect(await client.events(for: .seconds(70)) == ["1 200", "1 end", "closed"])
            client.stream.close()
            await server.drain(by: client.stream.loop.now + .seconds(100))
            #expect(server.connectionCount == 0)
        }
    }

    @Test func `without keep-alive, the next response comes with GOAWAY`() throws {
        try serveHTTP2 { client, server in
            server.disableKeepAlive()
            try await client.send([.request(1, "/size/1")])
            #expect(await client.events().sorted() == ["1 200", "1 end", "closed", "goaway 0"])
        }
    }
}

@Suite struct HTTP2AttackTests {
    @Test func `resetting requests doesn't allow more responders`() throws {
        let running = Atomic(0)
        let responder = Responding { _, exchange in
            running.add(1, ordering: .relaxed)
            try await exchange.loop.sleep(for: .seconds(60))
        }
        try serveHTTP2(responder) { client, _ in
            var events: [String] = []
            for round in 0..<4 {
                let ids = (0..<100).map { 200 * round + 2 * $0 + 1 }
                try await client.send(ids.map { .request($0, "/") })
                events += await client.events()
                try await client.send(ids.map { .cancel($0) })
            }
            #expect(running.load(ordering: .relaxed) == 256)
            #expect(events.count { $0.hasSuffix("reset 7") } == 400 - 256)
        }
    }

    @Test func `requests count against the client's limit of connections`() throws {
        var settings = HTTPServerSettings()
        settings.maxConnectionsPerClient = 2
        try serveHTTP2(slowly, settings: settings) { client, _ in
            try await client.send([.request(1, "/", slow), .request(3, "/")])
            #expect(await client.events() == ["3 reset 7"])
        }
    }

    enum Flood: CaseIterable {
        case rapidReset, provokedReset, ping, settings, emptyData, windowUpdate, continuation
        /// Before 1.72, nghttp2's own limit only sends GOAWAY, and then stops counting resets.
        case resetAfterGoAway

        func frames(_ round: Int) -> [Frame] {
            let id = 2 * round + 1
            let upload = round == 0 ? [Frame.request(1, "/echo", method: "PUT")] : []
            return switch self {
            case .rapidReset: [.request(id, "/"), .cancel(id)]
            case .provokedReset: [.request(id, "/", slow), .data(id, "after the end")]
            case .ping: [Frame(kind: .ping, payload: Array(repeating: 0, count: 8))]
            case .settings: [Frame(kind: .settings)]
            case .emptyData: upload + [.data(1, "")]
            case .windowUpdate: upload + [.window(1, by: 1)]
            case .continuation: [Frame(kind: round == 0 ? .headers : .continuation, stream: 1)]
            case .resetAfterGoAway:
                round == 0 ? [.request(1, "/", slow), .request(3, "/", slow)] : [.cancel(3)]
            }
        }
    }

    @Test(arguments: Flood.allCases)
    func `a flood ends the connection`(flood: Flood) throws {
        try serveHTTP2(slowly) { client, _ in
            var events: [String] = []
            for batch in 0..<60 where events.last != "closed" {
                try await client.send((100 * batch..<100 * batch + 100).flatMap(flood.frames))
                events = await client.events()
            }
            #expect(events.last == "closed")
        }
    }

    /// If nghttp2 parsed these frames, a short one could abort the process (CVE-2026-27135), and
    /// before 1.71, each could allocate a stream until the client acknowledges our settings.
    @Test func `priority updates are ignored, even malformed ones`() throws {
        try serveHTTP2 { client, _ in
            try await client.send([
                Frame(kind: .priorityUpdate, payload: Frame.word(3) + Array("u=0".utf8)),
                Frame(kind: .priorityUpdate, payload: [0]), .request(1, "/size/1"),
            ])
            #expect(await client.events() == ["1 200", "1 end"])
        }
    }

    @Test func `many requests on one connection are not a flood`() throws {
        try serveHTTP2 { client, _ in
            for batch in 0..<60 {
                try await client.send((0..<100).map { .request(200 * batch + 2 * $0 + 1, "/none") })
                #expect(await client.events().count == 200)
            }
        }
    }

    @Test func `a large head gets 431, and a compression bomb ends the connection`() throws {
        try serveHTTP2 { client, _ in
            let header = Frame.literal("a", String(repeating: "b", count: 4_000), isIndexed: true)
            // The first entry of the dynamic table has the index 62 (RFC 7541 §2.3.3).
            let again: UInt8 = 0x80 | 62
            try await client.send([.request(1, "/", header + Array(repeating: again, count: 20))])
            #expect(await client.events() == ["1 431", "1 end"])
            try await client.send([.request(3, "/", Array(repeating: again, count: 10_000))])
            #expect(await client.events() == ["closed"])
        }
    }

    @Test(arguments: [100_000, 1_000_000])
    func `a window that stays shut loses its stream when memory is low`(size: Int) throws {
        try serveHTTP2(isLowOnMemory: true) { client, _ in
            try await client.send([.request(1, "/size/\(size)")])
            #expect(await client.events(for: .seconds(61)) == ["1 200", "1 reset 2"])
        }
    }

    @Test func `a client that doesn't read loses its connection when memory is low`() throws {
        try serveHTTP2(capacity: 1_000, isLowOnMemory: true) { client, server in
            try await client.send([.request(1, "/size/1000000"), .window(1, by: 1 << 30)])
            try await client.stream.loop.sleep(for: .seconds(61))
            #expect(server.connectionCount == 0)
        }
    }

    @Test func `a stalled upload gets 408`() throws {
        try serveHTTP2 { client, _ in
            try await client.send([.request(1, "/echo", method: "PUT")])
            #expect(await client.events(for: .seconds(33)) == ["1 408", "1 end", "1 reset 0"])
        }
    }

    @Test func `pings don't keep an idle connection open`() throws {
        try serveHTTP2 { client, _ in
            try await client.send([.request(1, "/none")])
            #expect(await client.events(for: .seconds(50)) == ["1 404", "1 end"])
            try await client.send(Flood.ping.frames(0))
            #expect(await client.events(for: .seconds(11)) == ["goaway 0", "closed"])
        }
    }
}
