import OrderedStorage
import Primitives
import Wire

/// Tells a group that the date is correct, which it can't know by itself.
@Wire public enum AdjustClock: Command {
    /// Counts all of the last so many seconds of log time as uptime.
    @Tag(0) case advance(seconds: UInt32)
    /// Sets log time to the leader's date, however far back that is.
    @Tag(1) case accept

    public static let rules = CommandRules(
        tag: 218, scope: .anyGroup, proposer: .operator, isIdempotent: true)

    public enum Outcome: UInt8, CommandOutcome {
        case clockAdjusted = 218
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        var clock = entry.clock
        switch self {
        case .advance(let seconds): clock.advance(since: clock.time + .seconds(-Int64(seconds)))
        case .accept: clock.set(to: entry.reading.date, at: entry.reading)
        }
        try entry.setClock(clock)
        return .clockAdjusted
    }
}
