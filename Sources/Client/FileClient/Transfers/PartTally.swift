import Synchronization

/// The contribution of one file's parts to the progress of a transfer.
///
/// A part's bytes count as they move. They are taken back if the part starts over, or if the file
/// fails. Parts are named by their byte ranges.
final class PartTally: Sendable {
    let progress: TransferProgress
    /// Whether a later run can reuse the parts at all.
    private let isResumable: Bool
    /// The bytes that have moved of each unfinished part.
    private let pending = Mutex<[Range<UInt64>: UInt64]>([:])
    /// The bytes of the finished parts.
    private let counts = Mutex<(movedBytes: UInt64, keptBytes: UInt64)>((0, 0))

    init(_ progress: TransferProgress, isResumable: Bool = true) {
        (self.progress, self.isResumable) = (progress, isResumable)
    }

    func moved(_ count: Int, of part: Range<UInt64>) {
        self.pending.withLock { $0[part, default: 0] += UInt64(count) }
        self.progress.moved(count)
    }

    func restart(_ part: Range<UInt64>) {
        self.progress.rolledBack(self.pending.withLock { $0.removeValue(forKey: part) } ?? 0)
    }

    /// Records a finished part. Those of its bytes that haven't moved needed no transfer. No byte
    /// may count twice, so call `restart` before a part is sent again.
    func finished(_ part: Range<UInt64>) {
        let movedBytes = self.pending.withLock { $0.removeValue(forKey: part) } ?? 0
        self.finished(movedBytes: movedBytes, keptBytes: UInt64(part.count) - movedBytes)
    }

    /// - Parameter movedBytes: Bytes that the progress already includes.
    func finished(movedBytes: UInt64 = 0, keptBytes: UInt64) {
        self.counts.withLock { $0 = ($0.movedBytes + movedBytes, $0.keptBytes + keptBytes) }
        self.progress.update {
            $0.bytesKept += keptBytes
            if self.isResumable { $0.bytesResumable += movedBytes + keptBytes }
        }
    }

    /// Ends an attempt to transfer the file.
    ///
    /// - Parameters:
    ///   - isWhole: Whether the file is complete. If not, its parts no longer count as done.
    ///   - isResumable: Whether the next run can reuse the finished parts.
    func end(isWhole: Bool, isResumable: Bool = false) {
        let (movedBytes, keptBytes) = self.counts.withLock { exchange(&$0, with: (0, 0)) }
        let pendingBytes = self.pending.withLock { exchange(&$0, with: [:]) }.values.reduce(0, +)
        self.progress.update {
            if !isWhole {
                $0.bytesDone &-= movedBytes + pendingBytes
                $0.bytesKept -= keptBytes
            }
            if self.isResumable, !isResumable { $0.bytesResumable -= movedBytes + keptBytes }
        }
    }
}
