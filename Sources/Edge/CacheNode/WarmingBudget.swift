import IORuntime
import ObjectAccess
import Primitives
import Synchronization

/// Keeps a client from warming more than the disk tier holds, which would evict what it has just
/// warmed. A client's requests count as one run until it pauses.
///
/// To *warm* a file is to load it into the cache ahead of its downloads. The *disk tier* is the
/// part of the cache that is on disk.
@Memberwise final class WarmingBudget: Sendable {
    private struct Run {
        /// A hash of each file that is counted in `sizeBytes`.
        var files: Set<UInt64> = []
        var sizeBytes: UInt64 = 0
        var activeRequests = 0
        var lastRequest: Instant
    }

    private static let maxPause: Duration = .seconds(3)
    private static let maxRuns = 64
    private static let maxFiles = 65_536
    private static let spaceTimeout: Duration = .seconds(2)
    /// The disk tier leaves a twentieth of its file system free, up to this much.
    private static let reserveBytes: UInt64 = 4 << 30

    private let directory: String?
    private let slices: SliceReader
    private let environment: any Environment
    private let runs = Mutex<[String: Run]>([:])

    /// Returns the disk tier's size limit, or less if its file system is too small.
    func capacityBytes(on loop: any EventLoop) async -> UInt64 {
        let disk = self.slices.status.disk
        guard let directory = self.directory else { return disk.capacityBytes }
        let (files, result) = (self.environment.files, OneShot<UInt64>())
        // The disk may hang, so the call runs in a task that the request can abandon.
        loop.spawn {
            let usable = await self.environment.blocking(.cache) { () -> UInt64 in
                guard let space = try? files.space(directory) else { return disk.capacityBytes }
                let available = disk.usedBytes + space.freeBytes
                return available - min(available, space.totalBytes / 20, Self.reserveBytes)
            }
            result.send(usable)
        }
        let usable = await result.receive(on: loop, by: loop.now + Self.spaceTimeout)
        return min(usable ?? disk.capacityBytes, disk.capacityBytes)
    }

    /// Adds a file to a client's run, and returns whether it fits. If so, `end` must follow.
    func begin(
        _ name: String, sizeBytes: UInt64, client: String, capacityBytes: UInt64, at now: Instant
    ) -> Bool {
        let file = StableHash.of("\(name) \(sizeBytes)".utf8)
        return self.runs.withLock { runs in
            runs = runs.filter {
                $0.value.activeRequests > 0 || now - $0.value.lastRequest < Self.maxPause
            }
            var run = runs.removeValue(forKey: client) ?? Run(lastRequest: now)
            defer { if runs.count < Self.maxRuns { runs[client] = run } }
            run.lastRequest = now
            if !run.files.contains(file) {
                guard run.sizeBytes + sizeBytes <= capacityBytes else { return false }
                if run.files.count >= Self.maxFiles { run.files = [] }
                run.files.insert(file)
                run.sizeBytes += sizeBytes
            }
            run.activeRequests += 1
            return true
        }
    }

    func end(client: String, at now: Instant) {
        self.runs.withLock { runs in
            guard let active = runs[client]?.activeRequests else { return }
            runs[client]?.activeRequests = max(active - 1, 0)
            runs[client]?.lastRequest = now
        }
    }
}
