import Cryptography
import IORuntime
import MemoryIO
import Primitives
import TestSupport
import Testing

@Suite struct TLSChannelTests {
    private let clientSecurity: TLSChannelSecurity
    private let serverSecurity: TLSChannelSecurity

    init() throws {
        let fixture = try TLSFixture(clusterByte: 0xcc)
        self.clientSecurity = try fixture.peers(1)
        self.serverSecurity = try fixture.peers(2)
    }

    private func handshake(
        capacity: Int = 65_536, prepare: (MemoryStream, MemoryStream) -> Void = { _, _ in }
    ) -> Handshake {
        Handshake(
            self.clientSecurity, as: .client(of: NodeID(2)), with: self.serverSecurity,
            capacity: capacity, prepare: prepare)
    }

    private static func noise(_ count: Int, seed: UInt64) -> [UInt8] {
        var random = SeededGenerator(seed: seed)
        return (0..<count).map { _ in UInt8(truncatingIfNeeded: random.next()) }
    }

    private static func catching(
        _ work: () async throws(StreamError) -> Void
    ) async -> StreamError? {
        do throws(StreamError) {
            try await work()
            return nil
        } catch { return error }
    }

    @Test func `only the two ends of one connection share a binding`() throws {
        let (first, second) = (self.handshake(), self.handshake())
        let bindings = try [first.client, first.server, second.client].map { try $0.get().binding }
        #expect(bindings[0]?.count == 32)
        #expect(bindings[0] == bindings[1])
        #expect(bindings[0] != bindings[2])
    }

    @Test(.ci, arguments: [1_000, 7_777, 300_000])
    func `large transfers in both directions pass through a narrow pipe`(capacity: Int) throws {
        let handshake = self.handshake(capacity: capacity)
        let client = try handshake.client.get()
        let server = try handshake.server.get()
        let up = Self.noise(700_001, seed: 1)
        let down = Self.noise(500_003, seed: 2)
        let received = Box<(atServer: [UInt8], atClient: [UInt8])>(([], []))
        let loop = handshake.loop
        try loop.run {
            let deadline = loop.now + .seconds(100)
            let error = await Self.catching { () throws(StreamError) in
                let sending = loop.spawn {
                    let error = await Self.catching { () throws(StreamError) in
                        try await client.write(up, by: deadline)
                        client.finishWriting()
                    }
                    #expect(error == nil)
                }
                let answering = loop.spawn {
                    let error = await Self.catching { () throws(StreamError) in
                        try await server.write(down, by: deadline)
                        server.finishWriting()
                    }
                    #expect(error == nil)
                }
                let reading = loop.spawn {
                    let error = await Self.catching { () throws(StreamError) in
                        received.value.atClient = try await client.readAll(by: deadline)
                    }
                    #expect(error == nil)
                }
                received.value.atServer = try await server.readAll(by: deadline)
                await sending.finished()
                await answering.finished()
                await reading.finished()
            }
            #expect(error == nil)
        }
        #expect(received.value.atServer == up)
        #expect(received.value.atClient == down)
    }

    @Test func `buffered output is sent while the writer only reads`() throws {
        let handshake = self.handshake(capacity: 5_000)
        let client = try handshake.client.get()
        let server = try handshake.server.get()
        let request = Self.noise(100_000, seed: 3)
        let loop = handshake.loop
        let answer = Box<[UInt8]>([])
        try loop.run {
            let deadline = loop.now + .seconds(10)
            let serving = loop.spawn {
                let error = await Self.catching { () throws(StreamError) in
                    let read = try await server.readAll(limit: request.count, by: deadline)
                    #expect(read == request)
                    try await server.write([1, 2, 3], by: deadline)
                }
                #expect(error == nil)
            }
            let error = await Self.catching { () throws(StreamError) in
                let taken = try client.writeNow(request, inPiecesOf: request.count)
                #expect(taken == request.count)
                answer.value = try await client.readAll(limit: 3, by: deadline)
            }
            #expect(error == nil)
            await serving.finished()
        }
        #expect(answer.value == [1, 2, 3])
    }

    @Test func `a writer without a reader times out`() throws {
        let handshake = self.handshake(capacity: 5_000)
        let client = try handshake.client.get()
        let loop = handshake.loop
        let error = Box<StreamError?>(nil)
        try loop.run {
            error.value = await Self.catching { () throws(StreamError) in
                try await client.write(
                    [UInt8](repeating: 1, count: 1_000_000), by: loop.now + .seconds(3))
            }
        }
        #expect(error.value == .deadlineExceeded)
        #expect(loop.now >= MemoryLoop.start + .seconds(3))
    }

    @Test func `many short buffers share one record`() throws {
        let handshake = self.handshake()
        let client = try handshake.client.get()
        let server = try handshake.server.get()
        let before = handshake.streams.client.outgoing.count
        let pieces = (0..<100).map { [UInt8](repeating: UInt8($0), count: 10) }
        let joined = Array(pieces.joined())
        let loop = handshake.loop
        let received = Box<[UInt8]>([])
        try loop.run {
            let error = await Self.catching { () throws(StreamError) in
                let taken = try client.writeNow(joined, inPiecesOf: 10)
                #expect(taken == 1_000)
                received.value = try await server.readAll(
                    limit: 1_000, by: loop.now + .seconds(1))
            }
            #expect(error == nil)
        }
        #expect(received.value == joined)
        let overhead = 22
        #expect(handshake.streams.client.outgoing.count - before == 1_000 + overhead)
    }

