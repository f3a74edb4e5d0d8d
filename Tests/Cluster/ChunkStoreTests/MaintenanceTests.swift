import ChunkProtocol
import ChunkStore
import ChunkSupport
import IORuntime
import Primitives
import SimulatedRuntime
import Telemetry
import TestSupport
import Testing

/// Compaction neither loses stored chunks nor resurrects deleted ones.
struct MaintenanceTests {
    /// The operations that were started and acknowledged.
    private struct Model: Sendable {
        let stored = Notes<TestChunk>()
        let unreferenced = Notes<TestChunk>()
        let deleted = Notes<TestChunk>()
    }

    private static let chunks = (1...14).map { TestChunk($0, plainBytes: 2000 + Int($0) * 300) }

    private func machine(seed: UInt64) -> StoreMachine {
        StoreMachine(seed: seed, segmentBytes: 24 << 10)
    }

    /// Twice fills three segments, punches holes in them and compacts the sparse ones.
    private func work(_ machine: StoreMachine, _ model: Model, _ emptied: Notes<UInt64> = Notes()) {
        machine.run { store in
            await Self.put(Self.chunks[..<8], store, model)
            try await Self.delete(Self.chunks[1..<4], store, model)
            await store.maintenanceFinished()
            await Self.put(Self.chunks[8...], store, model)
            // Segments with tombstones or moved records become sparse too.
            try await Self.delete(Self.chunks[5..<8], store, model)
            try await Self.delete(Self.chunks[9..<12], store, model)
            await store.maintenanceFinished()
            emptied.add(store.counters.segmentsCompacted.value)
        }
    }

    private static func put(
        _ chunks: ArraySlice<TestChunk>, _ store: ChunkStore, _ model: Model
    ) async {
        await withTaskGroup(of: Void.self) { group in
            for chunk in chunks {
                group.addTask { if await store.put(chunk) == .stored { model.stored.add(chunk) } }
            }
        }
    }

    private static func delete(
        _ chunks: ArraySlice<TestChunk>, _ store: ChunkStore, _ model: Model
    ) async throws {
        for chunk in chunks { model.unreferenced.add(chunk) }
        try await store.delete(chunks.map(\.name))
        for chunk in chunks { model.deleted.add(chunk) }
    }

