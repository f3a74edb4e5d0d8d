import Primitives
import Settings
import Testing

struct TimeTextTests {
    /// Returns the time that many minutes after 2027-01-01T00:00:00Z.
    private func minute(_ count: Int) -> Timestamp {
        Timestamp(milliseconds: 1_798_761_600_000 + Int64(count) * 60_000)
    }

    @Test(arguments: [
        ("yesterday", -1440, -1), ("Today", 0, 1439), ("tomorrow 9:30", 2010, 2010),
        ("2027-01-02", 1440, 2879), ("2027-01-01 18:00", 1080, 1080), ("now", 600, 600),
        ("2027-01-01T02:00:00+01:00", 60, 60), ("90m", 510, 690), ("2 hours", 480, 720),
        ("today 2:00+01:00", 60, 60), ("2027-01-01 02:00-01:00", 180, 180),
    ])
    func `days and durations depend on the direction`(text: String, past: Int, expiry: Int) {
        #expect(TimeText.past(text, now: self.minute(600), in: { _ in 0 }) == self.minute(past))
        #expect(TimeText.expiry(text, now: self.minute(600), in: { _ in 0 }) == self.minute(expiry))
    }

    /// The zone is 10 hours behind UTC. On 2 January, 2:00 becomes 3:00, and on the 5th, 2:00
    /// becomes 1:00.
    @Test(arguments: [
        ("today", -840), ("tomorrow 10:00", 1200), ("2027-01-01T10:00:00Z", 600),
        ("2027-01-02 1:59", 2159), ("2027-01-02 2:30", 2190), ("2027-01-02 3:00", 2160),
        ("2027-01-05 1:30", 6390), ("2027-01-05 2:00", 6480), ("2027-01-05 01:30-10:00", 6450),
    ])
    func `a time without an offset is local`(text: String, expected: Int) {
        let summer = self.minute(2160)..<self.minute(6420)
        let time = TimeText.past(text, now: self.minute(60)) {
            summer.contains($0) ? -32_400 : -36_000
        }
        #expect(time == self.minute(expected))
    }

    @Test(arguments: [
        "", "ago", "2 months ago", "1M", "-1d", "today 24:00", "today ago", "2027-02-30",
    ])
    func `an unclear time is refused`(text: String) {
        #expect(TimeText.past(text, now: self.minute(0)) == nil)
    }
}
