import Catalog
import ChunkStore
import Node
import Placement
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import StoreNode
import TestSupport
import Testing

/// Chunks whose good records aren't the ones that their rows list.
@Suite(.short) struct UnlistedRecordTests {
    @Test func `metadata from before erasure coding finds the fragments`() throws {
        try Self.restoreMetadata(isCoded: false) { try await $0.codeEverything() }
    }

    @Test(.long) func `metadata from before coding was turned off finds the copies`() throws {
        try Self.restoreMetadata(isCoded: true) { try await $0.setCoding(nil) }
    }

    @Test(.long) func `metadata from before a change of code finds the new fragments`() throws {
        try Self.restoreMetadata(isCoded: true) { try await $0.codeEverything(.twoPlusTwo) }
    }

    @Test func `of two copies that have moved, only the intact one is used`() throws {
        var settings = CodedObject.settings()
        settings.maintenance.scanPeriod = .seconds(3_600)
        try CodedObject.run(settings, isCoded: false) { object in
            let holders = object.copies
            let bad = try await Self.addCopy(of: object)
            _ = try await Self.addCopy(of: object)
            try Self.corrupt(object, on: bad)
            for holder in holders { object.wipe(holder) }
            try await object.restart()
            try await object.wait("the homes have intact copies") { object.copies.count == 4 }
            #expect(try await !object.row().holders.contains(object.cluster.nodeID(of: bad)))
            try await object.expectRead()
        }
    }

    @Test func `an unlisted copy outlives the grace period if the listed ones are corrupt`() throws
    {
        try CodedObject.run(isCoded: false) { object in
            let holders = object.copies
            _ = try await Self.addCopy(of: object)
            for holder in holders { try Self.corrupt(object, on: holder) }
            try await object.sleep(12)
            #expect(!object.copies.isEmpty)
        }
    }

    @Test func `a full store searches for a chunk although its backlog outlasts a pass`() throws {
        var settings = CodedObject.settings(nodeCount: 4)
        settings.chunkDisks = [13 << 20]
        settings.maintenance.scanPeriod = .seconds(3_600)
        settings.maintenance.holdingsCheckPeriod = .seconds(2)
        // A pass has time for about two copies.
        settings.maintenance.copiesPerPage = 1
        settings.maintenance.repairRoundDuration = .microseconds(1)
        settings.maintenance.repairPassDuration = .milliseconds(750)
        try CodedObject.run(settings, isCoded: false, body: bytes(100_000)) { object in
            let (cluster, holders) = (object.cluster, object.copies)
            let disks = holders.map { $0.chunkDisks[0] }
            disks[2].capacityBytes = disks[2].usedBytes
            try await object.sleep(3)
            _ = try await object.testbed.putLarge(28)
            _ = try await Self.addCopy(of: object)
            for disk in disks { disk.capacityBytes = disk.usedBytes + 500 << 10 }
            try await object.sleep(3)
            for holder in holders {
                let store = try #require(cluster.node(on: holder)?.store)
                _ = await cluster.run(on: holder) { try? await store.delete([object.chunk]) }
                try await object.wait("the loss is noticed") {
                    try await !object.row().holders.contains(cluster.nodeID(of: holder))
                }
            }
            // The backlog takes what it may of this, and leaves the headroom.
            disks[2].capacityBytes = disks[2].usedBytes + 1_500 << 10
            try await object.wait("the chunk is found") { try await object.row().margin == 0 }
            try await object.expectRead()
        }
    }

    /// Takes all data directories back to before a change, and leaves the chunk disks as they are.
    private static func restoreMetadata(
        isCoded: Bool, before change: @escaping @Sendable (SimulatedCluster) async throws -> Void
    ) throws {
        var settings = CodedObject.settings()
        settings.chunkDisks = [8 << 30]
        // The orphan scan also comes across the records, but takes weeks on a large store.
        settings.maintenance.scanPeriod = .seconds(3_600)
        try CodedObject.run(settings, isCoded: isCoded) { object in
            func listedCount() -> Int { isCoded ? object.storedFragmentCount : object.copies.count }
            let machines = object.cluster.machines
            let snapshots = machines.map { $0.snapshotDisk() }
            try await change(object.cluster)
            try await object.cluster.waitForConversions()
            try await object.wait("the old records are gone") { listedCount() == 0 }

            for (machine, snapshot) in zip(machines, snapshots) { machine.restoreDisk(snapshot) }
            try await object.restart()
            try await object.wait("the records are back") { listedCount() == (isCoded ? 5 : 3) }
            try await object.wait("the row lists them") { try await object.row().margin == 2 }
            try await object.expectRead()
        }
    }

    private static func addCopy(of object: CodedObject) async throws -> SimulatedNode {
        let target = try object.machineWithoutCopy()
        try await object.testbed.copy(object.chunk, from: object.copies[0], to: target)
        return target
    }

    private static func corrupt(_ object: CodedObject, on machine: SimulatedNode) throws {
        let extent = try #require(DurableRecords(machine.disk).live[object.chunk])
        #expect(machine.disk.flipBits(1, in: extent.path, at: UInt64(extent.offset + 100_000)))
    }
}