    @Test func `a half-close is seen, and the other direction stays open`() throws {
        let handshake = self.handshake()
        let client = try handshake.client.get()
        let server = try handshake.server.get()
        let loop = handshake.loop
        try loop.run {
            let deadline = loop.now + .seconds(1)
            let error = await Self.catching { () throws(StreamError) in
                try await client.write([1], by: deadline)
                client.finishWriting()
                #expect(try await server.readAll(by: deadline) == [1])
                try await server.write([2, 3], by: deadline)
                server.finishWriting()
                #expect(try await client.readAll(by: deadline) == [2, 3])
            }
            #expect(error == nil)
            let late = await Self.catching { () throws(StreamError) in
                try await client.write([4], by: deadline)
            }
            #expect(late == .closed)
        }
    }

    @Test func `truncation is distinguished from a clean close`() throws {
        let handshake = self.handshake()
        let client = try handshake.client.get()
        let server = try handshake.server.get()
        let loop = handshake.loop
        let error = Box<StreamError?>(nil)
        try loop.run {
            let deadline = loop.now + .seconds(1)
            error.value = await Self.catching { () throws(StreamError) in
                try await client.write([1], by: deadline)
                handshake.streams.client.finishWriting()
                _ = try await server.readAll(by: deadline)
            }
        }
        #expect(error.value == .endedEarly)
    }

    @Test func `closing wakes waiters`() throws {
        let handshake = self.handshake(capacity: 5_000)
        let client = try handshake.client.get()
        let loop = handshake.loop
        let errors = Box<[StreamError?]>([])
        try loop.run {
            let deadline = loop.now + .seconds(50)
            let writing = loop.spawn {
                let error = await Self.catching { () throws(StreamError) in
                    try await client.write([UInt8](repeating: 1, count: 500_000), by: deadline)
                }
                errors.value.append(error)
            }
            let reading = loop.spawn {
                let error = await Self.catching { () throws(StreamError) in
                    try await client.readable(by: deadline)
                }
                errors.value.append(error)
            }
            loop.spawn { client.close() }
            await writing.finished()
            await reading.finished()
        }
        #expect(errors.value == [.closed, .closed])
        #expect(loop.now < MemoryLoop.start + .seconds(1))
    }

    @Test func `an error on one connection does not leak into another`() throws {
        let good = self.handshake()
        let bad = self.handshake()
        let client = try good.client.get()
        let server = try good.server.get()
        let broken = try bad.server.get()
        bad.streams.client.outgoing.flip = (bad.streams.client.outgoing.count + 10, 1)
        let badClient = try bad.client.get()
        let error = Box<StreamError?>(nil)
        try bad.loop.run {
            error.value = await Self.catching { () throws(StreamError) in
                try await badClient.write([1, 2, 3], by: bad.loop.now + .seconds(1))
                _ = try await broken.readAll(limit: 3, by: bad.loop.now + .seconds(1))
            }
        }
        #expect(error.value == .insecure("decryption failed or bad record mac"))
        let received = Box<[UInt8]>([])
        try good.loop.run {
            _ = await Self.catching { () throws(StreamError) in
                try await client.write([7], by: good.loop.now + .seconds(1))
                received.value = try await server.readAll(
                    limit: 1, by: good.loop.now + .seconds(1))
            }
        }
        #expect(received.value == [7])
    }

    @Test(.ci) func `a flipped bit anywhere is an error, never wrong data or a trap`() throws {
        var random = SeededGenerator(seed: 9)
        let message = Self.noise(40_000, seed: 10)
        for _ in 0..<150 {
            let position = Int.random(in: 0..<44_000, using: &random)
            let bits = UInt8(1) << UInt8.random(in: 0..<8, using: &random)
            let isUpward = Bool.random(using: &random)
            let handshake = self.handshake { client, server in
                (isUpward ? client : server).outgoing.flip = (position, bits)
            }
            guard case .success(let client) = handshake.client,
                case .success(let server) = handshake.server
            else { continue }
            let (sender, receiver) = isUpward ? (client, server) : (server, client)
            let received = Box<[UInt8]>([])
            let error = Box<StreamError?>(nil)
            try handshake.loop.run {
                error.value = await Self.catching { () throws(StreamError) in
                    let deadline = handshake.loop.now + .seconds(1)
                    try await sender.write(message, by: deadline)
                    sender.finishWriting()
                    received.value = try await receiver.readAll(by: deadline)
                }
            }
            let isWhole = received.value == message
            let stream = isUpward ? handshake.streams.client : handshake.streams.server
            #expect(isWhole == (stream.outgoing.count <= position))
            #expect((error.value == nil) == isWhole)
        }
    }
}
