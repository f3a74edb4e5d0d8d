import CLinux
import Glibc
import Primitives
import Synchronization

/// An open file. It is thread-safe, but must not be used after `close`.
final class PosixFile: File {
    /// The maximum number of buffers per system call (IOV_MAX on Linux).
    private static let buffersPerWrite = 1024
    /// The number of ranges at which `visited` is emptied, so that scattered reads can't grow it.
    private static let maxVisitedRanges = 1024

    private let number: Int32
    private let path: String
    private let isOpen = Atomic(true)
    private let isLocked = Atomic(false)
    private let direct = Mutex(Direct())
    /// Whether the file can be read without blocking, or `nil` before the first attempt.
    private let allowsCachedReads = Mutex<Bool?>(nil)
    /// The pages that `read` has passed, which are probably cached.
    private let visited = Mutex(RangeSet<UInt64>())

    /// A second descriptor for the file, opened with O_DIRECT. Buffered reads stay coherent,
    /// because a direct write invalidates the cached range.
    private struct Direct {
        /// The descriptor, opened on first use.
        var number: Int32?
        /// False once the file system has rejected direct I/O. The descriptor stays open until
        /// `close`, because another thread may be using it.
        var isUsable = true
    }

    /// Takes ownership of `number`.
    init(adopting number: Int32, path: String) {
        self.number = number
        self.path = path
    }

    deinit { self.close() }

    func close() {
        guard self.isOpen.exchange(false, ordering: .acquiringAndReleasing) else { return }
        self.direct.withLock { direct in
            if let number = direct.number { Glibc.close(number) }
            direct = Direct(isUsable: false)
        }
        // Closing would leave the lock to any child process that has not yet called exec.
        if self.isLocked.load(ordering: .relaxed) { holdfast_unlock(self.number) }
        Glibc.close(self.number)
    }

    func read(
        into buffer: UnsafeMutableRawBufferPointer, at offset: UInt64
    ) throws(FileError) -> Int {
        self.checkOpen()
        var done = 0
        while done < buffer.count, let base = buffer.baseAddress {
            let count = pread(
                self.number, base + done, buffer.count - done, off_t(offset) + off_t(done))
            if count == 0 { break }
            if count > 0 { done += count } else if errno != EINTR { throw self.failure("pread") }
        }
        guard done > 0 else { return 0 }
        let (page, last) = (UInt64(AlignedBuffer.alignmentBytes), offset + UInt64(done - 1))
        self.visited.withLock { visited in
            if visited.ranges.count >= Self.maxVisitedRanges { visited = RangeSet() }
            visited.insert(contentsOf: offset / page * page..<(last / page + 1) * page)
        }
        return done
    }

    func mayBeCached(_ range: Range<UInt64>) -> Bool {
        self.checkOpen()
        let isAllowed = self.allowsCachedReads.withLock { allows -> Bool in
            // Submitting I/O could wait for a hung disk's queue, and updating the access time for
            // the file system's journal. No check of the cache helps: an eviction may follow it.
            if allows == nil {
                allows = !holdfast_nowait_may_start_io() && holdfast_disable_atime(self.number) == 0
            }
            return allows == true
        }
        return isAllowed
            && !holdfast_lacks_pages(self.number, range.lowerBound, UInt64(range.count))
            && self.visited.withLock { RangeSet(range).isSubset(of: $0) }
    }

    func readCached(into buffer: UnsafeMutableRawBufferPointer, at offset: UInt64) -> Bool {
        self.checkOpen()
        let count = holdfast_read_nowait(
            self.number, buffer.baseAddress, buffer.count, off_t(offset))
        if count == -Int(EOPNOTSUPP) { self.allowsCachedReads.withLock { $0 = false } }
        return count == buffer.count
    }

    func write(_ buffers: [UnsafeRawBufferPointer], at offset: UInt64) throws(FileError) {
        self.checkOpen()
        var vectors = buffers.filter { !$0.isEmpty }.map { buffer in
            let base = UnsafeMutableRawPointer(mutating: buffer.baseAddress)
            return iovec(iov_base: base, iov_len: buffer.count)
        }[...]
        var position = off_t(offset)
        while !vectors.isEmpty {
            let count = vectors.withUnsafeBufferPointer { batch in
                pwritev(
                    self.number, batch.baseAddress, Int32(min(batch.count, Self.buffersPerWrite)),
                    position)
            }
            if count < 0 {
                if errno == EINTR { continue }
                throw self.failure("pwritev")
            }
            // POSIX does not define a write that makes no progress. Fail instead of spinning.
            guard count > 0 else { throw self.failure("pwritev", EIO) }
            position += off_t(count)
            Self.drop(count, from: &vectors)
        }
    }

    /// Removes the first `count` bytes from `vectors`.
    private static func drop(_ count: Int, from vectors: inout ArraySlice<iovec>) {
        var left = count
        while let first = vectors.first, left >= first.iov_len {
            left -= first.iov_len
            vectors.removeFirst()
        }
        guard left > 0 else { return }
        vectors[vectors.startIndex].iov_base += left
        vectors[vectors.startIndex].iov_len -= left
    }

