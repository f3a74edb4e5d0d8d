import Primitives
import Synchronization

/// Buffers for direct I/O, which lie in huge pages whatever their size.
///
/// A disk gets a buffer as a list of its physically contiguous pieces. From the heap, a record of
/// 1 MB has up to 245 of them, and a virtual disk then takes three to five times as long to write
/// or read it. But a huge page of 2 MiB for each record would mostly be wasted. So buffers are cut
/// from shared *regions*, each from the first gap that fits, and the later regions drain first. An
/// empty region is kept for a few seconds, which saves the kernel from zeroing a new one.
public final class AlignedBufferPool: Sendable {
    /// The pool of `AlignedBody`. It obeys the variable with which glibc poisons the heap.
    public static let shared = AlignedBufferPool(
        poison: ProgramEnvironment.variable("MALLOC_PERTURB_").flatMap { UInt8($0) })

    /// The largest chunk, or several that add up to it, with their headers and tags.
    private static let regionBytes = (8 << 20) + (64 << 10)
    /// Enough for three regions.
    private static let minSpareBytes = 25 << 20
    static let maxIdleTime = Duration.seconds(4)

    /// Memory that belongs to its taker until it is recycled, which must happen exactly once.
    public struct Buffer {
        fileprivate let region: AlignedBuffer
        fileprivate let range: Range<Int>

        public var bytes: UnsafeMutableRawBufferPointer {
            UnsafeMutableRawBufferPointer(rebasing: self.region.bytes[self.range])
        }
    }

    private struct Region {
        let memory: AlignedBuffer
        /// The offsets that no buffer has.
        var free: RangeSet<Int>
        /// The time since the last buffer was recycled.
        var age = Duration.zero

        var freeBytes: Int { self.free.ranges.reduce(0) { $0 + $1.count } }
        var isEmpty: Bool { self.freeBytes == self.memory.bytes.count }
    }

    private struct State {
        var regions: [Region] = []
        /// The free space of all regions, beyond which the empty ones are unmapped at once.
        var maxSpareBytes = AlignedBufferPool.minSpareBytes
    }

    private let state = Mutex(State())
    private let poison: UInt8?

    /// - Parameter poison: A byte that fills each buffer, to expose reads of unwritten memory.
    public init(poison: UInt8? = nil) { self.poison = poison }

    /// The size of all regions. Only the pages that were used are resident.
    public var mappedBytes: Int {
        self.state.withLock { $0.regions.reduce(0) { $0 + $1.memory.bytes.count } }
    }

    /// Lets the pool keep this much unused memory, if that is more than three regions.
    public func allowSpare(bytes: Int) {
        self.state.withLock { $0.maxSpareBytes = max(bytes, Self.minSpareBytes) }
    }

    /// Returns a buffer with arbitrary contents. Its size is rounded up to whole blocks.
    public func take(capacityBytes: Int) -> Buffer {
        invariant(capacityBytes > 0, "a buffer must not be empty")
        let block = AlignedBuffer.alignmentBytes
        let count = (capacityBytes + block - 1) / block * block
        let buffer = self.takeFromGap(count) ?? self.takeFromNewRegion(count)
        if let byte = self.poison { buffer.bytes.initializeMemory(as: UInt8.self, repeating: byte) }
        return buffer
    }

    private func takeFromGap(_ count: Int) -> Buffer? {
        let found = self.state.withLock { state -> (AlignedBuffer, Range<Int>)? in
            for index in state.regions.indices {
                let gap = state.regions[index].free.ranges.first { $0.count >= count }
                guard let start = gap?.lowerBound else { continue }
                state.regions[index].free.remove(contentsOf: start..<start + count)
                return (state.regions[index].memory, start..<start + count)
            }
            return nil
        }
        return found.map { Buffer(region: $0, range: $1) }
    }

    private func takeFromNewRegion(_ count: Int) -> Buffer {
        let memory = AlignedBuffer(capacityBytes: max(count, Self.regionBytes))
        let region = Region(memory: memory, free: RangeSet(count..<memory.bytes.count))
        self.state.withLock { $0.regions.append(region) }
        return Buffer(region: memory, range: 0..<count)
    }

    /// Takes back a buffer that nothing reads or writes any more.
    public func recycle(_ buffer: Buffer) {
        let (memory, range) = (buffer.region, buffer.range)
        self.state.withLock { state in
            guard let index = state.regions.firstIndex(where: { $0.memory === memory }),
                !state.regions[index].free.contains(range.lowerBound)
            else { brokenInvariant("a buffer is recycled once, by its own pool") }
            state.regions[index].free.insert(contentsOf: range)
            state.regions[index].age = .zero
        }
        self.tick(.zero)
    }

    /// Advances the time, and unmaps the empty regions that are too old or too many.
    public func tick(_ span: Duration) {
        // The evicted regions are returned, so that they are unmapped outside the lock.
        _ = self.state.withLock { state -> [Region] in
            var spareBytes: Int = state.regions.reduce(0) { $0 + $1.freeBytes }
            var evicted: [Region] = []
            for index in state.regions.indices.reversed() where state.regions[index].isEmpty {
                state.regions[index].age += span
                let isOld = state.regions[index].age >= Self.maxIdleTime
                guard isOld || spareBytes > state.maxSpareBytes else { continue }
                spareBytes -= state.regions[index].freeBytes
                evicted.append(state.regions.remove(at: index))
            }
            return evicted
        }
    }
}
