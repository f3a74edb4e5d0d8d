import ChunkProtocol
import ChunkStore
import ChunkSupport
import IORuntime
import OrderedStorage
import Primitives
import SimulatedRuntime
import Telemetry
import Testing

/// Offline verification of a store's directory.
struct VerificationTests {
    private static let chunks = (1...9).map { TestChunk($0, plainBytes: 3 * 65_536) }

    private func filled() -> StoreMachine {
        let machine = StoreMachine()
        machine.run { store in
            for chunk in Self.chunks { #expect(await store.put(chunk) == .stored) }
            try await store.delete(Self.chunks[6...].map(\.name))
            await store.maintenanceFinished()
        }
        return machine
    }

    private static func verify(_ machine: StoreMachine) throws -> StoreReport {
        let factory = SimulatedStoreFactory(machine.node)
        return try StoreVerification.run("/chunks", machine.files, openIndex: factory.open)
    }

    @Test func `a cleanly closed store is intact`() throws {
        let machine = self.filled()
        let report = try Self.verify(machine)
        var expected = StoreReport()
        expected.segments = machine.segments.count
        expected.records = 6
        expected.live = 6
        expected.tombstones = 3
        #expect(report == expected)
        #expect(report.isIntact)
        #expect(report.table.hasSuffix("intact\n"))
    }

    @Test func `a corrupt frame is reported by chunk and frame, and a corrupt header by its row`()
        throws
    {
        let machine = self.filled()
        let recordBytes: UInt64 = 200_704
        #expect(SegmentFormat.recordBytes(frameCount: 3, sealedBytes: 196_656) == 200_704)
        machine.node.disk.flipBits(1, in: machine.segments[0], at: recordBytes + 70_000)
        machine.node.disk.flipBits(1, in: machine.segments[0], at: 2 * recordBytes + 9)
        let report = try Self.verify(machine)
        #expect(!report.isIntact)
        #expect(report.badChunks == 2 && report.badFrames == 1)
        #expect(report.rowsSurplus == 1 && report.rowsMissing == 0)
        #expect(
            report.bad == [
                StoreReport.BadChunk(
                    name: Self.chunks[1].name, segment: 1, offset: recordBytes, frames: [1]),
                StoreReport.BadChunk(
                    name: Self.chunks[2].name, segment: 1, offset: 2 * recordBytes, frames: []),
            ])
        #expect(report.live == 5 && report.records == 5)
        #expect(report.table.contains("bad: chunk 7-2 at segment 1, offset 200704: frame 1\n"))
        #expect(
            report.json.hasSuffix(
                "\"bad\":[{\"chunk\":\"7-2\",\"segment\":1,\"offset\":200704,\"frames\":[1]},"
                    + "{\"chunk\":\"7-3\",\"segment\":1,\"offset\":401408,\"frames\":[]}]}\n"))
    }

    @Test func `segments are verified without an index`() throws {
        let machine = self.filled()
        machine.node.disk.flipBits(1, in: machine.segments[0], at: 70_000)
        try machine.loseIndex()
        let report = try Self.verify(machine)
        #expect(!report.hasIndex && !report.isIntact)
        #expect(report.bad.map(\.name) == [Self.chunks[0].name])
        #expect(report.live == 6 && report.badChunks == 1)
    }

    @Test func `unindexed records after a crash are not damage`() throws {
        let machine = StoreMachine()
        machine.run { store in
            for chunk in Self.chunks { #expect(await store.put(chunk) == .stored) }
            try await store.delete([Self.chunks[3].name])
            machine.node.crash()
        }
        machine.node.restart()
        let report = try Self.verify(machine)
        #expect(report.isIntact)
        #expect(report.live + report.notYetIndexed >= 8)
        #expect(report.rowsMissing == 0 && report.rowsSurplus == 0)
        machine.run { store in
            #expect(await store.status().chunks == UInt64(report.live))
        }
    }

    @Test func `surplus and missing index rows are counted`() throws {
        let machine = self.filled()
        let families = ["chunks", "metadata", "segments", "dead"].enumerated().map {
            Family(index: $0.offset, name: $0.element)
        }
        let index = try SimulatedStoreFactory(machine.node).open(
            "/chunks/index", StoreOptions(families: families, isLogged: false))
        let cursor = index.scan(families[0], .all)
        let first = try #require(try cursor.next())
        var batch = WriteBatch()
        batch.delete(families[0], first.key)
        batch.put(families[0], [0xff] + first.key.dropFirst(), first.value)
        try index.write(batch, .unlogged)
        try index.flush()
        index.close()
        let report = try Self.verify(machine)
        #expect(report.rowsMissing == 1 && report.rowsSurplus == 1)
        #expect(!report.isIntact)
    }

    @Test func `a locked directory and one without a store are refused`() {
        let machine = StoreMachine()
        machine.run { store in
            let files = machine.files
            let factory = SimulatedStoreFactory(machine.node)
            await #expect(throws: StoreVerification.Failure.inUse(directory: "/chunks")) {
                try await machine.node.environment.blocking(.disk) {
                    _ = try StoreVerification.run("/chunks", files, openIndex: factory.open)
                }
            }
            await #expect(throws: StoreVerification.Failure.notAStore(directory: "/other")) {
                try await machine.node.environment.blocking(.disk) {
                    _ = try StoreVerification.run("/other", files, openIndex: factory.open)
                }
            }
        }
    }
}
