import Synchronization

/// Bounds the chunks that wait in memory for all of a node's disks together.
///
/// Any disk may use all of it, since the others may be full. A disk with an empty queue always
/// takes one chunk, or a hung disk that holds the budget would stop the others. So the bound is the
/// capacity, plus one chunk for each disk.
package final class IntakeBudget: Sendable {
    private let capacityBytes: Int
    private let heldBytes = Mutex(0)

    init(capacityBytes: Int) { self.capacityBytes = capacityBytes }

    /// Returns whether a disk may queue a chunk. If so, it must `release` the bytes later.
    func take(_ bytes: Int, isQueueEmpty: Bool) -> Bool {
        self.heldBytes.withLock { held in
            guard isQueueEmpty || held + bytes <= self.capacityBytes else { return false }
            held += bytes
            return true
        }
    }

    func release(_ bytes: Int) { self.heldBytes.withLock { $0 -= bytes } }
}
