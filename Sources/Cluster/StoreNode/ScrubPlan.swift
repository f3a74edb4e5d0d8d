import Primitives

/// Schedules scrubbing, which finds corrupt chunks before a reader does. Pure.
///
/// Each chunk has a fixed time within the period, derived from its name, so the work is spread
/// evenly and needs no state. A chunk whose time passes while its node is down waits a period.
package enum ScrubPlan {
    /// Returns whether the chunk's time falls after `since` and no later than `now`.
    package static func isDue(
        _ chunk: ChunkName, every period: Duration, since: Timestamp, now: Timestamp
    ) -> Bool {
        let length = max(1, period.wholeNanoseconds / 1_000_000)
        let hash = StableHash.mix(StableHash.mix(chunk.incarnation) &+ chunk.counter)
        let moment = Int64(hash % UInt64(length))
        func passed(_ time: Timestamp) -> Int64 {
            let (whole, rest) = (time.milliseconds - moment).quotientAndRemainder(
                dividingBy: length)
            return rest < 0 ? whole - 1 : whole
        }
        return passed(now) > passed(since)
    }
}
