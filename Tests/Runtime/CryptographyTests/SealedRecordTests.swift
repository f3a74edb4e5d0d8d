import Cryptography
import IORuntime
import MemoryIO
import Primitives
import Testing

/// Tests of already encrypted payloads that are interleaved with TLS records.
@Suite struct SealedRecordTests {
    private let clientSecurity: TLSChannelSecurity
    private let serverSecurity: TLSChannelSecurity

    init() throws {
        let fixture = try TLSFixture(clusterByte: 0xcd)
        self.clientSecurity = try fixture.peers(1)
        self.serverSecurity = try fixture.peers(2)
    }

    private func handshake(capacity: Int) -> Handshake {
        Handshake(
            self.clientSecurity, as: .client(of: NodeID(2)), with: self.serverSecurity,
            capacity: capacity)
    }

    private static func noise(_ count: Int, seed: UInt64) -> [UInt8] {
        var random = SeededGenerator(seed: seed)
        return (0..<count).map { _ in UInt8(truncatingIfNeeded: random.next()) }
    }

    /// What one side sends: plain bytes followed by a sealed payload.
    private struct Saying: Equatable {
        var plain: [UInt8]
        var payload: [UInt8]
        var isAuthenticated = true

        init(_ plain: [UInt8], _ payload: [UInt8]) {
            self.plain = plain
            self.payload = payload
        }

        init(_ plainBytes: Int, _ payloadBytes: Int, seed: UInt64) {
            self.plain = SealedRecordTests.noise(plainBytes, seed: seed)
            self.payload = SealedRecordTests.noise(payloadBytes, seed: seed + 100)
        }
    }

    private static func send(
        _ saying: Saying, over channel: any SecureChannel, by deadline: Instant
    ) async throws(StreamError) {
        guard let passage = channel.sealedRecords else { throw .closed }
        while try !passage.writeNow(
            saying.plain[...], thenSealed: saying.payload[...],
            isAuthenticated: saying.isAuthenticated)
        {
            try await channel.writable(by: deadline)
        }
    }

    /// Reads messages with the lengths of `expected`.
    private static func receive(
        like expected: Saying, from channel: any SecureChannel, by deadline: Instant
    ) async throws(StreamError) -> Saying {
        var plain: [UInt8] = []
        if !expected.plain.isEmpty {
            plain = try await channel.readAll(limit: expected.plain.count, by: deadline)
        }
        guard let passage = channel.sealedRecords else { throw .closed }
        var payload = [UInt8](repeating: 0, count: expected.payload.count)
        var filled = 0
        while filled < payload.count {
            if let count = try Self.readNow(passage, like: expected, into: &payload, from: filled) {
                filled += count
            } else {
                try await channel.readable(by: deadline)
            }
        }
        return Saying(plain, payload)
    }

    private static func readNow(
        _ passage: any SealedRecordTransport, like expected: Saying, into payload: inout [UInt8],
        from filled: Int
    ) throws(StreamError) -> Int? {
        let result: Result<Int?, StreamError> = payload.withUnsafeMutableBytes { destination in
            do throws(StreamError) {
                return .success(
                    try passage.readSealedNow(
                        into: destination, from: filled, isAuthenticated: expected.isAuthenticated))
            } catch { return .failure(error) }
        }
        return try result.get()
    }

    /// Sends everything from the client, and returns what the server read until it finished or
    /// failed.
    private static func carry(
        _ sayings: [Saying], expecting expected: [Saying]? = nil, over handshake: Handshake,
        meanwhile change: @escaping @Sendable (MemoryPipe) -> Void = { _ in }
    ) throws -> (read: [Saying], error: StreamError?) {
        let (client, server) = (try handshake.client.get(), try handshake.server.get())
        let loop = handshake.loop
        let pipe = Box(handshake.streams.client.outgoing)
        let read = Box<[Saying]>([])
        let failure = Box<StreamError?>(nil)
        try loop.run {
            let deadline = loop.now + .seconds(10)
            let sending = loop.spawn {
                do throws(StreamError) {
                    for saying in sayings {
                        try await Self.send(saying, over: client, by: deadline)
                    }
                } catch {}
            }
            // The small pipes need a reader before all is sent.
            if pipe.value.capacity > 1 << 20 {
                await sending.finished()
                change(pipe.value)
            }
            do throws(StreamError) {
                for saying in expected ?? sayings {
                    read.value.append(
                        try await Self.receive(like: saying, from: server, by: deadline))
                }
            } catch { failure.value = error }
            server.close()
            await sending.finished()
        }
        return (read.value, failure.value)
    }

    private static let sayings = [
        Saying(28, 131_072, seed: 1), Saying(0, 16_384, seed: 2), Saying(4_096, 70_001, seed: 3),
        Saying(1, 1, seed: 4), Saying(900, 131_072, seed: 5), Saying(28, 131_072, seed: 6),
    ]

    @Test(arguments: [999, 7_777, 300_000, 4_000_000])
    func `payloads arrive between plain bytes, however narrow the pipe`(capacity: Int) throws {
        let handshake = self.handshake(capacity: capacity)
        let (read, error) = try Self.carry(Self.sayings, over: handshake)
        #expect(error == nil)
        #expect(read == Self.sayings)
    }

    @Test func `a payload is sent unencrypted after a 21-byte header`() throws {
        let handshake = self.handshake(capacity: 4_000_000)
        let before = handshake.streams.client.outgoing.count
        let saying = Saying(0, 50_000, seed: 7)
        let wire = Box<[UInt8]>([])
        _ = try Self.carry([saying], over: handshake) { wire.value = $0.bytes }
        #expect(handshake.streams.client.outgoing.count - before == 50_021)
        #expect(wire.value.prefix(5) == [0, 0, 0, 0xc3, 0x50])
        #expect(wire.value.dropFirst(21) == saying.payload[...])
    }

