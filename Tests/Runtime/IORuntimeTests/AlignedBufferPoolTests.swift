import IORuntime
import Testing

struct AlignedBufferPoolTests {
    private static let regionBytes = 8_454_144

    @Test(arguments: [3, 4])
    func `a buffer is reused unless it has been idle for four seconds`(seconds: Int) {
        let pool = AlignedBufferPool()
        let buffer = pool.take(capacityBytes: 8_192)
        buffer.bytes[7] = 1
        pool.recycle(buffer)
        for _ in 0..<seconds { pool.tick(.seconds(1)) }
        let byte: UInt8 = withExtendedLifetime(pool.take(capacityBytes: 8_192)) { $0.bytes[7] }
        #expect(byte == (seconds < 4 ? 1 : 0))
    }

    @Test(arguments: [(0, 3), (34 << 20, 4)])
    func `chunks start at huge pages, and as many are kept as allowed`(spare: Int, kept: Int) {
        let (pool, size) = (AlignedBufferPool(), 8_392_704)
        pool.allowSpare(bytes: spare)
        let buffers = (0..<5).map { _ in pool.take(capacityBytes: size) }
        for buffer in buffers {
            let offset: Int = Int(bitPattern: buffer.bytes.baseAddress) % 2_097_152
            #expect(offset == 0)
            pool.recycle(buffer)
        }
        #expect(pool.mappedBytes == kept * Self.regionBytes)
    }

    @Test(arguments: [(4_198_400, 2), (1_052_672, 8), (135_168, 62)])
    func `smaller records lie side by side in one region`(size: Int, count: Int) {
        let pool = AlignedBufferPool()
        let buffers = (0..<count).map { _ in pool.take(capacityBytes: size - 1) }
        let starts: [Int] = buffers.map { Int(bitPattern: $0.bytes.baseAddress) }
        let expected: [Int] = (0..<count).map { starts[0] + $0 * size }
        #expect(starts == expected)
        #expect(pool.mappedBytes == Self.regionBytes)
    }

    @Test func `adjacent gaps are joined, and a region stays while a buffer is in it`() {
        let pool = AlignedBufferPool()
        let buffers = (0..<3).map { _ in pool.take(capacityBytes: 4_096) }
        pool.recycle(buffers[1])
        pool.tick(.seconds(10))
        let behind = pool.take(capacityBytes: 8_192)
        pool.recycle(buffers[0])
        let joined = pool.take(capacityBytes: 8_192)
        let first = Int(bitPattern: buffers[0].bytes.baseAddress)
        let offsets: [Int] = [behind, joined].map { Int(bitPattern: $0.bytes.baseAddress) - first }
        #expect(offsets == [12_288, 0])
    }

    @Test func `a buffer may be larger than a region`() {
        let pool = AlignedBufferPool()
        let buffer = pool.take(capacityBytes: 16 << 20)
        #expect(buffer.bytes.count == 16 << 20)
        pool.recycle(buffer)
        pool.tick(.seconds(4))
        #expect(pool.mappedBytes == 0)
    }

    @Test func `poison replaces what a buffer held`() {
        let pool = AlignedBufferPool(poison: 0xA5)
        let buffer = pool.take(capacityBytes: 4_096)
        buffer.bytes[7] = 1
        pool.recycle(buffer)
        let byte: UInt8 = withExtendedLifetime(pool.take(capacityBytes: 4_096)) { $0.bytes[7] }
        #expect(byte == 0xA5)
    }
}
