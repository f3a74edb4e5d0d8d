import Synchronization

/// The contribution of one file's finished parts to the progress of a transfer.
final class PartTally: Sendable {
    let progress: TransferProgress
    private let counts = Mutex(PartCounts())

    init(_ progress: TransferProgress) { self.progress = progress }

    /// Records a part that a later run could reuse.
    ///
    /// - Parameters:
    ///   - countedBytes: How many of `movedBytes` the progress already includes.
    ///   - keptBytes: The bytes that needed no transfer.
    func finished(movedBytes: UInt64 = 0, countedBytes: UInt64 = 0, keptBytes: UInt64 = 0) {
        self.counts.withLock {
            $0.movedBytes += movedBytes
            $0.keptBytes += keptBytes
            $0.resumableBytes += movedBytes + keptBytes
        }
        self.progress.moved(Int(movedBytes - countedBytes))
        self.progress.kept(keptBytes)
        self.progress.addResumable(movedBytes + keptBytes)
    }

    /// Ends an attempt to transfer the file. See `TransferProgress.ended`.
    func end(isWhole: Bool, isResumable: Bool) {
        let counts = self.counts.withLock { counts in
            defer { counts = PartCounts() }
            return counts
        }
        self.progress.ended(counts, isWhole: isWhole, isResumable: isResumable)
    }
}