    func readBlocks(
        into blocks: UnsafeMutableRawBufferPointer, at offset: UInt64
    ) throws(FileError) -> Int {
        AlignedBuffer.check(UnsafeRawBufferPointer(blocks), at: offset)
        self.checkOpen()
        var done = 0
        while done < blocks.count, let base = blocks.baseAddress {
            // A read at the end of the file may return a partial block.
            guard done % AlignedBuffer.alignmentBytes == 0, let number = self.directNumber() else {
                let rest = UnsafeMutableRawBufferPointer(rebasing: blocks[done...])
                // The pages of a failed write count as clean, so this drops them too.
                _ = posix_fadvise(
                    self.number, off_t(offset) + off_t(done), off_t(rest.count),
                    POSIX_FADV_DONTNEED)
                return done + (try self.read(into: rest, at: offset + UInt64(done)))
            }
            let position = off_t(offset) + off_t(done)
            let count = pread(number, base + done, blocks.count - done, position)
            if count > 0 {
                done += count
            } else if count == 0 {
                return done
            } else if errno == EINVAL {
                self.refuseDirect()
            } else if errno != EINTR {
                throw self.failure("pread")
            }
        }
        return done
    }

    func writeBlocks(_ blocks: UnsafeRawBufferPointer, at offset: UInt64) throws(FileError) {
        AlignedBuffer.check(blocks, at: offset)
        self.checkOpen()
        var done = 0
        while done < blocks.count, let base = blocks.baseAddress {
            // A short write on a full disk may end inside a block.
            guard done % AlignedBuffer.alignmentBytes == 0, let number = self.directNumber() else {
                let rest = UnsafeRawBufferPointer(rebasing: blocks[done...])
                return try self.write([rest], at: offset + UInt64(done))
            }
            let position = off_t(offset) + off_t(done)
            let count = pwrite(number, base + done, blocks.count - done, position)
            if count > 0 {
                done += count
            } else if count == 0 {
                throw self.failure("pwrite", EIO)
            } else if errno == EINVAL {
                self.refuseDirect()
            } else if errno != EINTR {
                throw self.failure("pwrite")
            }
        }
    }

    private func directNumber() -> Int32? {
        self.direct.withLock { direct in
            guard direct.isUsable else { return nil }
            if let number = direct.number { return number }
            let number = holdfast_reopen_direct(self.number)
            direct = number >= 0 ? Direct(number: number) : Direct(isUsable: false)
            return direct.number
        }
    }

    /// Disables direct I/O. Some file systems accept O_DIRECT at open and reject it on use.
    private func refuseDirect() { self.direct.withLock { $0.isUsable = false } }

    // Never retried, even after EINTR. After a failure the kernel may have dropped the dirty pages,
    // and a second call would report success.
    func sync() throws(FileError) {
        self.checkOpen()
        if fdatasync(self.number) != 0 { throw self.failure("fdatasync") }
    }

    func preallocate(_ range: Range<UInt64>) throws(FileError) {
        try self.onRange(range, "fallocate", holdfast_preallocate)
    }

    func punchHole(_ range: Range<UInt64>) throws(FileError) {
        try self.onRange(range, "fallocate", holdfast_punch_hole)
    }

    private func onRange(
        _ range: Range<UInt64>, _ name: String, _ call: (Int32, off_t, off_t) -> Int32
    ) throws(FileError) {
        self.checkOpen()
        // Some of these calls reject a length of 0, and others take it to mean "to the end".
        guard !range.isEmpty else { return }
        let result = call(self.number, off_t(range.lowerBound), off_t(range.count))
        if result != 0 { throw self.failure(name, -result) }
    }

    func truncate(to sizeBytes: UInt64) throws(FileError) {
        self.checkOpen()
        while ftruncate(self.number, off_t(sizeBytes)) != 0 {
            guard errno == EINTR else { throw self.failure("ftruncate") }
        }
    }

    func sizeBytes() throws(FileError) -> UInt64 {
        self.checkOpen()
        var size: UInt64 = 0
        let result = holdfast_file_size(self.number, &size)
        if result != 0 { throw self.failure("fstat", -result) }
        return size
    }

    func tryLock() throws(FileError) -> Bool {
        self.checkOpen()
        let result = holdfast_lock(self.number)
        if result == -EWOULDBLOCK { return false }
        if result != 0 { throw self.failure("flock", -result) }
        self.isLocked.store(true, ordering: .relaxed)
        return true
    }

    /// Traps after `close`, when the descriptor could refer to another file and corrupt it.
    private func checkOpen() {
        invariant(self.isOpen.load(ordering: .relaxed), "\(self.path) was used after it was closed")
    }

    private func failure(_ call: String, _ error: Int32 = errno) -> FileError {
        FileError(call: call, path: self.path, errno: error)
    }
}

extension FileError {
    init(call: String, path: String, errno error: Int32) {
        switch error {
        case ENOENT: self = .notFound(path: path)
        case EEXIST: self = .exists(path: path)
        case ENOSPC, EDQUOT: self = .full(path: path)
        default: self = .system(call: call, path: path, errno: error)
        }
    }
}
