import Catalog
import IORuntime
import ObjectAccess
import Primitives
import SimulatedRuntime
import TestSupport
import Testing
import Wire

/// The disk tier, on a simulated disk. Unless a test says otherwise, there is no memory tier.
struct DiskCacheTests {
    // MARK: Admission

    @Test func `a file reaches the disk on its second request, even if that is a memory hit`()
        throws
    {
        let (world, file) = (CacheWorld(memoryBytes: 16 << 20), try RemoteFile())
        defer { world.simulator.discard() }
        world.run { slices throws in
            try await expectEqual(world.read(file, slices), [nil])
            #expect(world.node.disk.filePaths.isEmpty)
            try await expectEqual(world.read(file, slices), [.memory])
            #expect(slices.status.memory.usedBytes < 101_000)
        }
        world.run { slices throws in
            try await expectEqual(world.read(file, slices), [.disk])
            try await expectEqual(world.read(file, slices), [.memory])
            let status = slices.status
            expectEqual([status.disk.hits, status.memory.hits, status.misses], [1, 1, 0])
            #expect(status.disk.hitBytes == 100_000 && status.disk.usedBytes == 102_400)
        }
        expectEqual(file.fetches.count, 1)
    }

    @Test func `a file larger than memory hits, and prefetching is not a request`() throws {
        let world = CacheWorld(memoryBytes: 8 << 20)
        defer { world.simulator.discard() }
        let file = try RemoteFile(someBytes(10 << 20))
        world.run { slices throws in
            #expect(try await world.read(file, slices).allSatisfy { $0 == nil })
            #expect(world.node.disk.filePaths.isEmpty)
            try await world.read(file, slices)
            let fetches = file.fetches.count
            #expect(try await world.read(file, slices).contains(.disk))
            expectEqual(file.fetches.count, fetches)
        }
    }

    @Test func `a repeated range stores only its slice, of which other ranges then hit`() throws {
        let (world, file) = (CacheWorld(), try RemoteFile(someBytes(3 << 20)))
        defer { world.simulator.discard() }
        world.run { slices throws in
            for _ in 0..<2 { try await world.read(file, slices, 1_200_000..<1_200_010) }
            try await expectEqual(world.read(file, slices, 1_500_000..<1_700_000), [.disk])
            expectEqual(file.fetches, [18..<19, 16..<32])
            expectEqual(world.node.disk.filePaths.count, 1)
        }
    }

    @Test func `no tier keeps what must not be stored`() throws {
        let world = CacheWorld(memoryBytes: 16 << 20)
        defer { world.simulator.discard() }
        let file = try RemoteFile(someBytes(400_000), chunkBytes: 100_000)
        world.run { slices throws in
            for _ in 0..<3 { try await world.read(file, slices, mayStore: false) }
            expectEqual(file.fetches.count, 12)
            do {
                let abandoned = world.reader(file, slices)
                abandoned.mayStore = false
                _ = try await abandoned.next()
                try await world.settle()
                #expect(try await !abandoned.warm())
            }
            try await world.settle()
            #expect(slices.status.memory.usedBytes == 0 && world.node.disk.filePaths.isEmpty)
        }
    }

    @Test func `the files stay within the limit, also if a restart lowers it`() throws {
        var world = CacheWorld(diskBytes: 500_000)
        defer { world.simulator.discard() }
        let files = try (1...8).map { try RemoteFile(number: $0) }
        world.run { [world] slices throws in
            for file in files {
                for _ in 0..<2 { try await world.read(file, slices) }
                #expect(world.node.disk.usedBytes <= 500_000)
            }
            expectEqual(world.node.disk.filePaths.count, 4)
        }
        world.settings.diskCache.capacityBytes = 250_000
        world.run { [world] _ in expectEqual(world.node.disk.filePaths.count, 2) }
    }

    // MARK: Operators and leases

    @Test func `warming fetches only what the disk lacks, and purging empties both tiers`() throws {
        let world = CacheWorld(memoryBytes: 16 << 20)
        defer { world.simulator.discard() }
        let file = try RemoteFile(someBytes(600_000), chunkBytes: 100_000, chunksPerRun: 4)
        world.run { slices throws in
            #expect(try await world.reader(file, slices).warm())
            world.node.disk.loseFile(world.node.disk.filePaths[0])
            #expect(try await world.reader(file, slices).warm())
            #expect(try await world.read(file, slices).allSatisfy { $0 == .disk })
            #expect(file.fetches.count == 7 && slices.budget.held == 0)
            #expect(await slices.purge())
            #expect(world.node.disk.filePaths.isEmpty && slices.status.disk.usedBytes == 0)
            #expect(try await world.read(file, slices).allSatisfy { $0 == nil })
        }
    }

    @Test func `frames that come with a lease are a miss, and their label survives a restart`()
        throws
    {
        let (world, file) = (CacheWorld(memoryBytes: 16 << 20), try RemoteFile())
        defer { world.simulator.discard() }
        let request = try #require(file.whole.wholeRequest)
        let (frames, other) = (try file.frames(request), try RemoteFile(number: 2))
        let wrong = try other.frames(try #require(other.whole.wholeRequest))
        world.run { slices throws in
            slices.label(42, request.chunk.name)
            #expect(throws: AccessError.self) {
                try slices.insert(wrong, for: request)
            }
            expectNil(slices.cachedChunk(labelled: 42))
            try slices.insert(try SealedFrames(decoding: frames.encoded), for: request)
            expectEqual(slices.cachedChunk(labelled: 42), request.chunk.name)
            try await expectEqual(world.read(file, slices), [nil])
            try await world.read(file, slices)
        }
        world.run { slices in expectEqual(slices.cachedChunk(labelled: 42), request.chunk.name) }
        #expect(file.fetches.isEmpty)
    }

