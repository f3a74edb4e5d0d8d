import Formats
import HTTPSyntax
import Node
import OrderedStorage
import SimulatedAPI
import SimulatedRuntime
import Simulation
import StoreNode
import TestSupport
import Testing

/// The rows that a transfer costs in all stores of a node: the state, the log and the chunk index.
@Suite(.short) struct UploadRowTests {
    /// Counts the rows of the stores that it has seen written.
    private final class StoreCounts: DiskObserver {
        private var stores: [SimulatedStore] = []
        private(set) var written = 0

        var read: Int { self.stores.reduce(0) { $0 + $1.rowsRead } }

        func synced(_ path: String, on disk: SimulatedDisk) {}

        func wrote(
            _ batch: WriteBatch, to store: SimulatedStore, in directory: String,
            on disk: SimulatedDisk
        ) {
            if !self.stores.contains(where: { $0 === store }) { self.stores.append(store) }
            self.written += batch.changes.count
        }
    }

    /// The reads are the name, the chunk and the new number, and two in the chunk index. The writes
    /// are 9 for the file, 3 for its drive and two folders, 4 for the entry and 5 in the chunk
    /// index.
    @Test func `a small upload that is alone in its entry reads 7 rows and writes 21 at most`()
        throws
    {
        try APIClient.run(nodeCount: 1) { _, ben in
            try await ben.awaitIndex()
            await (try ben.testbed.node(0)).maintenance?.stop()
            let counts = StoreCounts()
            ben.testbed.simulator.observers.append(counts)
            // In a smaller folder, each upload would also change the folder's rank by size.
            try await ben.expect(201, "POST folders", ["path": "ben/a"])
            try await ben.expect(201, "PUT content/ben/a/large.bin", body: .large(2_200_000))
            var (read, written) = ([Int](), [Int]())
            for number in 0..<20 as Range<UInt64> {
                let before = (read: counts.read, written: counts.written)
                let content = bytes(9_000, number)
                try await ben.expect(201, "PUT content/ben/a/\(number).bin", body: content)
                read.append(counts.read - before.read)
                written.append(counts.written - before.written)
            }
            // Background work adds to the counts of some uploads, and so does a new `ChangeRun`.
            expectTrue((1...7).contains(read.min() ?? 0), "\(read)")
            expectTrue((1...21).contains(written.min() ?? 0), "\(written)")
        }
    }

    @Test func `a repeated download reads no row, and sees a change at once`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let counts = StoreCounts()
            ben.testbed.simulator.observers.append(counts)
            for number in 0..<2 as Range<UInt64> {
                let content = bytes(9_000, number)
                let put = try await ben.request("PUT /dav/ben/a.bin", body: content)
                expectTrue(put.status.isSuccess)
                var read: [Int] = []
                for _ in 0..<10 {
                    let before = counts.read
                    expectTrue(try await ben.get("/dav/ben/a.bin").body == content)
                    read.append(counts.read - before)
                }
                // Background work adds to the counts of some downloads.
                expectTrue(read.count { $0 == 0 } >= 3, "\(read)")
            }
        }
    }
}
