import Synchronization

/// The contribution of one file's finished parts to the progress of a transfer.
final class PartTally: Sendable {
    let progress: TransferProgress
    /// Whether a later run can reuse the parts at all.
    private let isResumable: Bool
    private let counts = Mutex<(movedBytes: UInt64, keptBytes: UInt64)>((0, 0))

    init(_ progress: TransferProgress, isResumable: Bool = true) {
        (self.progress, self.isResumable) = (progress, isResumable)
    }

    /// Records a finished part.
    ///
    /// - Parameters:
    ///   - countedBytes: How many of `movedBytes` the progress already includes.
    ///   - keptBytes: The bytes that needed no transfer.
    func finished(movedBytes: UInt64 = 0, countedBytes: UInt64 = 0, keptBytes: UInt64 = 0) {
        self.counts.withLock {
            $0.movedBytes += movedBytes
            $0.keptBytes += keptBytes
        }
        self.progress.update {
            $0.bytesDone &+= movedBytes - countedBytes
            $0.bytesKept += keptBytes
            if self.isResumable { $0.bytesResumable += movedBytes + keptBytes }
        }
    }

    /// Ends an attempt to transfer the file.
    ///
    /// - Parameters:
    ///   - isWhole: Whether the file is complete. If not, its parts no longer count as done.
    ///   - isResumable: Whether the next run can reuse the parts.
    func end(isWhole: Bool, isResumable: Bool) {
        let (movedBytes, keptBytes) = self.counts.withLock { exchange(&$0, with: (0, 0)) }
        self.progress.update {
            if !isWhole {
                $0.bytesDone &-= movedBytes
                $0.bytesKept -= keptBytes
            }
            if self.isResumable, !isResumable { $0.bytesResumable -= movedBytes + keptBytes }
        }
    }
}
