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
        world.run { blocks throws in
            try await expectEqual(world.read(file, blocks), [nil])
            #expect(world.node.disk.filePaths.isEmpty)
            try await expectEqual(world.read(file, blocks), [.memory])
            #expect(blocks.status.memory.usedBytes < 101_000)
        }
        world.run { blocks throws in
            try await expectEqual(world.read(file, blocks), [.disk])
            try await expectEqual(world.read(file, blocks), [.memory])
            let status = blocks.status
            expectEqual([status.disk.hits, status.memory.hits, status.misses], [1, 1, 0])
            #expect(status.disk.hitBytes == 100_000 && status.disk.usedBytes == 102_400)
        }
        expectEqual(file.fetches.count, 1)
    }

    @Test func `a file larger than memory hits, and prefetching is not a request`() throws {
        let world = CacheWorld(memoryBytes: 8 << 20)
        defer { world.simulator.discard() }
        let file = try RemoteFile(someBytes(10 << 20))
        world.run { blocks throws in
            #expect(try await world.read(file, blocks).allSatisfy { $0 == nil })
            #expect(world.node.disk.filePaths.isEmpty)
            try await world.read(file, blocks)
            let fetches = file.fetches.count
            #expect(try await world.read(file, blocks).contains(.disk))
            expectEqual(file.fetches.count, fetches)
        }
    }

    @Test func `a repeated range stores only its block, of which other ranges then hit`() throws {
        let (world, file) = (CacheWorld(), try RemoteFile(someBytes(3 << 20)))
        defer { world.simulator.discard() }
        world.run { blocks throws in
            for _ in 0..<2 { try await world.read(file, blocks, 1_200_000..<1_200_010) }
            try await expectEqual(world.read(file, blocks, 1_500_000..<1_700_000), [.disk])
            expectEqual(file.fetches, [18..<19, 16..<32])
            expectEqual(world.node.disk.filePaths.count, 1)
        }
    }

    @Test func `no tier keeps what must not be stored`() throws {
        let world = CacheWorld(memoryBytes: 16 << 20)
        defer { world.simulator.discard() }
        let file = try RemoteFile(someBytes(400_000), chunkBytes: 100_000)
        world.run { blocks throws in
            for _ in 0..<3 { try await world.read(file, blocks, mayStore: false) }
            expectEqual(file.fetches.count, 12)
            do {
                let abandoned = world.reader(file, blocks)
                abandoned.mayStore = false
                _ = try await abandoned.next()
                try await world.settle()
                #expect(try await !abandoned.warm())
            }
            try await world.settle()
            #expect(blocks.status.memory.usedBytes == 0 && world.node.disk.filePaths.isEmpty)
        }
    }

    @Test func `the files stay within the limit, also if a restart lowers it`() throws {
        var world = CacheWorld(diskBytes: 500_000)
        defer { world.simulator.discard() }
        let files = try (1...8).map { try RemoteFile(number: $0) }
        world.run { [world] blocks throws in
            for file in files {
                for _ in 0..<2 { try await world.read(file, blocks) }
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
        world.run { blocks throws in
            #expect(try await world.reader(file, blocks).warm())
            world.node.disk.loseFile(world.node.disk.filePaths[0])
            #expect(try await world.reader(file, blocks).warm())
            #expect(try await world.read(file, blocks).allSatisfy { $0 == .disk })
            #expect(file.fetches.count == 7 && blocks.budget.held == 0)
            #expect(await blocks.purge())
            #expect(world.node.disk.filePaths.isEmpty && blocks.status.disk.usedBytes == 0)
            #expect(try await world.read(file, blocks).allSatisfy { $0 == nil })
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
        world.run { blocks throws in
            blocks.label(42, request.chunk.name)
            #expect(throws: AccessError.self) {
                try blocks.insert(wrong, for: request)
            }
            expectNil(blocks.cachedChunk(labelled: 42))
            try blocks.insert(try SealedFrames(decoding: frames.encoded), for: request)
            expectEqual(blocks.cachedChunk(labelled: 42), request.chunk.name)
            try await expectEqual(world.read(file, blocks), [nil])
            try await world.read(file, blocks)
        }
        world.run { blocks in expectEqual(blocks.cachedChunk(labelled: 42), request.chunk.name) }
        #expect(file.fetches.isEmpty)
    }

    // MARK: Faults

    @Test(arguments: [0, 1, 5, 6, 9, 13, 70_000, 100_044] as [UInt64])
    func `a damaged file is never served, and is replaced`(offset: UInt64) throws {
        let (world, file) = (CacheWorld(), try RemoteFile())
        defer { world.simulator.discard() }
        world.run { blocks throws in
            for _ in 0..<2 { try await world.read(file, blocks) }
            let path = try #require(world.node.disk.filePaths.first)
            #expect(world.node.disk.flipBits(1, in: path, at: offset))
            try await expectEqual(world.read(file, blocks), [nil])
            try await expectEqual(world.read(file, blocks), [.disk])
        }
    }

    @Test func `after a power cut, every file is served intact or fetched again`() throws {
        let world = CacheWorld()
        defer { world.simulator.discard() }
        for _ in 0..<4 {
            // The same file each time, but the connection's clock must restart with the machine's.
            let file = try RemoteFile(someBytes(1_000_000), chunkBytes: 70_000)
            world.run(endingWith: .powerCut) { blocks in
                for _ in 0..<2 { try await world.read(file, blocks) }
                #expect(try await world.read(file, blocks).allSatisfy { $0 == .disk })
            }
        }
    }

    @Test func `the directory can be deleted while the node runs`() throws {
        let (world, file, other) = (CacheWorld(), try RemoteFile(), try RemoteFile(number: 2))
        defer { world.simulator.discard() }
        world.run { blocks throws in
            for each in [file, other, file, other] { try await world.read(each, blocks) }
            let environment = world.node.environment
            try await environment.blocking(
                .disk,
                throwing: { () throws(FileError) in try environment.files.removeTree("/cache") })
            try await expectEqual(world.read(file, blocks), [nil])
            try await expectEqual(world.read(file, blocks), [.disk])
            #expect(blocks.status.disk.usedBytes == 102_400 && blocks.status.diskError == nil)
        }
    }

    enum Fault: CaseIterable { case errors, full, hanging }

    @Test(arguments: Fault.allCases)
    func `a bad disk only slows reads, and is used again once it works`(fault: Fault) throws {
        let (world, old, new) = (CacheWorld(), try RemoteFile(), try RemoteFile(number: 2))
        defer { world.simulator.discard() }
        world.run { blocks throws in
            for _ in 0..<2 { try await world.read(old, blocks) }
            let disk = world.node.disk
            switch fault {
            case .errors:
                disk.conditions[.failedRead] = 1
                disk.conditions[.failedWrite] = 1
            case .full: disk.capacityBytes = disk.usedBytes
            case .hanging: disk.conditions.queueingDelay = .seconds(100)...(.seconds(100))
            }
            let began = world.loop.now
            for _ in 0..<3 { for file in [old, new] { try await world.read(file, blocks) } }
            #expect(world.loop.now - began < .seconds(5))
            #expect(blocks.status.diskError != nil)

            disk.conditions = DiskConditions()
            disk.capacityBytes = disk.sizeBytes
            try await world.loop.sleep(for: .seconds(101))
            for _ in 0..<2 { try await world.read(new, blocks) }
            try await expectEqual(world.read(new, blocks), [.disk])
            expectNil(blocks.status.diskError)
        }
    }

    // MARK: Distant sources

    @Test func `concurrent misses share one fetch`() throws {
        let (world, file) = (CacheWorld(), try RemoteFile())
        defer { world.simulator.discard() }
        world.run { blocks throws in
            try await withThrowingTaskGroup(of: Void.self) { group in
                for _ in 0..<20 { group.addTask { try await world.read(file, blocks) } }
                try await group.waitForAll()
            }
            #expect(file.fetches.count == 1 && blocks.status.misses == 1)
        }
    }

    @Test func `read-ahead fills a high-latency connection, and fetches no block twice`() throws {
        let world = CacheWorld(memoryBytes: 32 << 20)
        defer { world.simulator.discard() }
        let file = try RemoteFile(someBytes(32 << 20), chunkBytes: 2 << 20)
        world.run { blocks throws in
            let (reader, began) = (world.reader(file, blocks), world.loop.now)
            while try await reader.next() != nil {}
            let atFullRate = Duration.nanoseconds(file.bytes.count * RemoteFile.nanosecondsPerByte)
            // The connection is idle only for the first round trip, and while the window grows.
            #expect(world.loop.now - began < atFullRate + .milliseconds(200))
            expectEqual(file.fetches.count, 32)
        }
    }

    @Test func `an encoded run has only its own keys, and frames are requested by the block`()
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
