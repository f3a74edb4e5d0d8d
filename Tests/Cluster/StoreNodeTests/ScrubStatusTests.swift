import Primitives
import StoreNode
import Testing
import Wire

struct ScrubStatusTests {
    private static func time(_ seconds: Int64) -> Timestamp {
        Timestamp(milliseconds: seconds * 1_000)
    }

    private static let scheduled = ScrubStatus.Pass(
        started: Self.time(1_000), isRequested: false, totalChunks: 10)

    @Test(arguments: zip([1_099, 1_100, 9_000, 990, 900], [false, true, true, false, true]))
    func `a scrub is due a period after the last, or if that lies far ahead`(now: Int, isDue: Bool)
    {
        var status = ScrubStatus()
        status.last = Self.scheduled
        #expect(status.isDue(every: .seconds(100), at: Self.time(Int64(now))) == isDue)
    }

    @Test func `a request replaces a scheduled scrub, but joins a requested one`() {
        var status = ScrubStatus()
        status.current = Self.scheduled
        status.request(totalChunks: 12, at: Self.time(1_001))
        status.request(totalChunks: 13, at: Self.time(1_002))
        #expect(
            status.current == .init(started: Self.time(1_001), isRequested: true, totalChunks: 12))
    }

    @Test func `only chunks that were stored during a scrub are left to the next`() {
        let skipped = [999, 1_000, 1_001, 1_010, 5_000].filter {
            Self.scheduled.skips(storedAt: Self.time($0), now: Self.time(1_010))
        }
        #expect(skipped == [1_001, 1_010])
    }

    @Test func `a chunk that two scrubs find is counted once`() {
        var (status, pass) = (ScrubStatus(), Self.scheduled)
        pass.badChunks = 1
        (status.current, status.last) = (pass, pass)
        #expect(status.badChunks == 1)
    }

    @Test func `a status survives encoding`() throws {
        var status = ScrubStatus()
        (status.current, status.last) = (Self.scheduled, Self.scheduled)
        status.current?["a"].segment = 3
        status.last?.finished = Self.time(1_050)
        status.last?.badChunks = 2
        #expect(try ScrubStatus(decoding: status.encoded) == status)
    }
}
