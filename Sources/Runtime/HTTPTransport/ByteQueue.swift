import Primitives

/// A contiguous receive buffer between a stream and a parser. It grows up to a limit and can be
/// freed while the connection is idle. Only one task may use it.
final class ByteQueue {
    private var storage = UnsafeMutableRawBufferPointer(start: nil, count: 0)
    private var start = 0
    private var end = 0
    /// The maximum capacity.
    private let limitBytes: Int

    /// The initial capacity, which an idle connection keeps.
    static let smallBytes = 2048

    init(limitBytes: Int) {
        self.limitBytes = limitBytes
    }

    deinit { self.storage.deallocate() }

    var count: Int { self.end - self.start }
    var isEmpty: Bool { self.start == self.end }

    /// The queued bytes, valid until the next mutation.
    var bytes: UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(rebasing: self.storage[self.start..<self.end])
    }

    func consume(_ count: Int) {
        invariant(count <= self.count, "cannot consume more bytes than are queued")
        self.start += count
        if self.start == self.end {
            self.start = 0
            self.end = 0
        }
    }

    /// Returns the writable space after the queued bytes, which is empty at the limit. It is valid
    /// until the next mutation.
    func freeSpace() -> UnsafeMutableRawBufferPointer {
        if self.end == self.storage.count { self.compactOrGrow() }
        return UnsafeMutableRawBufferPointer(rebasing: self.storage[self.end...])
    }

    /// Records that `count` bytes were written to `freeSpace()`.
    func wrote(_ count: Int) {
        invariant(count <= self.storage.count - self.end, "a write must fit the free space")
        self.end += count
    }

    /// Frees the storage if it is empty and larger than `smallBytes`.
    func shrink() {
        guard self.isEmpty, self.storage.count > Self.smallBytes else { return }
        self.storage.deallocate()
        self.storage = UnsafeMutableRawBufferPointer(start: nil, count: 0)
    }

    private func compactOrGrow() {
        let held = self.count
        if self.start > 0 {
            self.storage.copyMemory(from: self.bytes)
        } else {
            let size = min(max(Self.smallBytes, self.storage.count * 2), self.limitBytes)
            guard size > self.storage.count else { return }
            let grown = UnsafeMutableRawBufferPointer.allocate(byteCount: size, alignment: 16)
            grown.copyMemory(from: self.bytes)
            self.storage.deallocate()
            self.storage = grown
        }
        self.start = 0
        self.end = held
    }
}
