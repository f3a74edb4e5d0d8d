import ChunkProtocol
import ChunkStore
import ChunkSupport
import IORuntime
import PeerTransport
import Primitives
import SimulatedRuntime
import StoreNode
import Telemetry
import Testing
import Wire

/// Records that are written with direct I/O, in place and concurrently, or joined into one write.
struct LargeWriteTests {
    private static let chunks = (1...4).map { TestChunk($0, plainBytes: 132_000) }

    /// Runs `work` while a commit is under way, so that its jobs form one group.
    private static func inOneGroup(
        _ store: ChunkStore, _ machine: StoreMachine, _ work: [@Sendable () async -> Void],
        behind first: TestChunk = TestChunk(99)
    ) async {
        let loop = machine.node.environment.loops[0]
        machine.node.disk.conditions.syncTime = .milliseconds(20)...(.milliseconds(20))
        await withTaskGroup(of: Void.self) { group in
            group.addTask { _ = await store.put(first) }
            for job in work {
                try? await loop.sleep(for: .milliseconds(2))
                group.addTask { await job() }
            }
        }
    }

    /// Puts all chunks in one group, and notes those that are acknowledged.
    private static func putAll(
        _ store: ChunkStore, _ machine: StoreMachine, _ stored: Notes<TestChunk>,
        corrupting corrupt: ChunkName? = nil
    ) async {
        var work: [@Sendable () async -> Void] = []
        for chunk in Self.chunks {
            let body: [[UInt8]] = chunk.name == corrupt ? [[0], chunk.sealed] : chunk.body
            work.append { if await store.put(chunk.request, body) == .stored { stored.add(chunk) } }
        }
        await Self.inOneGroup(store, machine, work)
    }

    @Test func `a chunk that was received into its record is verified, and never copied`() {
        StoreMachine().runDisks { store in
            let (chunk, kind) = (Self.chunks[0], StoreCallKind.putChunks)
            let head = PutChunksRequest(chunks: [chunk.request]).encoded
            let headroom = try #require(StoreNode.headroom(forKind: kind, head: head))
            for expected in [PutChunkResponse.checksumMismatch(frame: 1), .stored] {
                let body = AlignedBody(headroomBytes: headroom, sizeBytes: chunk.sealed.count)
                body.bytes.copyBytes(from: chunk.sealed)
                if expected != .stored { body.bytes[70_000] ^= 1 }
                var request = PeerRequest(kind: kind, head: head)
                request.alignedBody = body
                let reply = await StoreNode(store: store).answer(request, from: NodeID(2))
                let response = PeerResponse(head: PutChunksResponse(chunks: [expected]).encoded)
                #expect(reply == .response(response))
            }
            let isSame = await store.copy(of: chunk.name).1 == chunk.sealed
            #expect(isSame)
            #expect(store.counters.bytesCopied.value == 0)
        }
    }

    @Test(arguments: [200_000, 3_000_000])
    func `reused memory leaves nothing in the padding, and a second write keeps the first header`(
        size: Int
    ) throws {
        func filled(_ count: Int, with byte: UInt8) -> AlignedBody {
            let body = AlignedBody(headroomBytes: 1, sizeBytes: count)
            body.bytes.initializeMemory(as: UInt8.self, repeating: byte)
            return body
        }
        let machine = StoreMachine()
        let file = try machine.files.open("/file", .create)
        let padding = [UInt8](repeating: 0, count: 4095 - size % 4096)
        _ = filled(size + padding.count, with: 0xEE)
        let body = filled(size, with: 7)
        for header: UInt8 in [1, 2] {
            try body.write(after: [header], to: file, at: 0)
            #expect(try file.read(2, at: 0) == [header, 7])
            #expect(try file.read(4096, at: UInt64(size + 1)) == padding)
        }
        let start = try #require(body.bytes.baseAddress)
        let first = withExtendedLifetime(body) { (start - 1).load(as: UInt8.self) }
        #expect(first == 1)
        withExtendedLifetime(machine) { file.close() }
    }

