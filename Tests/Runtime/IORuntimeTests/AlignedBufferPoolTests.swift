import IORuntime
import Testing

struct AlignedBufferPoolTests {
    @Test(arguments: [3, 4])
    func `a buffer is reused unless it has been idle for four seconds`(seconds: Int) {
        let pool = AlignedBufferPool()
        let buffer = pool.take(capacityBytes: 8_192)
        pool.recycle(buffer)
        for _ in 0..<seconds { pool.tick(.seconds(1)) }
        let isReused = pool.take(capacityBytes: 8_192) === buffer
        #expect(isReused == (seconds < 4))
    }

    @Test func `three chunks are kept, each at the start of a huge page`() {
        let (pool, size) = (AlignedBufferPool(), 8_392_704)
        let buffers: [AlignedBuffer] = (0..<4).map { _ in pool.take(capacityBytes: size) }
        for buffer in buffers {
            let offset: Int = Int(bitPattern: buffer.bytes.baseAddress) % 2_097_152
            #expect(offset == 0)
            buffer.bytes[size - 1] = 1
            pool.recycle(buffer)
        }
        let marks: [UInt8] = buffers.map { _ in
            withExtendedLifetime(pool.take(capacityBytes: size)) { $0.bytes[size - 1] }
        }
        #expect(marks == [1, 1, 1, 0])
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
