import Catalog
import OrderedStorage
import Primitives
import Synchronization

/// Records which rows of moving slots were written to a state, for the mover that copies them.
///
/// A row is recorded only after it was written. A mover first collects the recorded names and then
/// reads the state. So a row that it does not see there is recorded for its next read.
final class SlotWatch: Sendable {
    /// The most names that wait to be collected. They take some 32 MB.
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

    /// Identifies the mover that copies now. A later mover replaces it.
    struct Ticket { fileprivate let number: UInt64 }

    func begin(_ slots: SlotRange) -> Ticket {
        self.state.withLock { state in
            defer { state.nextNumber += 1 }
            state.watched = Watched(number: state.nextNumber, slots: slots)
            return Ticket(number: state.nextNumber)
        }
    }

    func end(_ ticket: Ticket) {
        self.state.withLock { state in
            if state.watched?.number == ticket.number { state.watched = nil }
        }
    }

    /// The names recorded since the last call. Nil when some were dropped, so that the copy is
    /// useless.
    func take(_ ticket: Ticket) -> [SlotRowName]? {
        self.state.withLock { state in
            guard let watched = state.watched, watched.number == ticket.number, !watched.isOverrun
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
