import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives
import Synchronization
import Testing

/// Requests that wait for something to happen.
@Suite struct HeldRequestTests {
    /// Holds the first request for a minute, and answers every other one.
    private final class Door: Sendable {
        private struct State {
            var held: HeldRequest?
            var releases = 0
            var answers = 0
        }

        private let state = Mutex(State())

        var held: HeldRequest? { self.state.withLock { $0.held } }
        var releases: Int { self.state.withLock { $0.releases } }
        var answers: Int { self.state.withLock { $0.answers } }

        var responder: Responding {
            Responding { request, exchange in
                let isFirst = self.held == nil
                if isFirst, let held = exchange.hold(until: exchange.loop.now + .seconds(60)) {
                    held.whenOver { self.state.withLock { $0.releases += 1 } }
                    return self.state.withLock { $0.held = held }
                }
                self.state.withLock { $0.answers += 1 }
                let text = request.heldUntil == nil ? "fresh" : "waited"
                try await exchange.respond(OutgoingResponse(.ok), body: Array(text.utf8))
            }
        }
    }

    private static let request = "GET / HTTP/1.1\r\nHost: a\r\n\r\n"

    @Test
    func `a request that waits is answered as soon as it is woken, and the connection goes on`()
        throws
    {
        let door = Door()
        try serve(door.responder) { client, _, _ in
            try await client.send(Self.request)
            let loop = client.stream.loop
            try await loop.sleep(for: .seconds(20))
            #expect(door.answers == 0)
            let began = loop.now
            door.held?.wake()
            #expect(try await client.read(until: "waited").hasSuffix("waited"))
            #expect(loop.now - began < .seconds(1))
            #expect(door.releases == 1)
            for _ in 0..<2 {
                // Once the time of the first request is over, too.
                try await loop.sleep(for: .seconds(30))
                try await client.send(Self.request)
                #expect(try await client.read(until: "fresh").hasSuffix("fresh"))
            }
        }
    }

    @Test func `a request that nobody wakes is answered when its time is over`() throws {
        let door = Door()
        try serve(door.responder) { client, _, _ in
            let began = client.stream.loop.now
            try await client.send(Self.request)
            #expect(try await client.read(until: "waited").hasSuffix("waited"))
            #expect(client.stream.loop.now - began >= .seconds(60))
            #expect(door.releases == 1)
        }
    }

    @Test func `a client that goes away leaves nothing behind, and needs no answer`() throws {
        let door = Door()
        try serve(door.responder) { client, _, server in
            try await client.send(Self.request)
            let loop = client.stream.loop
            try await loop.sleep(for: .seconds(5))
            #expect(server.connectionCount == 1)
            client.stream.close()
            try await loop.sleep(for: .seconds(1))
            #expect(server.connectionCount == 0)
            #expect(door.releases == 1)
            #expect(door.answers == 0)
        }
    }

    @Test func `a client that sends more gets the answer that it waits for first`() throws {
        let door = Door()
        try serve(door.responder) { client, _, _ in
            try await client.send(Self.request)
            try await client.stream.loop.sleep(for: .seconds(5))
            try await client.send(Self.request)
            let text = try await client.read(until: "fresh")
            #expect(text.contains("waited"))
        }
    }
}
