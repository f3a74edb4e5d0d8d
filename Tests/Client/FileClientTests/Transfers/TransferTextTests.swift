import FileClient
import IORuntime
import Primitives
import Testing

@Suite struct TransferTextTests {
    private func counts(
        files: Int, done: Int, bytes: UInt64, bytesDone: UInt64, isTotalKnown: Bool = true
    ) -> TransferProgress.Counts {
        var counts = TransferProgress.Counts()
        counts.files = files
        counts.filesDone = done
        counts.bytes = bytes
        counts.bytesDone = bytesDone
        counts.isTotalKnown = isTotalKnown
        return counts
    }

    @Test(arguments: [
        (0, "0 B"), (999, "999 B"), (1000, "1.0 kB"), (1999, "2.0 kB"), (1_290_000, "1.3 MB"),
        (999_949, "999.9 kB"), (999_950, "1.0 MB"),
        (50_000_000_000, "50.0 GB"), (UInt64.max, "18.4 EB"),
    ])
    func `sizes are short`(bytes: UInt64, text: String) {
        #expect(TransferText.size(bytes) == text)
    }

    @Test(arguments: [
        (0, "0 s"), (99, "99 s"), (150, "3 min"), (7500, "2 h 5 min"), (900_000, "10 d"),
    ])
    func `durations are short`(seconds: UInt64, text: String) {
        #expect(TransferText.span(seconds: seconds) == text)
    }

    @Test func `the rate and the time left use the last few seconds`() {
        var text = TransferText("uploaded", start: Instant(nanoseconds: 0))
        func at(_ seconds: Int64) -> Instant { Instant(nanoseconds: 0) + .seconds(seconds) }
        let early = self.counts(files: 4, done: 0, bytes: 1_000_000, bytesDone: 0)
        #expect(text.bytesPerSecond == nil)
        for second in 0..<30 { text.sample(early, at: at(Int64(second))) }
        let late = self.counts(files: 4, done: 1, bytes: 1_000_000, bytesDone: 500_000)
        text.sample(late, at: at(30))
        #expect(text.bytesPerSecond == 50_000)
        #expect(
            text.line(late) == "uploaded 1/4 files, 500.0 kB of 1.0 MB, 50.0 kB/s, 10 s left")
        #expect(text.summary(late, at: at(30)) == "uploaded 1 file, 500.0 kB in 30.0 s")
    }

    @Test func `a bar fits its terminal`() {
        let text = TransferText("downloaded", start: Instant(nanoseconds: 0))
        let half = self.counts(files: 2, done: 1, bytes: 2000, bytesDone: 1000)
        let whole = self.counts(files: 2, done: 2, bytes: 2000, bytesDone: 2000)
        #expect(text.bar(half, columns: 100).hasPrefix("[############............] downloaded"))
        #expect(text.bar(whole, columns: 100).hasPrefix("[########################] downloaded"))
        for columns in 0..<100 {
            #expect(text.bar(half, columns: columns).count <= max(0, columns - 1))
        }
        let open = self.counts(files: 2, done: 1, bytes: 9, bytesDone: 1, isTotalKnown: false)
        #expect(text.bar(open, columns: 100) == "downloaded 1/2+ files, 1 B of 9 B+")
    }

    @Test func `control characters are escaped`() {
        #expect(TransferText.printable("a\u{1B}[2Jé\n\u{9B}") == "a\\u{1b}[2Jé\\u{a}\\u{9b}")
    }
}
