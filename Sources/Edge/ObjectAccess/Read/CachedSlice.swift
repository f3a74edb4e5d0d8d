import Synchronization

/// A slice in the memory tier, or the frames of a `SliceLoad`.
package final class CachedSlice: Sendable {
    package let plain: [UInt8]
    /// The encrypted form, which is kept until a second request admits the slice to the disk.
    /// Encrypting it again could compress it differently, and would then reuse a nonce.
    let sealed: SealedFrames?
    private let loadedFrom: CacheTier?
    private let isUnread = Atomic(true)

    /// - Parameter tier: Where the slice was read, or `nil` if it was fetched.
    package init(_ plain: [UInt8], sealed: SealedFrames?, from tier: CacheTier?) {
        self.plain = plain
        self.sealed = sealed
        self.loadedFrom = tier
    }

    var sizeBytes: Int { self.plain.count + (self.sealed?.sizeBytes ?? 0) }

    /// Whether the slice has been read, and doesn't wait for its admission to the disk.
    var isSettled: Bool { self.sealed == nil && !self.isUnread.load(ordering: .relaxed) }

    /// Returns the tier that gets the credit for a read. The first read is no memory hit, even if
    /// the slice was prefetched.
    func noteRead() -> CacheTier? {
        let isFirst =
            self.isUnread.load(ordering: .relaxed)
            && self.isUnread.exchange(false, ordering: .relaxed)
        return isFirst ? self.loadedFrom : .memory
    }
}