    @Test func `a group is written two records at a time, with one copy and one sync`() {
        let machine = StoreMachine()
        machine.run { store in
            machine.node.durations.lanes[.chunkDisk(0)] = .seconds(1)
            let (stored, begun) = (Notes<TestChunk>(), machine.node.environment.now)
            await Self.putAll(store, machine, stored)
            // The earlier commit, the reservation, two rounds of writes, and the commit.
            #expect(machine.node.environment.now - begun < .seconds(6))
            #expect(stored.all.count == 4)
            #expect(store.counters.concurrentWrites.value == 4)
            #expect(store.counters.syncs.value == 2)
            #expect(store.counters.bytesCopied.value == UInt64(4 * Self.chunks[0].sealed.count))
        }
    }

    @Test(arguments: [0, 3])
    func `a reservation that stays empty is reclaimed, and hides no other record`(bad: Int) throws {
        let (machine, stored) = (StoreMachine(), Notes<TestChunk>())
        machine.run { store in
            await Self.putAll(store, machine, stored, corrupting: Self.chunks[bad].name)
            await store.maintenanceFinished()
            #expect(store.counters.bytesReclaimed.value == 135_168)
        }
        #expect(stored.all.count == 3)
        for rebuilds: UInt64 in [0, 1] {
            machine.run { store in
                #expect(store.counters.indexRebuilds.value == rebuilds)
                for chunk in stored.all { #expect(await store.holds(chunk)) }
                #expect(await store.read(Self.chunks[bad]).0 == .missing)
            }
            try machine.loseIndex()
        }
    }

    @Test func `acknowledged records behind a hole survive a power cut at any disk operation`() {
        var acknowledged: Set<Int> = []
        for count in 0..<60 {
            let (machine, stored) = (StoreMachine(seed: UInt64(count)), Notes<TestChunk>())
            machine.run { store in
                machine.node.die(.powerCut, afterDiskOperations: count)
                await Self.putAll(store, machine, stored, corrupting: Self.chunks[1].name)
                if machine.node.isRunning { machine.node.powerCut() }
            }
            machine.run { store in
                for chunk in stored.all { #expect(await store.holds(chunk), "after \(count)") }
            }
            acknowledged.insert(stored.all.count)
            machine.simulator.discard()
            if acknowledged.contains(3) { break }
        }
        #expect(acknowledged == [0, 3])
    }

    @Test func `a failed sync acknowledges no record of its group`() {
        let (machine, stored) = (StoreMachine(), Notes<TestChunk>())
        machine.run { store in
            #expect(await store.put(TestChunk(98)) == .stored)
            await store.maintenanceFinished()
            machine.node.disk.failingSync = 1
            await Self.putAll(store, machine, stored)
            #expect(store.counters.concurrentWrites.value == 4)
            #expect(stored.all.isEmpty)
        }
    }

    @Test func `a commit fails if the sync of a hole has consumed the disk's error`() {
        let machine = StoreMachine()
        machine.run { store in
            #expect(await store.put(TestChunk(98)) == .stored)
            await store.maintenanceFinished()
            machine.node.durations.lanes[.chunkDisk(0)] = .seconds(1)
            try await store.delete([TestChunk(98).name])
            machine.node.disk.failingSync = 0
            // The commit begins before the hole's sync fails, and syncs after it.
            try await machine.node.environment.loops[0].sleep(for: .milliseconds(700))
            #expect(await store.failure == nil)
            #expect(await store.put(TestChunk(99)) != .stored)
        }
    }

    @Test func `a write error fails only its own reservations, and a retry succeeds`() throws {
        let (machine, stored) = (StoreMachine(), Notes<TestChunk>())
        machine.run { store in
            await store.maintenanceFinished()
            machine.node.durations.lanes[.chunkDisk(0)] = .seconds(1)
            let loop = machine.node.environment.loops[0]
            await withTaskGroup(of: Void.self) { group in
                group.addTask { await Self.putAll(store, machine, stored) }
                // The first two writes end after three seconds.
                try? await loop.sleep(for: .milliseconds(2_700))
                machine.node.disk.conditions[.failedWrite] = 1
                try? await loop.sleep(for: .seconds(1))
                machine.node.disk.conditions[.failedWrite] = 0
            }
            #expect(stored.all.count == 2)
            #expect(await store.put(Self.chunks[0]) == .stored)
        }
        try machine.loseIndex()
        machine.run { store in
            var held: [Bool] = []
            for chunk in Self.chunks { held.append(await store.holds(chunk)) }
            #expect(held == [true, false, true, true])
        }
    }

    @Test func `recovery frees unwritten reservations, but no other bytes`() throws {
        let (machine, chunk) = (StoreMachine(), Self.chunks[0])
        machine.run { store in #expect(await store.put(chunk) == .stored) }
        let file = try machine.files.open(machine.segments[0], .update)
        try file.preallocate(0..<1_048_576)
        try file.truncate(to: 1_048_576)
        try file.write([1], at: 300_000)
        let before = machine.node.disk.usedBytes
        machine.run { store in #expect(await store.holds(chunk)) }
        #expect(try file.read(1, at: 300_000) == [1])
        #expect(machine.node.disk.usedBytes + 600_000 < before)
    }

    @Test func `a segment that ends with a small record keeps no preallocated space`() {
        let machine = StoreMachine()
        machine.run { store in #expect(await store.put(TestChunk(1)) == .stored) }
        #expect(machine.node.disk.usedBytes < 500_000)
    }

    @Test func `a further small record of a group costs one lookup, and no write`() {
        let machine = StoreMachine()
        machine.run { store in
            #expect(await store.put(TestChunk(98)) == .stored)
            await store.maintenanceFinished()
            var costs: [Int] = []
            for numbers: Range<UInt64> in [10..<12, 20..<27] {
                let chunks = numbers.map { TestChunk($0, plainBytes: 9_000) }
                var work: [@Sendable () async -> Void] = []
                for chunk in chunks { work.append { _ = await store.put(chunk) } }
                let before = machine.node.disk.operationCount
                await Self.inOneGroup(
                    store, machine, work, behind: TestChunk(100 + numbers.lowerBound))
                costs.append(machine.node.disk.operationCount - before)
                for chunk in chunks { #expect(await store.holds(chunk)) }
            }
            #expect(costs[1] - costs[0] == 5)
        }
    }

    @Test func `small records whose shared write fails are written one by one`() throws {
        let (machine, stored) = (StoreMachine(), Notes<TestChunk>())
        // Without preallocation, it is the write that finds the disk full, after some records.
        machine.node.disk.conditions.hasFallocate = false
        let chunks = (1...6).map { TestChunk($0, plainBytes: 15_000) }
        machine.run { store in
            await store.maintenanceFinished()
            var work: [@Sendable () async -> Void] = []
            for chunk in chunks {
                work.append { if await store.put(chunk) == .stored { stored.add(chunk) } }
            }
            let disk = machine.node.disk
            work.append { disk.capacityBytes = disk.usedBytes + 40_000 }
            await Self.inOneGroup(store, machine, work)
            disk.capacityBytes = 64 << 20
            #expect(await store.put(TestChunk(7)) == .stored)
        }
        try machine.loseIndex()
        machine.run { store in
            var held: [Bool] = []
            for chunk in chunks { held.append(await store.holds(chunk)) }
            #expect(held == [true, true, false, false, false, false])
            #expect(stored.all.count == 2)
        }
    }

    @Test func `a put overtakes neither a put nor a delete of its chunk`() {
        let machine = StoreMachine()
        let (a, b, c) = (Self.chunks[0], Self.chunks[1], Self.chunks[2])
        machine.run { store in
            var work: [@Sendable () async -> Void] = []
            for chunk in [a, a, b] { work.append { _ = await store.put(chunk) } }
            work.append { _ = try? await store.delete([b.name, c.name]) }
            work.append { _ = await store.put(c) }
            await Self.inOneGroup(store, machine, work)
            #expect(store.counters.concurrentWrites.value == 2)
            let held = await [store.holds(a), store.holds(b), store.holds(c)]
            #expect(held == [true, false, true])
        }
    }
}
