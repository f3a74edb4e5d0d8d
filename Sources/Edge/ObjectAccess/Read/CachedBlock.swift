import Synchronization

/// A block in the memory tier, or the frames of a `BlockLoad`.
package final class CachedBlock: Sendable {
    package let plain: [UInt8]
    /// The encrypted form, which is kept until a second request admits the block to the disk.
    /// Encrypting it again could compress it differently, and would then reuse a nonce.
    let sealed: SealedFrames?
    private let loadedFrom: CacheTier?
    private let isUnread = Atomic(true)

    /// - Parameter tier: Where the block was read, or `nil` if it was fetched.
    package init(_ plain: [UInt8], sealed: SealedFrames?, from tier: CacheTier?) {
        self.plain = plain
        self.sealed = sealed
        self.loadedFrom = tier
    }

    var sizeBytes: Int { self.plain.count + (self.sealed?.sizeBytes ?? 0) }

    /// Whether the block has been read, and doesn't wait for its admission to the disk.
    var isSettled: Bool { self.sealed == nil && !self.isUnread.load(ordering: .relaxed) }

    /// Returns the tier that gets the credit for a read. The first read is no memory hit, even if
    /// the block was prefetched.
    func noteRead() -> CacheTier? {
        let isFirst =
            self.isUnread.load(ordering: .relaxed)
            && self.isUnread.exchange(false, ordering: .relaxed)
        return isFirst ? self.loadedFrom : .memory
    }
}
