import ChunkProtocol
import ChunkStore
import ChunkSupport
import IORuntime
import Primitives
import SimulatedRuntime
import Telemetry
import Testing

/// Segment allocation, and full disks.
struct FreeSpaceTests {
    @Test func `a full segment is truncated to its content and a new one is started`() throws {
        let machine = StoreMachine(segmentBytes: 64 << 10)
        let chunks = (1...12).map { TestChunk($0, plainBytes: 15_000) }
        machine.run { store in
            for chunk in chunks { #expect(await store.put(chunk) == .stored) }
            #expect(await store.status().segments == 3)
            for chunk in chunks { #expect(await store.holds(chunk)) }
        }
        for path in machine.segments.dropLast() {
            #expect(try machine.files.status(path)?.sizeBytes == 64 << 10)
        }
    }

    @Test(arguments: [false, true])
    func `preallocated space is released on close or at the next start`(
        isKilled: Bool
    ) {
        let machine = StoreMachine()
        machine.run { store in
            #expect(await store.put(TestChunk(1)) == .stored)
            #expect(machine.node.disk.usedBytes >= 1 << 20)
            if isKilled { machine.node.crash() }
        }
        if !isKilled { #expect(machine.node.disk.usedBytes < 64 << 10) }
        machine.run { _ in #expect(machine.node.disk.usedBytes < 64 << 10) }
        machine.run { store in #expect(await store.holds(TestChunk(1))) }
    }

    @Test func `preallocated space counts as free`() {
        StoreMachine().run { store in
            let before = await store.status().freeBytes
            #expect(await store.put(TestChunk(1, plainBytes: 15_000)) == .stored)
            let after = await store.status().freeBytes
            #expect(after < before)
            #expect(after + 65_536 > before)
        }
    }

    @Test func `a delete on a full disk doesn't preallocate the space that it frees`() {
        let machine = StoreMachine(reserveBytes: 4 << 20)
        let chunk = TestChunk(1, plainBytes: 150_000)
        machine.run { store in #expect(await store.put(chunk) == .stored) }
        machine.node.disk.capacityBytes = machine.node.disk.usedBytes + (4 << 20)
        machine.run { store in
            try await store.delete([chunk.name])
            await store.maintenanceFinished()
            #expect(await store.put(TestChunk(2, plainBytes: 15_000)) == .stored)
        }
    }

    @Test func `without fallocate, deleting half of a full disk makes space`() throws {
        let machine = StoreMachine(
            capacityBytes: 1 << 20, segmentBytes: 64 << 10, reserveBytes: 256 << 10)
        machine.node.disk.conditions.hasFallocate = false
        let chunks = (1...64).map { TestChunk($0, plainBytes: 15_000) }
        let kept = Notes<TestChunk>()
        machine.run { store in
            var deleted: [ChunkName] = []
            for (number, chunk) in chunks.enumerated() {
                guard await store.put(chunk) == .stored else { break }
                if number % 2 == 0 { kept.add(chunk) } else { deleted.append(chunk.name) }
            }
            #expect((16...24).contains(deleted.count))
            try await store.delete(deleted)
            await store.maintenanceFinished()
            for chunk in chunks.suffix(12) {
                #expect(await store.put(chunk) == .stored)
                kept.add(chunk)
            }
        }
        try machine.loseIndex()
        machine.run { store in
            #expect(await store.status().chunks == UInt64(kept.all.count))
            for chunk in kept.all { #expect(await store.holds(chunk)) }
        }
    }

    @Test func `without fallocate, compaction continues after a restart`() {
        let machine = StoreMachine(segmentBytes: 64 << 10)
        machine.node.disk.conditions.hasFallocate = false
        let chunks = (1...12).map { TestChunk($0, plainBytes: 15_000) }
        machine.run { store in
            for chunk in chunks { #expect(await store.put(chunk) == .stored) }
        }
        let halfDeleted = Set(machine.segments)
        var slow = machine
        slow.settings.compactionBytesPerSecond = 2000
        slow.run { store in
            try await store.delete(stride(from: 0, to: 12, by: 2).map { chunks[$0].name })
            try await machine.node.environment.loops[0].sleep(for: .seconds(2))
        }
        #expect(!halfDeleted.isDisjoint(with: machine.segments))
        machine.run { store in
            await store.maintenanceFinished()
            #expect(await store.status().chunks == 6)
        }
        #expect(halfDeleted.isDisjoint(with: machine.segments))
    }

    @Test func `without fallocate, a disk that another writer has filled allows deletes`() {
        let machine = StoreMachine(segmentBytes: 64 << 10)
        machine.node.disk.conditions.hasFallocate = false
        let chunks = (1...6).map { TestChunk($0, plainBytes: 15_000) }
        machine.run { store in
            for chunk in chunks { #expect(await store.put(chunk) == .stored) }
            await store.maintenanceFinished()
            machine.node.disk.capacityBytes = machine.node.disk.usedBytes
            // The index's rows may not fit, and are then written with the next job.
            do { try await store.delete(chunks.map(\.name)) } catch {}
            machine.node.disk.capacityBytes = 64 << 20
            #expect(await store.put(TestChunk(7)) == .stored)
            #expect(await store.status().chunks == 1)
        }
    }

    @Test func `chunks are refused while only the reserve is free`() {
        let machine = StoreMachine(
            capacityBytes: 200 << 10, segmentBytes: 64 << 10, reserveBytes: 64 << 10)
        let chunks = (1...12).map { TestChunk($0, plainBytes: 15_000) }
        machine.run { store in
            var answers: [PutChunkResponse] = []
            for chunk in chunks { answers.append(await store.put(chunk)) }
            let stored = answers.count { $0 == .stored }
            #expect((4...8).contains(stored), "what fits beside the reserve: \(answers)")
            #expect(answers.dropFirst(stored).allSatisfy { $0 == .full })
            #expect(store.counters.refusedFull.value == UInt64(12 - stored))
            #expect(machine.node.disk.freeBytes >= 64 << 10, "the reserve is left alone")
            #expect(machine.segments.count == (stored + 3) / 4, "a refusal leaves no file behind")
            for chunk in chunks.prefix(stored) {
                #expect(await store.holds(chunk))
                #expect(await store.put(chunk) == .stored, "an existing chunk needs no space")
            }
            machine.node.disk.capacityBytes = 1 << 20
            for chunk in chunks { #expect(await store.put(chunk) == .stored) }
        }
        machine.run { store in
            for chunk in chunks { #expect(await store.holds(chunk)) }
            #expect(await store.status().chunks == 12)
        }
    }

    @Test(arguments: 1...12 as ClosedRange<UInt64>)
    func `a committed chunk survives when the next segment does not fit`(seed: UInt64) {
        let machine = StoreMachine(
            seed: seed, capacityBytes: 80 << 10, segmentBytes: 64 << 10)
        let chunks = (1...6).map { TestChunk($0, plainBytes: 15_000) }
        let stored = Notes<TestChunk>()
        machine.run { store in
            let answers = await store.putTogether(chunks)
            #expect(answers.count { $0 == .stored } == 4)
            #expect(answers.count { $0 == .full } == 2)
            for (chunk, answer) in zip(chunks, answers) where answer == .stored {
                #expect(await store.holds(chunk))
                stored.add(chunk)
            }
            #expect(await store.status().chunks == 4)
        }
        machine.node.powerCut()
        machine.run { store in
            for chunk in stored.all { #expect(await store.holds(chunk)) }
        }
    }

    @Test func `a disk filled by another writer refuses puts and still serves reads`() {
        let machine = StoreMachine()
        machine.run { store in
            #expect(await store.put(TestChunk(1)) == .stored)
            machine.node.disk.capacityBytes = 0
            #expect(await store.put(TestChunk(2)) == .full)
            #expect(await store.holds(TestChunk(1)))
            #expect(await store.read(TestChunk(2)).0 == .missing)
            #expect(await store.status().chunks == 1)
            machine.node.disk.capacityBytes = 64 << 20
            #expect(await store.put(TestChunk(2)) == .stored)
            #expect(await store.holds(TestChunk(2)))
        }
        #expect(machine.node.terminations == [])
    }
}
