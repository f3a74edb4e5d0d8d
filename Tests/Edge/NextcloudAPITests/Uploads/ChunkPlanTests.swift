import Catalog
import NextcloudAPI
import Testing

@Suite struct ChunkPlanTests {
    /// Returns the stored chunks after a client has uploaded chunks with these names and sizes.
    private func sent(
        _ chunks: KeyValuePairs<String, UInt64>, _ plan: ChunkPlan
    ) throws -> [ChunkPlan.Chunk] {
        try chunks.map { name, size in
            ChunkPlan.Chunk(
                try #require(plan.number(of: name)), label: try #require(ChunkPlan.label(of: name)),
                size: size)
        }
    }

    private let plan = ChunkPlan(for: 25_000_000)

    @Test func `consecutively numbered chunks form a file`() throws {
        let chunks = try self.sent(
            ["0": 10_000_000, "00001": 10_000_000, "2": 5_000_000], self.plan)
        #expect(self.plan.list(chunks).map(\.name) == ["0", "1", "2"])
        #expect(self.plan.file(of: chunks, size: 25_000_000) == chunks)
        #expect(self.plan.file(of: chunks, size: nil) == chunks)
        #expect(self.plan.file(of: chunks.dropLast(), size: 25_000_000) == nil)
    }

    @Test func `a mobile app can list the chunks that it has uploaded`() throws {
        let chunks = try self.sent(["000001": 10_000_000, "000002": 10_000_000], self.plan)
        #expect(self.plan.list(chunks).map(\.name) == ["1", "2"])
        #expect(self.plan.file(of: chunks, size: nil) == chunks)
    }

    @Test func `chunks named by offset form a file`() throws {
        let chunks = try self.sent(
            ["0000000000000000": 10_000_000, "0000000010000000": 15_000_000], self.plan)
        #expect(self.plan.list(chunks).map(\.name) == ["0", "10000000"])
        #expect(self.plan.file(of: chunks, size: 25_000_000) == chunks)
    }

    @Test func `chunks named by range form a file unless they would overwrite each other`() throws {
        let chunks = try self.sent(
            ["000-010485759": 10 << 20, "010485760-010485761": 2], self.plan)
        #expect(self.plan.file(of: chunks, size: nil) == chunks)
        #expect(["1024-2047", "0-", "-1", "0-1-2"].compactMap(self.plan.number).isEmpty)
    }

    @Test(arguments: [("00001", "00003"), ("0", "20000000"), ("2", "3")])
    func `chunks with a gap are incomplete even without a declared size`(
        first: String, second: String
    ) throws {
        let chunks = try self.sent([first: 10_000_000, second: 5], self.plan)
        #expect(self.plan.file(of: chunks, size: nil) == nil)
    }

    @Test func `leftover chunks of an interrupted upload are excluded`() throws {
        // The client had sent a chunk at 10 MB, and resumes with larger chunks.
        let chunks = try self.sent(
            ["0": 12_000_000, "10000000": 9, "12000000": 13_000_000], self.plan)
        #expect(self.plan.list(chunks).map(\.name) == ["0", "12000000"])
        #expect(self.plan.file(of: chunks, size: 25_000_000) == [chunks[0], chunks[2]])
    }

    @Test func `offsets in a huge file map to valid part numbers`() throws {
        let size: UInt64 = 5_000_000_000_000
        let plan = ChunkPlan(for: size)
        #expect(plan.number(of: "\(size - 1)") == PartNumber(9_999))
        #expect(ChunkPlan(unit: plan.unit) == plan)
        #expect(self.plan.number(of: "\(size)") == nil && self.plan.number(of: "x") == nil)
    }

    @Test func `extreme file sizes and chunk names don't trap`() {
        for plan in [ChunkPlan(for: .max), ChunkPlan(unit: .max)] {
            #expect(plan.number(of: "1") == PartNumber(2))
            #expect(plan.number(of: "9999") == PartNumber(10_000))
            #expect(plan.number(of: "\(UInt64.max)") == nil)
        }
    }
}