    @Test func `the live chunks are listed in the order of their records`() {
        StoreMachine().run { store in
            let chunks = [TestChunk(4), TestChunk(2), TestChunk(3), TestChunk(1)]
            for chunk in chunks { #expect(await store.put(chunk.request, chunk.body) == .stored) }
            try await store.delete([chunks[1].name])
            let first = try await store.inventory(following: .init(segment: 0, offset: 0), limit: 2)
            let rest = try await store.inventory(following: first[1].position, limit: 2)
            #expect((first + rest).map(\.name) == [chunks[0].name, chunks[2].name, chunks[3].name])
        }
    }

    @Test func `compaction rereads from the device what is corrupt in the page cache`() throws {
        let machine = self.machine(seed: 1)
        let live = TestChunk(1, plainBytes: 4000)
        machine.run { store in
            #expect(await store.put(live) == .stored)
            for number in 2...12 {
                _ = await store.put(TestChunk(UInt64(number), plainBytes: 4000))
            }
        }
        let first = machine.segments[0]
        #expect(machine.node.disk.flipCachedBits(1, in: first, at: 200))
        machine.run { store in
            try await store.delete((2...12).map { TestChunk(UInt64($0)).name })
            await store.maintenanceFinished()
            #expect(!machine.segments.contains(first), "its segment is gone")
            let (answer, bytes) = await store.read(live)
            #expect(answer == live.found())
            let isSame = bytes == live.sealed
            #expect(isSame)
        }
    }

    @Test func `compacted segments are removed, and their live chunks stay readable`() throws {
        let machine = self.machine(seed: 1)
        let emptied = Notes<UInt64>()
        let model = Model()
        self.work(machine, model, emptied)
        #expect((emptied.all.first ?? 0) >= 2, "segments are emptied")
        machine.run { store in
            await Self.check(store, model, "at the end")
            await store.maintenanceFinished()
            for usage in try await store.usages() {
                #expect(usage.deadBytes == 0, "no dead records are left")
                #expect(!usage.isRemoving)
            }
            #expect(machine.segments.count <= 4)
        }
    }

    @Test(
        .full,
        arguments: [CrashKind.powerCut, .killed], [false, true])
    func `a crash at any disk operation loses nothing and resurrects nothing`(
        death: CrashKind, isIndexLost: Bool
    ) throws {
        try self.crashAtEachOperation(death, isIndexLost: isIndexLost, hasFallocate: true)
    }

    @Test(.full, arguments: [false, true])
    func `without fallocate, a power cut loses nothing and resurrects nothing`(
        isIndexLost: Bool
    ) throws {
        try self.crashAtEachOperation(.powerCut, isIndexLost: isIndexLost, hasFallocate: false)
    }

    private func crashAtEachOperation(_ death: CrashKind, isIndexLost: Bool, hasFallocate: Bool)
        throws
    {
        let intact = self.machine(seed: 1)
        intact.node.disk.conditions.hasFallocate = hasFallocate
        self.work(intact, Model())
        let operations = intact.node.disk.operationCount
        #expect(operations > 100)
        // Losing the index forces a rebuild, so a sample of the crashes suffices.
        for count in stride(from: 0, through: operations, by: isIndexLost ? 7 : 1) {
            let machine = self.machine(seed: UInt64(count))
            machine.node.disk.conditions.hasFallocate = hasFallocate
            let model = Model()
            machine.node.die(death, afterDiskOperations: count)
            self.work(machine, model)
            if isIndexLost {
                machine.node.disk.crashPoint = nil
                if !machine.node.isRunning { machine.node.restart() }
                try machine.loseIndex()
            }
            machine.run { store in
                await Self.check(store, model, "after \(count) operations")
                // The workload continues and reaches the same result.
                for chunk in Self.chunks
                where !model.unreferenced.all.contains(where: {
                    $0.name == chunk.name
                }) { #expect(await store.put(chunk) == .stored) }
                try await store.delete(model.unreferenced.all.map(\.name))
                for chunk in model.unreferenced.all { model.deleted.add(chunk) }
                await store.maintenanceFinished()
                await Self.check(store, model, "went on after \(count) operations")
            }
            guard isIndexLost || count % 4 == 0 else {
                machine.simulator.discard()
                continue
            }
            machine.node.powerCut()
            machine.node.restart()
            if isIndexLost { try machine.loseIndex() }
            machine.run { store in
                await Self.check(store, model, "a power cut later than \(count) operations")
            }
            machine.simulator.discard()
        }
    }

    /// Checks that acknowledged puts and deletes hold. An unacknowledged operation may or may not
    /// have taken effect.
    private static func check(_ store: ChunkStore, _ model: Model, _ comment: String) async {
        let stored = Set(model.stored.all.map(\.name))
        let unreferenced = Set(model.unreferenced.all.map(\.name))
        let deleted = Set(model.deleted.all.map(\.name))
        var found: UInt64 = 0
        for chunk in Self.chunks {
            let (answer, bytes) = await store.read(chunk)
            if answer != .missing { found += 1 }
            if deleted.contains(chunk.name) {
                #expect(answer == .missing, "\(comment): \(chunk.name) is back")
            } else if stored.contains(chunk.name), !unreferenced.contains(chunk.name) {
                let isSame = answer == chunk.found() && bytes == chunk.sealed
                #expect(isSame, "\(comment): \(chunk.name) is lost")
            }
        }
        let status = await store.status()
        #expect(status.chunks == found, "\(comment)")
    }
}

extension MaintenanceTests {
    /// A sparse segment is compacted slowly. Meanwhile a chunk in another segment is deleted, and
    /// the segment with its tombstone is compacted while the chunk's record still exists.
    private func race(_ machine: StoreMachine, _ events: Notes<Race>) {
        machine.run { store in
            // One live chunk among dead ones, so this segment is compacted first, and slowly.
            for number in 1...4 { _ = await store.put(TestChunk(UInt64(number), plainBytes: 4000)) }
            // Shares a segment with one other chunk.
            let unreferenced = TestChunk(10, plainBytes: 7000)
            _ = await store.put(TestChunk(11, plainBytes: 12_000))
            _ = await store.put(unreferenced)
            _ = await store.put(TestChunk(12, plainBytes: 20_000))
            try await store.delete((1...3).map { TestChunk($0).name })
            while store.counters.bytesReclaimed.value == 0 {
                try await machine.node.environment.loops[0].sleep(for: .milliseconds(10))
            }
            try await machine.node.environment.loops[0].sleep(for: .milliseconds(500))
            events.add(.deleting)
            // Fills the segment that the live chunk moved to, so that the tombstone starts a new
            // one.
            _ = await store.put(TestChunk(14, plainBytes: 20_000))
            try await store.delete([unreferenced.name])
            events.add(.deleted(segmentsCompacted: store.counters.segmentsCompacted.value))
            _ = await store.put(TestChunk(13, plainBytes: 22_000))
            for _ in 0..<2000 where store.counters.segmentsCompacted.value < 2 {
                try await machine.node.environment.loops[0].sleep(for: .milliseconds(10))
            }
            events.add(.emptied(bytesReclaimed: store.counters.bytesReclaimed.value))
            machine.node.crash()
        }
    }

    private enum Race: Equatable {
        case deleting
        case deleted(segmentsCompacted: UInt64)
        case emptied(bytesReclaimed: UInt64)
    }

    @Test func `a tombstone outlives the record that it deletes`() throws {
        var machine = StoreMachine(segmentBytes: 24 << 10)
        machine.settings.compactionBytesPerSecond = 2000
        let events = Notes<Race>()
        self.race(machine, events)
        #expect(
            events.all == [
                .deleting, .deleted(segmentsCompacted: 0), .emptied(bytesReclaimed: 3 * 4096),
            ], "the segment of the tombstone has gone, and the chunk's record has not")
        if !machine.node.isRunning { machine.node.restart() }
        try machine.loseIndex()
        machine.run { store in
            #expect(await store.read(TestChunk(10, plainBytes: 7000)).0 == .missing)
            #expect(await store.holds(TestChunk(11, plainBytes: 12_000)))
            #expect(await store.holds(TestChunk(4, plainBytes: 4000)))
        }
    }
}
