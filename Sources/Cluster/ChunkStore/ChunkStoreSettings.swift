import ChunkProtocol
import OrderedStorage

/// The configuration of a chunk store.
package struct ChunkStoreSettings: Sendable, Equatable {
    /// The directory that contains `segments/` and the lock file.
    package var directory: String
    package var indexDirectory: String
    /// A file without which the directory is not this store's, and is left alone.
    var marker: String?
    /// Whether to write only to the index, and never to `directory`.
    var isReadOnly = false
    /// The maximum total size of queued chunks, over all disks. Further puts get `.overloaded`.
    package var intakeBudgetBytes: Int
    /// The free space that chunks must leave for the Raft log and for deletes.
    package var reserveBytes: UInt64
    /// The size at which a new segment is started.
    package var segmentBytes: UInt64
    /// Whether recovery bypasses the page cache. Set it after a failed sync, when pages that count
    /// as clean may never have reached the device.
    package var bypassesPageCache: Bool
    /// The size of the file reserved for tombstones on a full disk. One block holds 200.
    package var spareBytes: Int
    /// How long deletes accumulate before their space is reclaimed.
    package var maintenanceDelay: Duration
    package var compactionBytesPerSecond: Int

    /// The size from which a group's large records are written concurrently: 8 MiB by default.
    var minConcurrentBytes: UInt64 { self.segmentBytes / 32 }

    package init(
        directory: String, intakeBudgetBytes: Int = 64 << 20, reserveBytes: UInt64 = 2 << 30,
        segmentBytes: UInt64 = SegmentFormat.segmentBytes, spareBytes: Int = 256 << 10,
        maintenanceDelay: Duration = .milliseconds(200), compactionBytesPerSecond: Int = 16 << 20,
        bypassesPageCache: Bool = false
    ) {
        self.bypassesPageCache = bypassesPageCache
        self.directory = directory
        self.indexDirectory = directory + "/index"
        self.intakeBudgetBytes = intakeBudgetBytes
        self.reserveBytes = reserveBytes
        self.segmentBytes = segmentBytes
        self.spareBytes = spareBytes
        self.maintenanceDelay = maintenanceDelay
        self.compactionBytesPerSecond = compactionBytesPerSecond
    }
}

/// An error from opening or using a chunk store.
package enum ChunkStoreError: Error, Equatable, Sendable {
    /// Another process holds the directory's lock.
    case inUse(directory: String)
    case file(String)
    case index(String)
    /// The disk is too full even for tombstones.
    case full
    case closing
    /// The disk at this path is failed, hung, absent or still opening.
    case offline(String)

    /// Classifies an error from the segment files or the index.
    init(_ error: any Error) {
        self = error as? Self ?? (error is StoreError ? .index("\(error)") : .file("\(error)"))
    }
}

extension ChunkStoreError: CustomStringConvertible {
    package var description: String {
        switch self {
        case .inUse(let directory): "\(directory) is in use by another process"
        case .file(let reason): reason
        case .index(let reason): "chunk index: \(reason)"
        case .full: "the disk is full"
        case .offline(let path): "the disk \(path) is offline"
        case .closing: "the chunk store is shutting down"
        }
    }
}
