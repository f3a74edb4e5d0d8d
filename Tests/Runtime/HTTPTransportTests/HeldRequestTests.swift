import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives
import Synchronization
import Testing

/// Tests of long polling.
@Suite struct HeldRequestTests {
    /// Holds the first request for a minute, and answers every other one.
    private final class LongPollAPI: Sendable {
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
                    held.onRelease { self.state.withLock { $0.releases += 1 } }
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
    func `a held request is answered when it is woken, and the connection is reused`()
        throws
    {
        let api = LongPollAPI()
        try serve(api.responder) { client, _, _ in
            try await client.send(Self.request)
            let loop = client.stream.loop
            try await loop.sleep(for: .seconds(20))
            #expect(api.answers == 0)
            let began = loop.now
            api.held?.wake()
            #expect(try await client.read(until: "waited").hasSuffix("waited"))
            #expect(loop.now - began < .seconds(1))
            #expect(api.releases == 1)
            for _ in 0..<2 {
                // Check again after the first request's deadline.
                try await loop.sleep(for: .seconds(30))
                try await client.send(Self.request)
                #expect(try await client.read(until: "fresh").hasSuffix("fresh"))
            }
        }
    }

    @Test func `a held request that is never woken is answered at its deadline`() throws {
        let api = LongPollAPI()
        try serve(api.responder) { client, _, _ in
            let began = client.stream.loop.now
            try await client.send(Self.request)
            #expect(try await client.read(until: "waited").hasSuffix("waited"))
            #expect(client.stream.loop.now - began >= .seconds(60))
            #expect(api.releases == 1)
        }
    }

    @Test func `a client that disconnects releases its held request`() throws {
        let api = LongPollAPI()
        try serve(api.responder) { client, _, server in
            try await client.send(Self.request)
            let loop = client.stream.loop
            try await loop.sleep(for: .seconds(5))
            #expect(server.connectionCount == 1)
            client.stream.close()
            try await loop.sleep(for: .seconds(1))
            #expect(server.connectionCount == 0)
            #expect(api.releases == 1)
            #expect(api.answers == 0)
        }
    }

    @Test func `a pipelined request causes the held one to be answered first`() throws {
        let api = LongPollAPI()
        try serve(api.responder) { client, _, _ in
            try await client.send(Self.request)
            try await client.stream.loop.sleep(for: .seconds(5))
            try await client.send(Self.request)
            let text = try await client.read(until: "fresh")
            #expect(text.contains("waited"))
        }
    }
}
