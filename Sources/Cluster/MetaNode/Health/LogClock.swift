import IORuntime
import Primitives

/// The earliest timestamp for a group's next entry.
///
/// Log time can't follow clocks that are set back, and it must not stand still until they catch up:
/// a grant would seem as old as an earlier deletion, and reveal the deleted item. So it advances at
/// half speed meanwhile.
struct LogClock {
    private var time = Timestamp(milliseconds: 0)
    /// When `time` was observed.
    private var observed: Instant?

    func earliest(at now: Instant) -> Timestamp { self.time + (now - (self.observed ?? now)) / 2 }

    /// Records the time of an entry that was proposed or applied.
    mutating func observe(_ time: Timestamp, at now: Instant) {
        if time > self.earliest(at: now) { (self.time, self.observed) = (time, now) }
    }
}
