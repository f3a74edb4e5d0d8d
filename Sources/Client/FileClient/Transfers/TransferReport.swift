import IORuntime
import Primitives
import Synchronization

/// The progress of a transfer. The transfer writes it, and others may read it at any time.
package final class TransferProgress: Sendable {
    package struct Counts: Equatable, Sendable {
        /// Found so far.
        package var files = 0
        package var bytes: UInt64 = 0
        /// Whether more may be found.
        package var isTotalKnown = false
        /// Searches that may still find files.
        fileprivate var searchesLeft = 1
        package var filesDone = 0
        package var filesFailed = 0
        package var filesSkipped = 0
        /// Bytes that were transferred, without those of a file that had to start again.
        package var bytesDone: UInt64 = 0
        /// Bytes that an earlier run transferred, and whose checksums are right.
        package var bytesKept: UInt64 = 0
        /// Bytes of files that are not finished, which the next run would find.
        package var bytesStanding: UInt64 = 0
        /// Files that were skipped because the other side has the same content.
        package var filesSame = 0
        /// Their bytes, which count as kept.
        package var bytesSame: UInt64 = 0
        /// The bytes of files that failed, which are also in `bytes`.
        package var bytesFailed: UInt64 = 0

        package init() {}
    }

    private let state: Mutex<Counts>

    /// - Parameter searches: the number of paths that are searched one after the other.
    package init(searches: Int = 1) {
        var counts = Counts()
        counts.searchesLeft = searches
        self.state = Mutex(counts)
    }

    package var counts: Counts { self.state.withLock { $0 } }

    func found(files: Int, bytes: UInt64) {
        self.state.withLock {
            $0.files += files
            $0.bytes += bytes
        }
    }

    /// Ends the search of one path.
    func foundAll() {
        self.state.withLock {
            $0.searchesLeft -= 1
            $0.isTotalKnown = $0.searchesLeft <= 0
        }
    }
    func moved(_ bytes: Int) { self.state.withLock { $0.bytesDone += UInt64(bytes) } }
    func takenBack(_ bytes: UInt64) { self.state.withLock { $0.bytesDone -= bytes } }

    /// Takes an object out of the counts: it is no file, or was deleted after it was listed.
    func leftOut(bytes: UInt64) {
        self.state.withLock {
            $0.files -= 1
            $0.bytes -= bytes
        }
    }

    func skipped() { self.state.withLock { $0.filesSkipped += 1 } }
    func finished(files: Int = 1) { self.state.withLock { $0.filesDone += files } }

    func kept(_ bytes: UInt64) { self.state.withLock { $0.bytesKept += bytes } }

    /// Skips a file that the other side has.
    func foundSame(bytes: UInt64) {
        self.state.withLock {
            $0.filesSame += 1
            $0.bytesSame += bytes
            $0.bytesKept += bytes
        }
    }

    /// Ends a file that was transferred in parts.
    ///
    /// - Parameters:
    ///   - isWhole: the file is complete. Otherwise its parts no longer count as done.
    ///   - waits: the next run can continue with the parts.
    func ended(_ parts: PartCounts, isWhole: Bool, waits: Bool) {
        self.state.withLock {
            if !isWhole {
                $0.bytesDone -= parts.movedBytes
                $0.bytesKept -= parts.keptBytes
            }
            if !waits { $0.bytesStanding -= parts.standingBytes }
        }
    }

    func stands(_ bytes: UInt64) { self.state.withLock { $0.bytesStanding += bytes } }

    func failed(bytes: UInt64) {
        self.state.withLock {
            $0.filesFailed += 1
            $0.bytesFailed += bytes
        }
    }
}

/// What the parts of one file have added to the counts of a transfer.
struct PartCounts: Sendable {
    var movedBytes: UInt64 = 0
    var keptBytes: UInt64 = 0
    var standingBytes: UInt64 = 0
}

/// What a transfer reports about single files while it continues with others.
package enum TransferEvent: Equatable, Sendable {
    case failed(FileClientError)
    /// Found in a folder, and neither a file nor a folder.
    case skipped(path: String, FileKind)
}
