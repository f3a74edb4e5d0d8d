import Catalog
import ChunkProtocol
import ChunkStore
import IORuntime
import MetaNode
import Node
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import StoreNode
import Synchronization
import Telemetry
import TestSupport
import Testing

/// Measures writes and repair on hard disks, in virtual time.
@Suite(.serialized) struct DiskSpeedTests {
    private static func settings(nodeCount: Int, diskCount: Int) -> SimulatedClusterSettings {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = nodeCount
        settings.chunkDisks = Array(repeating: 20 << 40, count: diskCount)
        settings.chunkDiskConditions = .hardDisk
        settings.segmentBytes = 256 << 20
        (settings.access, settings.maintenance) = (ObjectAccessSettings(), MaintenanceSettings())
        return settings
    }

    /// Returns the MiB/s at which 48 writers store chunks. To save memory, the chunks and the
    /// transfer rate are a sixteenth of the real ones, so each write takes its real time.
    private static func writeRate(diskCount: Int) throws -> UInt64 {
        var settings = Self.settings(nodeCount: 1, diskCount: diskCount)
        settings.chunkDiskConditions.bytesPerSecond /= 16
        let body = [bytes(256 << 10)]
        let frames = FrameChecksums.of(body, lengths: Array(repeating: 64 << 10, count: 4))
        let count = Mutex<UInt64>(0)
        try Testbed(settings).run { testbed in
            let (store, simulator) = (try #require(try testbed.node(0).store), testbed.simulator)
            let start = simulator.now
            let last = Mutex((time: start, count: 0.0))
            for writer in 0..<48 as Range<UInt64> {
                testbed[0].environment.loops[0].spawn {
                    for number in 1... as PartialRangeFrom<UInt64> {
                        let request = PutChunkRequest(
                            name: ChunkName(high: writer, low: number << 16),
                            slot: testbed.client.bucket.slot, frames: frames)
                        guard await store.put(request, body) == .stored else { return }
                        last.withLock { $0 = (simulator.now, $0.count + 1) }
                    }
                }
            }
            try await simulator.loop.sleep(for: .seconds(2.5))
            // Up to the last acknowledgement, since a whole group may be about to follow.
            let rate = last.withLock { $0.count * (Duration.seconds(1) / ($0.time - start)) }
            count.withLock { $0 = UInt64(rate * 4) }
        }
        return count.withLock { $0 }
    }

    @Test(.short) func `six disks write five times as fast as one`() throws {
        let (one, six) = (try Self.writeRate(diskCount: 1), try Self.writeRate(diskCount: 6))
        print("one disk writes \(one) MiB/s, and six write \(six) MiB/s")
        #expect((150...191).contains(one))
        #expect(six >= 5 * one)
    }

    /// A node gets new disks, and fetches everything from the one other node that runs. Each copy
    /// is read back, so a disk can take half of its speed. A run needs up to 2 GB of memory.
    @Test(.long, arguments: [(1, 1250, 32), (6, 1250, 144), (6, 125, 48)])
    func `repair reaches 70 percent of the speed of the disks or the network`(
        diskCount: Int, linkMegabytes: Int, chunkCount: Int
    ) throws {
        try Testbed(Self.settings(nodeCount: 3, diskCount: diskCount)).run { testbed in
            let (machine, simulator) = (testbed[2], testbed.simulator)
            for number in 0..<chunkCount {
                let (name, body) = (try key("\(number)"), bytes(4 << 20, UInt64(number)))
                try await testbed.retry { await $0.put(name, body, through: testbed[0]) }
            }
            testbed[1].crash()
            testbed[1].loseDisk()
            try await simulator.loop.sleep(for: .seconds(10))
            simulator.network.conditions.bytesPerSecond = linkMegabytes * 1_000_000
            let stored = try #require(try testbed.node(2).store).counters.bytesStored
            let copies = try #require(try testbed.node(2).maintenance).counters.copiesMade
            let names = try (0..<chunkCount).map { try key("\($0)") }
            let count = try await testbed.liveChunks(of: names).count
            let before = stored.value

            try machine.editDisks { list, files in
                list.entries = []
                for (number, disk) in machine.chunkDisks.enumerated() {
                    disk.wipe()
                    try list.add(disk.mountPoint ?? "", random: UInt64(number), files)
                }
            }

            let received = simulator.network.receivedBytes(of: machine)
            try await testbed.wait("the repair starts") { _ in
                simulator.network.receivedBytes(of: machine) > received + (2 << 20)
            }
            let start = simulator.now
            try await testbed.wait("the repair ends") { _ in copies.value >= count }
            let rate = Double(stored.value - before) / ((simulator.now - start) / .microseconds(1))
            let limit = min(linkMegabytes, diskCount * 100)
            print("repair onto \(diskCount) disks: \(Int(rate)) of \(limit) MB/s")
            #expect(rate >= 0.7 * Double(limit))
        }
    }
}