    @Test func `a flipped bit anywhere is an error`() throws {
        var random = SeededGenerator(seed: 8)
        let saying = Saying(0, 20_000, seed: 9)
        let places =
            Array(0..<21) + (0..<40).map { _ in Int.random(in: 21..<20_021, using: &random) }
        for place in places {
            let (read, error) = try Self.carry(
                [saying], over: self.handshake(capacity: 4_000_000)
            ) { $0.bytes[place] ^= 1 << UInt8(place % 8) }
            #expect(read.isEmpty && error != nil, "byte \(place)")
        }
    }

    @Test func `a payload goes unverified only if both sides say so`() throws {
        let strict = Saying(0, 20_000, seed: 12)
        var lax = strict
        lax.isAuthenticated = false
        for (sent, expected) in [(lax, strict), (strict, lax)] {
            let (_, error) = try Self.carry(
                [sent], expecting: [expected], over: self.handshake(capacity: 4_000_000))
            #expect(error == .insecure("sealed record failed authentication"))
        }
        let (read, _) = try Self.carry([lax, strict], over: self.handshake(capacity: 4_000_000)) {
            $0.bytes[21] ^= 1
        }
        lax.payload[0] ^= 1
        #expect(read.map(\.payload) == [lax.payload, strict.payload])
    }

    @Test func `a block takes one write, and TLS reads at most 1 KiB of it`() throws {
        let handshake = self.handshake(capacity: 4_000_000)
        let (client, server) = (try handshake.client.get(), try handshake.server.get())
        let (loop, stream) = (handshake.loop, handshake.streams.client)
        let first = Saying([1], [2])
        let block = Saying([3], [UInt8](repeating: 4, count: SealedRecord.payloadLimitBytes))
        let writesBefore = stream.writes.count
        try loop.run {
            let deadline = loop.now + .seconds(1)
            try await Self.send(first, over: client, by: deadline)
            _ = try await Self.receive(like: first, from: server, by: deadline)
            try await Self.send(block, over: client, by: deadline)
            _ = try await server.readAll(limit: 1, by: deadline)
        }
        #expect(stream.writes.count - writesBefore == 2)
        let readAhead = block.payload.count - stream.outgoing.bytes.count
        #expect(readAhead <= 1_024)
    }

    @Test func `TLS reads ahead again once sealed records have stopped`() throws {
        let handshake = self.handshake(capacity: 4_000_000)
        let (client, server) = (try handshake.client.get(), try handshake.server.get())
        let (loop, first) = (handshake.loop, Saying([1], [2]))
        let message = [UInt8](repeating: 3, count: 5_000)
        try loop.run {
            let deadline = loop.now + .seconds(1)
            try await Self.send(first, over: client, by: deadline)
            _ = try await Self.receive(like: first, from: server, by: deadline)
            try await client.write(message, by: deadline)
            _ = try await server.readAll(limit: message.count, by: deadline)
            for _ in 0..<3 { try await client.write(message, by: deadline) }
            _ = try await server.readAll(limit: 1, by: deadline)
        }
        #expect(handshake.streams.client.outgoing.bytes.isEmpty)
    }

    @Test func `a record without payload in its tag has its own nonce and place`() throws {
        var lax = Saying([], [1])
        lax.isAuthenticated = false
        let (read, error) = try Self.carry([lax, lax], over: self.handshake(capacity: 4_000_000)) {
            let first = Array($0.bytes.prefix(22))
            $0.bytes = first + first
        }
        #expect(read.count == 1)
        #expect(error == .insecure("sealed record failed authentication"))
    }

    @Test func `records cannot be reordered, dropped or replayed`() throws {
        let sayings = [Saying(0, 20_000, seed: 10), Saying(0, 20_000, seed: 11)]
        let size = 20_021
        let changes: [@Sendable (inout [UInt8]) -> Void] = [
            { $0 = Array($0[size...] + $0[..<size]) },
            { $0.removeFirst(size) },
            { $0.replaceSubrange(size..<2 * size, with: $0[..<size]) },
        ]
        let refused = StreamError.insecure("sealed record failed authentication")
        for (number, change) in changes.enumerated() {
            let (read, error) = try Self.carry(
                sayings, over: self.handshake(capacity: 4_000_000)
            ) { change(&$0.bytes) }
            #expect(error == refused)
            #expect(read.count == (number == 2 ? 1 : 0))
        }
    }

    @Test func `an unexpected or missing sealed record fails the channel`()
        throws
    {
        for comes in [true, false] {
            let handshake = self.handshake(capacity: 4_000_000)
            let (client, server) = (try handshake.client.get(), try handshake.server.get())
            let loop = handshake.loop
            let failure = Box<StreamError?>(nil)
            try loop.run {
                let deadline = loop.now + .seconds(1)
                do throws(StreamError) {
                    if comes {
                        try await Self.send(Saying([], [1, 2, 3]), over: client, by: deadline)
                        _ = try await server.readAll(limit: 3, by: deadline)
                    } else {
                        try await client.write([1, 2, 3], by: deadline)
                        _ = try await Self.receive(
                            like: Saying([], [1, 2, 3]), from: server, by: deadline)
                    }
                } catch { failure.value = error }
            }
            #expect(
                failure.value
                    == .insecure(
                        comes
                            ? "unexpected sealed record"
                            : "missing sealed record"))
        }
    }
}
