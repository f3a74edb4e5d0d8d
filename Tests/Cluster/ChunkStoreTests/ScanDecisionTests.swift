import ChunkProtocol
import ChunkStore
import ChunkSupport
import IORuntime
import OrderedStorage
import Primitives
import SimulatedRuntime
import Telemetry
import Testing

/// Tests each row of the recovery decision table on a disk prepared for it.
struct ScanDecisionTests {
    private let chunk = TestChunk(1, plainBytes: 5000)

    @Test func `the table has exactly one row for each combination`() {
        for found in ScanDecision.Found.allCases {
            for known in ScanDecision.Known.allCases {
                let rows = ScanDecision.table.count {
                    $0.found == found && $0.known == known
                }
                #expect(rows == 1, "\(found), \(known)")
            }
        }
        #expect(ScanDecision.table.count == 12)
    }

    @Test(arguments: ScanDecision.table)
    func `recovery follows each row of the table`(row: ScanDecision) throws {
        let machine = StoreMachine()
        machine.run { _ in }
        // The record that the index knows.
        let known: UInt64? =
            switch row.known {
            case .unknown: nil
            case .here, .later: 2
            case .earlier: 1
            }
        if let known {
            try self.write(.intactRecord, into: known, machine)
            machine.run { store in #expect(await store.holds(self.chunk)) }
        }
        try Self.forgetCoverage(machine)
        let place: UInt64 = row.known == .earlier || row.known == .here ? 2 : 1
        try self.write(row.found, into: place, machine)
        let chunk = self.chunk
        machine.run { store in
            let dead = try await store.usages().reduce(0) { $0 + $1.deadBytes }
            let answer = await store.read(chunk).0
            switch row.action {
            case .insert:
                let isIntact = row.found == .intactRecord
                #expect(answer == (isIntact ? chunk.found() : chunk.found(bad: [0])))
                #expect(dead == 0)
            case .supersede, .markDead:
                #expect(answer == chunk.found())
                #expect(dead == 8192)
            case .remove:
                #expect(answer == .missing)
                #expect(dead == 8192)
            case .keep:
                switch (row.found, row.known) {
                case (.tombstone, .unknown): #expect(answer == .missing)
                case (.badRecord, _): #expect(answer == chunk.found(bad: [0]))
                case (.tombstone, _), (.intactRecord, _): #expect(answer == chunk.found())
                }
                #expect(dead == 0)
            }
        }
    }

    private func write(
        _ found: ScanDecision.Found, into segment: UInt64, _ machine: StoreMachine
    ) throws {
        let path = "/chunks/segments/000000000000000\(segment).segment"
        let file = try machine.files.open(path, .openOrCreate)
        switch found {
        case .tombstone:
            let tombstones = SegmentFormat.Tombstones(
                deletedAt: Timestamp(milliseconds: 1),
                chunks: [.init(name: self.chunk.name, slot: self.chunk.request.slot)])
            try file.write(
                SegmentFormat.record(of: tombstones, segment: segment, offset: 0), at: 0)
        case .intactRecord, .badRecord:
            let record = SegmentFormat.Record(
                chunk: self.chunk.name, slot: self.chunk.request.slot,
                storedAt: Timestamp(milliseconds: 1), frames: self.chunk.request.frames)
            var sealed = self.chunk.sealed
            if found == .badRecord { sealed[9] ^= 1 }
            try file.write(
                SegmentFormat.header(of: record, segment: segment, offset: 0) + sealed, at: 0)
        }
        file.close()
    }

    /// Keeps the index's chunks but removes its watermark.
    private static func forgetCoverage(_ machine: StoreMachine) throws {
        let names = ["chunks", "metadata", "segments", "dead"]
        let families = names.enumerated().map { Family(index: $0.offset, name: $0.element) }
        let index = try SimulatedStoreFactory(machine.node).open(
            "/chunks/index", StoreOptions(families: families, isLogged: false))
        var batch = WriteBatch()
        batch.delete(families[1], Array("watermark".utf8))
        batch.delete(families[2], in: .all)
        try index.write(batch, .unlogged)
        try index.flush()
        index.close()
    }
}
