import CachePolicy
import ChunkProtocol
import IORuntime
import Primitives
import Synchronization

/// The latest records of at most one slice that were written with direct I/O, and not read since.
///
/// The page cache lacks them, and filling it costs about as much processor time as decrypting them.
/// Most files are downloaded once, so their first read bypasses it, and only the second fills it.
///
/// An entry is only a hint, and losing one means a read through the page cache. The opposite list,
/// of the records that were read before, would forget a large library between two passes over it,
/// and so keep it out of the page cache forever.
final class UnreadRecords: Sendable {
    /// The size of a record with 1 MiB of content.
    static let maxRecordBytes = (1 << 20) + SegmentFormat.alignment
    private static let maxCount = 4_096

    private let names = Mutex(SieveCache<ChunkName, Bool>(capacityBytes: UnreadRecords.maxCount))

    /// Adds a record that has just been written, if it has such a size.
    func note(_ record: SegmentFormat.Record) {
        guard (ChunkBody.minDirectBytes...Self.maxRecordBytes).contains(record.recordBytes) else {
            return
        }
        // The capacity counts names, so each has size 1.
        self.names.withLock { $0.insert(true, for: record.name, sizeBytes: 1) }
    }

    /// Removes a record that is about to be read, and returns whether it was listed.
    func take(_ name: ChunkName) -> Bool {
        self.names.withLock { names in
            guard names.contains(name) else { return false }
            names.remove(name)
            return true
        }
    }
}
