import Synchronization

/// Keeps a few released buffers for a few seconds. Reusing one saves its page faults.
public final class AlignedBufferPool: Sendable {
    /// The pool of `AlignedBody`. It obeys the variable with which glibc poisons the heap.
    public static let shared = AlignedBufferPool(
        poison: ProgramEnvironment.variable("MALLOC_PERTURB_").flatMap { UInt8($0) })

    /// Enough for three chunks.
    private static let maxIdleBytes = 25 << 20
    static let maxIdleTime = Duration.seconds(4)

    private struct Idle {
        let buffer: AlignedBuffer
        var age = Duration.zero
    }

    /// Oldest first.
    private let idle = Mutex<[Idle]>([])
    private let poison: UInt8?

    /// - Parameter poison: A byte that fills each buffer, to expose reads of unwritten memory.
    public init(poison: UInt8? = nil) { self.poison = poison }

    /// Returns a buffer with arbitrary contents. It is at most a quarter too large, because budgets
    /// count only what was asked for.
    public func take(capacityBytes: Int) -> AlignedBuffer {
        let sizes = capacityBytes...(capacityBytes + capacityBytes / 4)
        let reused = self.idle.withLock { idle -> AlignedBuffer? in
            let index = idle.lastIndex { sizes.contains($0.buffer.bytes.count) }
            return index.map { idle.remove(at: $0).buffer }
        }
        let buffer = reused ?? AlignedBuffer(capacityBytes: capacityBytes)
        if let byte = self.poison { buffer.bytes.initializeMemory(as: UInt8.self, repeating: byte) }
        return buffer
    }

    /// Takes back a buffer that nothing reads or writes any more.
    public func recycle(_ buffer: AlignedBuffer) {
        self.idle.withLock { $0.append(Idle(buffer: buffer)) }
        self.tick(.zero)
    }

    /// Advances the time, and frees the buffers that are too old or too many.
    public func tick(_ span: Duration) {
        // The evicted buffers are returned, so that they are unmapped outside the lock.
        _ = self.idle.withLock { idle -> [Idle] in
            for index in idle.indices { idle[index].age += span }
            var bytes: Int = idle.reduce(0) { $0 + $1.buffer.bytes.count }
            var evicted: [Idle] = []
            while let first = idle.first, bytes > Self.maxIdleBytes || first.age >= Self.maxIdleTime
            {
                bytes -= first.buffer.bytes.count
                evicted.append(idle.removeFirst())
            }
            return evicted
        }
    }
}
