import Primitives
import Wire

/// The log time for which a row is kept. It ends once both the date and the row's age say so.
@Wire struct Lifespan: WireMessage, Equatable {
    let start: Timestamp
    let end: Timestamp
    /// The row's latest stamp, if it must be corrected when log time goes back to before that.
    var stamp: Timestamp?
}

extension Lifespan {
    init(from start: Timestamp, for lifetime: Duration) {
        self.init(start: start, end: start + lifetime)
    }

    init(until end: Timestamp, for lifetime: Duration) {
        self.init(start: end + lifetime * -1, end: end)
    }

    func stamped(_ stamp: Timestamp? = nil) -> Self {
        Self(start: self.start, end: self.end, stamp: stamp ?? self.start)
    }

    /// Returns the row's entries in the expiry queue of its section, and in the queue of stamps.
    func indexKeys(of row: SlotRowName) -> [RowKey<Void>] {
        let expiry = Tables.expiries[row.section.rawValue, self.end, row]
        return self.stamp.map { [expiry, Tables.expiries[0, $0, row]] } ?? [expiry]
    }
}
