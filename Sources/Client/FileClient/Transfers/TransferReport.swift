import IORuntime
import Synchronization

/// The progress of a transfer, which other tasks may read at any time.
package final class TransferProgress: Sendable {
    /// The progress of a transfer. Sums of sizes that a server states wrap instead of trapping.
    package struct Counts: Equatable, Sendable {
        /// The number of files found so far.
        package var files = 0
        package var bytes: UInt64 = 0
        /// Whether all files have been found.
        package var isTotalKnown = false
        /// The number of sources that are still being listed.
        fileprivate var searchesLeft = 1
        /// Whether an error has ended the whole transfer.
        var isAborted = false
        package var filesDone = 0
        package var filesFailed = 0
        package var filesSkipped = 0
        /// The items that `PathFilter.ignores`. They aren't among `files`.
        package var itemsIgnored = 0
        /// The folders that a download has created for their own sake. They aren't among `files`.
        package var foldersDone = 0
        /// The bytes transferred, excluding those of attempts that had to start over.
        package var bytesDone: UInt64 = 0
        /// The bytes that the destination had, from an earlier run or in another file.
        package var bytesKept: UInt64 = 0
        /// The bytes of unfinished files that the next run can resume from.
        package var bytesResumable: UInt64 = 0
        /// The number of files skipped because the destination has the same content.
        package var filesUnchanged = 0
        /// The bytes of those files, which are included in `bytesKept`.
        package var bytesUnchanged: UInt64 = 0
        /// The bytes of failed files, which are included in `bytes`.
        package var bytesFailed: UInt64 = 0

        package init() {}
    }

    private let state: Mutex<Counts>

    /// - Parameters:
    ///   - searches: The number of source paths that will be listed.
    ///   - failedSources: The number of others that have already failed, each counting as a file.
    package init(searches: Int = 1, failedSources: Int = 0) {
        var counts = Counts()
        counts.searchesLeft = searches
        counts.files = failedSources
        counts.filesFailed = failedSources
        self.state = Mutex(counts)
    }

    package var counts: Counts { self.state.withLock { $0 } }

    /// Runs the transfer of one source. If that fails before any of its files does, such as for a
    /// missing path, the source counts as one failed file.
    ///
    /// - Throws: The error of `work`.
    package func countingSource(_ work: () async throws -> Void) async throws {
        let before = self.counts
        do { try await work() } catch let error as FileClientError where !error.isFatal {
            if self.counts.filesFailed == before.filesFailed {
                self.found(files: 1, bytes: 0)
                self.failed(bytes: 0)
            }
            if self.counts.searchesLeft == before.searchesLeft { self.foundAll() }
            throw error
        }
    }

    /// Records that an error has ended the transfer, which also fails the files that were waiting.
    package func aborted() {
        self.state.withLock {
            $0.isAborted = true
            $0.filesFailed = max($0.filesFailed, $0.files - $0.filesDone - $0.filesUnchanged)
        }
    }

    func found(files: Int, bytes: UInt64) {
        self.state.withLock {
            $0.files += files
            $0.bytes &+= bytes
        }
    }

    /// Records that one source has been listed completely.
    func foundAll() {
        self.state.withLock {
            $0.searchesLeft -= 1
            $0.isTotalKnown = $0.searchesLeft <= 0
        }
    }
    func moved(_ bytes: Int) { self.state.withLock { $0.bytesDone &+= UInt64(bytes) } }
    func rolledBack(_ bytes: UInt64) { self.state.withLock { $0.bytesDone &-= bytes } }

    /// Removes a folder marker from the totals.
    func excluded(bytes: UInt64) {
        self.state.withLock {
            $0.files -= 1
            $0.bytes &-= bytes
        }
    }

    func skipped() { self.state.withLock { $0.filesSkipped += 1 } }
    func ignored() { self.state.withLock { $0.itemsIgnored += 1 } }
    func finished(files: Int = 1) { self.state.withLock { $0.filesDone += files } }

    func update(_ change: (inout Counts) -> Void) { self.state.withLock { change(&$0) } }

    /// Records a file that was skipped as unchanged.
    func foundUnchanged(bytes: UInt64) {
        self.state.withLock {
            $0.filesUnchanged += 1
            $0.bytesUnchanged += bytes
            $0.bytesKept += bytes
        }
    }

    func failed(bytes: UInt64) {
        self.state.withLock {
            $0.filesFailed += 1
            $0.bytesFailed &+= bytes
        }
    }
}

/// A per-file event that doesn't stop the transfer.
package enum TransferEvent: Equatable, Sendable {
    case failed(FileClientError)
    /// An entry in a source folder that the destination can't store, or an empty folder that an
    /// uploader can't create.
    case skipped(path: String, FileKind)
    /// An owner-only item is transferred, although its copy couldn't be made owner-only.
    case notPrivate(path: String)
}