    // MARK: Faults

    @Test(arguments: [0, 1, 5, 6, 9, 13, 70_000, 100_044] as [UInt64])
    func `a damaged file is never served, and is replaced`(offset: UInt64) throws {
        let (world, file) = (CacheWorld(), try RemoteFile())
        defer { world.simulator.discard() }
        world.run { slices throws in
            for _ in 0..<2 { try await world.read(file, slices) }
            let path = try #require(world.node.disk.filePaths.first)
            #expect(world.node.disk.flipBits(1, in: path, at: offset))
            try await expectEqual(world.read(file, slices), [nil])
            try await expectEqual(world.read(file, slices), [.disk])
        }
    }

    @Test func `after a power cut, every file is served intact or fetched again`() throws {
        let world = CacheWorld()
        defer { world.simulator.discard() }
        for _ in 0..<4 {
            // The same file each time, but the connection's clock must restart with the machine's.
            let file = try RemoteFile(someBytes(1_000_000), chunkBytes: 70_000)
            world.run(endingWith: .powerCut) { slices in
                for _ in 0..<2 { try await world.read(file, slices) }
                #expect(try await world.read(file, slices).allSatisfy { $0 == .disk })
            }
        }
    }

    @Test func `the directory can be deleted while the node runs`() throws {
        let (world, file, other) = (CacheWorld(), try RemoteFile(), try RemoteFile(number: 2))
        defer { world.simulator.discard() }
        world.run { slices throws in
            for each in [file, other, file, other] { try await world.read(each, slices) }
            let environment = world.node.environment
            try await environment.blocking(
                .disk,
                throwing: { () throws(FileError) in try environment.files.removeTree("/cache") })
            try await expectEqual(world.read(file, slices), [nil])
            try await expectEqual(world.read(file, slices), [.disk])
            #expect(slices.status.disk.usedBytes == 102_400 && slices.status.diskError == nil)
        }
    }

    enum Fault: CaseIterable { case errors, full, hanging }

    @Test(arguments: Fault.allCases)
    func `a bad disk only slows reads, and is used again once it works`(fault: Fault) throws {
        let (world, old, new) = (CacheWorld(), try RemoteFile(), try RemoteFile(number: 2))
        defer { world.simulator.discard() }
        world.run { slices throws in
            for _ in 0..<2 { try await world.read(old, slices) }
            let disk = world.node.disk
            switch fault {
            case .errors:
                disk.conditions[.failedRead] = 1
                disk.conditions[.failedWrite] = 1
            case .full: disk.capacityBytes = disk.usedBytes
            case .hanging: disk.conditions.queueingDelay = .seconds(100)...(.seconds(100))
            }
            let began = world.loop.now
            for _ in 0..<3 { for file in [old, new] { try await world.read(file, slices) } }
            #expect(world.loop.now - began < .seconds(5))
            #expect(slices.status.diskError != nil)

            disk.conditions = DiskConditions()
            disk.capacityBytes = disk.sizeBytes
            try await world.loop.sleep(for: .seconds(101))
            for _ in 0..<2 { try await world.read(new, slices) }
            try await expectEqual(world.read(new, slices), [.disk])
            expectNil(slices.status.diskError)
        }
    }

    // MARK: Distant sources

    @Test func `concurrent misses share one fetch`() throws {
        let (world, file) = (CacheWorld(), try RemoteFile())
        defer { world.simulator.discard() }
        world.run { slices throws in
            try await withThrowingTaskGroup(of: Void.self) { group in
                for _ in 0..<20 { group.addTask { try await world.read(file, slices) } }
                try await group.waitForAll()
            }
            #expect(file.fetches.count == 1 && slices.status.misses == 1)
        }
    }

    @Test func `read-ahead fills a high-latency connection, and fetches no slice twice`() throws {
        let world = CacheWorld(memoryBytes: 32 << 20)
        defer { world.simulator.discard() }
        let file = try RemoteFile(someBytes(32 << 20), chunkBytes: 2 << 20)
        world.run { slices throws in
            let (reader, began) = (world.reader(file, slices), world.loop.now)
            while try await reader.next() != nil {}
            let atFullRate = Duration.nanoseconds(file.bytes.count * RemoteFile.nanosecondsPerByte)
            // The connection is idle only for the first round trip, and while the window grows.
            #expect(world.loop.now - began < atFullRate + .milliseconds(200))
            expectEqual(file.fetches.count, 32)
        }
    }

    @Test func `an encoded run has only its own keys, and frames are requested by the slice`()
        throws
    {
        let file = try RemoteFile(someBytes(3 << 20), chunkBytes: 2 << 20)
        expectNil(file.whole.encoded.firstRange(of: [UInt8](repeating: 7, count: 32)))
        let run = try ChunkRun(decoding: file.whole.limited(from: 2 << 20, maxChunks: 9).encoded)
        expectEqual(run.range, 2 << 20..<3 << 20)
        expectNil(run.request(0..<1, at: 0))
        expectNil(run.request(16..<17, at: 2 << 20))
        expectNil(file.whole.request(15..<17, at: 0))
        #expect(file.whole.request(16..<32, at: 0) != nil)
    }
}
