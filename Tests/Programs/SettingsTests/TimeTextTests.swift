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
        #expect(TimeText.past(text, now: self.minute(600)) == self.minute(past))
        #expect(TimeText.expiry(text, now: self.minute(600)) == self.minute(expiry))
    }

    @Test(arguments: [
        "", "ago", "2 months ago", "1M", "-1d", "today 24:00", "today ago", "2027-02-30",
    ])
    func `an unclear time is refused`(text: String) {
        #expect(TimeText.past(text, now: self.minute(0)) == nil)
    }
}
