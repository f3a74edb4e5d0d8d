import Catalog
import OrderedStorage
import Primitives
import Synchronization

/// Records writes to the rows of moving slots, for `SlotMover`.
///
/// A key is recorded after its write, and the mover collects keys before it reads. So any write
/// that a read misses is recorded for the next one.
final class SlotWatch: Sendable {
    /// The maximum number of uncollected keys, which take about 32 MB.
    private static let maxWritten = 262_144

    private struct Watched {
        let number: UInt64
        let slots: SlotRange
        var written: [SlotRowName] = []
        var isOverrun = false
    }

    private struct State {
        var watched: Watched?
        var nextNumber: UInt64 = 1
    }

    private let state = Mutex(State())

    /// Identifies the current mover. A later mover invalidates it.
    struct Handle { fileprivate let number: UInt64 }

    func begin(_ slots: SlotRange) -> Handle {
        self.state.withLock { state in
            defer { state.nextNumber += 1 }
            state.watched = Watched(number: state.nextNumber, slots: slots)
            return Handle(number: state.nextNumber)
        }
    }

    func end(_ handle: Handle) {
        self.state.withLock { state in
            if state.watched?.number == handle.number { state.watched = nil }
        }
    }

    /// Returns the keys written since the last call, or `nil` if some were dropped and the copy
    /// must restart.
    func take(_ handle: Handle) -> [SlotRowName]? {
        self.state.withLock { state in
            guard let watched = state.watched, watched.number == handle.number, !watched.isOverrun
            else { return nil }
            state.watched?.written = []
            return watched.written
        }
    }

    func note(_ batch: WriteBatch) {
        self.state.withLock { state in
            guard let slots = state.watched?.slots else { return }
            state.watched?.written.append(contentsOf: batch.slotRows(of: slots))
            if state.watched?.written.count ?? 0 > Self.maxWritten {
                state.watched?.isOverrun = true
                state.watched?.written = []
            }
        }
    }
}
