import Backup
import IORuntime
import Primitives
import Synchronization

/// A repository's files in memory, whose changes a test can stall or fail.
final class MemoryStorage: RepositoryStorage {
    struct State {
        var files: [String: [UInt8]] = [:]
        /// How many more writes and removals succeed.
        var changesLeft = Int.max
        /// The next write or removal of a path that contains this waits for `isStalled` to clear.
        var stallAt: String?
        var isStalled = false
        /// Whether a stalled change makes no progress, instead of being slow.
        var isFrozen = false
        var stalledChange: (path: String, bytes: [UInt8]?)?
        /// What replaces all files after some more writes and removals.
        var swap: (afterChanges: Int, files: [String: [UInt8]])?
        var reads: [(path: String, start: Int)] = []
        /// A file with a bad sector at its end.
        var unreadable: String?
        /// A path that the next listing of its directory misses, because it is written later.
        var late: String?
        var capacityBytes = Int.max
        var lockedUntil: Timestamp?
        var lock: BucketLock?
        var extended: [String] = []
    }

    let location: String
    let steps = StepCounter()
    let state = Mutex(State())
    private let loop: any EventLoop

    init(on loop: any EventLoop, location: String = "memory") {
        self.loop = loop
        self.location = location
    }

    var files: [String: [UInt8]] {
        get { self.state.withLock { $0.files } }
        set { self.state.withLock { $0.files = newValue } }
    }
    var sizeBytes: Int { self.files.values.reduce(0) { $0 + $1.count } }
    var isStalled: Bool { self.state.withLock { $0.isStalled } }

    func stall(at part: String) { self.state.withLock { $0.stallAt = part } }
    func freeze(at part: String) {
        self.state.withLock { ($0.stallAt, $0.isFrozen) = (part, true) }
    }

    /// Lets the change land that its caller has given up.
    func thaw() {
        guard let change = self.state.withLock({ $0.stalledChange }) else { return }
        self.files[change.path] = change.bytes
    }

    func resume() { self.state.withLock { $0.isStalled = false } }
    func fail(after changes: Int) { self.state.withLock { $0.changesLeft = changes } }

    func entries(in directory: String) -> [RepositoryEntry] {
        let prefix = directory.isEmpty ? "" : directory + "/"
        let names = self.files.keys.filter { $0.hasBytePrefix(prefix) }.map {
            String(String($0.dropFirst(prefix.count)).splitBytes(separator: "/")[0])
        }
        let late = self.state.withLock { state in
            names.contains { prefix + $0 == state.late } ? state.late.take() : nil
        }
        return Set(names).filter { prefix + $0 != late }.sorted().map {
            RepositoryEntry(name: $0, sizeBytes: UInt64(self.files[prefix + $0]?.count ?? 0))
        }
    }

    func freeBytes() async throws -> UInt64? {
        UInt64(clamping: self.state.withLock { $0.capacityBytes } - self.sizeBytes)
    }

    var lockedUntil: Timestamp? { self.state.withLock { $0.lockedUntil } }
    var lock: BucketLock? { self.state.withLock { $0.lock } }
    func extendLock(of path: String) async throws -> Bool {
        self.state.withLock { $0.extended.append(path) }
        return true
    }

    func read(_ path: String, _ range: Range<Int>) throws -> [UInt8] {
        guard let file = self.files[path] else { throw BackupError.notFound(path: path) }
        self.state.withLock { $0.reads.append((path, range.lowerBound)) }
        if self.state.withLock({ $0.unreadable }) == path, range.upperBound >= file.count {
            throw BackupError.storage("bad sector")
        }
        return Array(file[range.clamped(to: file.indices)])
    }

    func write(_ path: String, _ bytes: [UInt8]) async throws {
        guard try await bytes.count <= self.freeBytes() ?? 0 else {
            throw BackupError.full("no space")
        }
        try await self.change(path, to: bytes)
    }

    func remove(_ path: String) async throws { try await self.change(path, to: nil) }

    private func change(_ path: String, to bytes: [UInt8]?) async throws {
        let stalls = self.state.withLock { state in
            guard let part = state.stallAt, path.contains(part) else { return false }
            (state.stallAt, state.isStalled) = (nil, true)
            state.stalledChange = (path, bytes)
            return true
        }
        while stalls, self.isStalled {
            if !self.state.withLock({ $0.isFrozen }) { self.steps.advance() }
            do { try await self.loop.sleep(for: .milliseconds(100)) } catch {
                throw BackupError.cancelled
            }
        }
        let succeeds = self.state.withLock { state in
            guard state.changesLeft > 0 else { return false }
            state.changesLeft -= 1
            state.files[path] = bytes
            state.swap?.afterChanges -= 1
            if let swap = state.swap, swap.afterChanges == 0 { state.files = swap.files }
            return true
        }
        guard succeeds else { throw BackupError.storage("the disk failed") }
    }
}
