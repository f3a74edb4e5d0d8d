import CachePolicy
import Primitives
import Testing

struct DiskIndexTests {
    private static let size = 1 << 20

    private static func key(_ number: Int) -> SliceKey {
        SliceKey(chunk: ChunkName(high: 1, low: UInt64(number)), slice: 0)
    }

    /// Requests slices as a reader does, and returns how many were on disk.
    @discardableResult
    private func request(_ numbers: Range<Int>, from index: inout DiskIndex) -> Int {
        var hits = 0
        for key in numbers.map(Self.key) {
            if index.entry(for: key) != nil { hits += 1 }
            if index.noteRequest(for: key, frame: 0, sizeBytes: Self.size) {
                _ = index.insert(DiskIndex.Entry(key, sizeBytes: Self.size))
            }
        }
        return hits
    }

    @Test func `a slice is admitted on its second request`() {
        var index = DiskIndex(capacityBytes: 10 * Self.size)
        #expect((0..<3).map { _ in self.request(0..<4, from: &index) } == [0, 0, 4])
    }

    @Test func `scans that exceed the disk evict nothing, even if they repeat`() {
        var index = DiskIndex(capacityBytes: 10 * Self.size)
        for _ in 0..<2 { self.request(0..<8, from: &index) }
        for _ in 0..<3 { self.request(100..<200, from: &index) }
        #expect(index.count == 8)
        #expect(self.request(0..<8, from: &index) == 8)
    }

    @Test func `a scan in small ranges is not a repeated request`() {
        var index = DiskIndex(capacityBytes: 10 * Self.size)
        let admitted = [0, 1, 2, 1].map {
            index.noteRequest(for: Self.key(0), frame: $0, sizeBytes: 65_536)
        }
        #expect(admitted == [false, false, false, true])
    }

    @Test func `a new working set replaces one that is no longer read`() {
        var index = DiskIndex(capacityBytes: 10 * Self.size)
        // All but the newest slice are read again, which leaves SIEVE's hand at the newest.
        for _ in 0..<2 { self.request(0..<10, from: &index) }
        self.request(0..<9, from: &index)
        for _ in 0..<2 { self.request(100..<108, from: &index) }
        #expect(self.request(100..<108, from: &index) == 8)
    }

    @Test func `the cache gives space back when the file system is short of it`() {
        var index = DiskIndex(capacityBytes: 10 * Self.size)
        for _ in 0..<2 { self.request(0..<5, from: &index) }
        let entry = DiskIndex.Entry(Self.key(9), sizeBytes: Self.size)
        #expect(index.insert(entry, spareBytes: -2 * Self.size).isAdded)
        #expect(index.usedBytes == 3 * Self.size)
        #expect(!index.insert(entry, spareBytes: -9 * Self.size).isAdded)
        #expect(index.count == 0)
    }

    @Test(arguments: 1...5)
    func `deleting what is evicted keeps files and labels equal to the index`(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        var index = DiskIndex(capacityBytes: 100_000)
        var files: [SliceKey: DiskIndex.Entry] = [:]
        for _ in 0..<500 {
            let number = Int.random(in: 0..<40, using: &random)
            let key = Self.key(number)
            if Int.random(in: 0..<5, using: &random) == 0 {
                #expect(index.remove(key) == files.removeValue(forKey: key))
            } else {
                let entry = DiskIndex.Entry(
                    key, sizeBytes: 1 + Int.random(in: 0..<30_000, using: &random),
                    label: UInt64(number))
                let (evicted, isAdded) = index.insert(entry)
                for old in evicted { #expect(files.removeValue(forKey: old.key) == old) }
                if isAdded { files[key] = entry }
            }
            let labelled = (0..<40).count { index.chunk(labelled: $0) != nil }
            #expect(index.count == files.count && labelled == files.count)
            #expect(files.values.map(\.sizeBytes).reduce(0, +) <= index.usedBytes)
            #expect(index.usedBytes <= 100_000)
        }
    }
}
