import Primitives

/// When a store reads which of its chunks to the end, to find what has rotted before a reader does. Pure.
///
/// The clock alone decides: every chunk has a moment of its own in each period, so that the work is spread
/// and nothing need be remembered. A chunk whose moment passes while its node is down waits for the next.
package enum ScrubPlan {
    /// Whether the chunk's moment lies behind `since` and not behind `now`.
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
