import Primitives
import SyncPlan
import Testing

struct RunCoreTests {
    /// Plays the shell of a `RunCore`, with a manual clock.
    private final class Script {
        var core: RunCore
        var now = Instant(nanoseconds: 0)
        var progress: SyncProgress
        /// Whether the remote folder changes while the server computes its digest.
        var isChanging = false

        init(isContinuous: Bool = true) throws {
            self.core = RunCore(isContinuous: isContinuous, digestAge: .zero, now: self.now)
            self.progress = try CoreScript().synced().core.progress
            self.progress.hasScannedAll = true
        }

        func round(
            _ requests: UserRequests = UserRequests(), isNotified: Bool = false,
            hasResults: Bool = false,
            after seconds: Int = 0
        ) -> String {
            self.now = self.now + .seconds(seconds)
            let start = self.core.begin(
                requests, hasRemoteChanged: isNotified, hasResults: hasResults, at: self.now)
            self.core.roundEnded(self.progress)
            let asks = self.core.startsDigest(at: self.now)
            let next = self.core.finish(digestMatched: asks && !self.isChanging, at: self.now)
            let end = next == .wait(until: self.progress.wakeAt) ? "wait" : "\(next)"
            return "\(start) \(asks ? "digest " : "")\(end)"
        }
    }

    @Test func `the feed is read at the start, and then only for a reason`() throws {
        let script = try Script()
        #expect(script.round() == "withFeed wait")
        #expect(script.round() == "withoutFeed wait")
        #expect(script.round(isNotified: true) == "withFeed wait")
        #expect(script.round(hasResults: true) == "withFeed wait")
        #expect(script.round(UserRequests(answers: ["1": .confirm])) == "withFeed wait")
    }

    @Test func `rounds go on during a long pass, except for the first`() throws {
        let script = try Script()
        #expect(script.core.nextRoundDuringPass(at: script.now + .seconds(60)) == nil)
        _ = script.round(after: 60)
        #expect(script.core.nextRoundDuringPass(at: script.now + .seconds(4)) == nil)
        #expect(script.core.nextRoundDuringPass(at: script.now + .seconds(5)) != nil)
    }

    @Test func `a single pass ends after its work, a full scan and a digest`() throws {
        let script = try Script(isContinuous: false)
        script.progress.state = .syncing
        #expect(script.round(UserRequests(verifies: true)) == "withFeed wait")
        script.progress.state = .upToDate
        script.progress.hasScannedAll = false
        #expect(script.round() == "withoutFeed again")
        script.progress.hasScannedAll = true
        #expect(script.round() == "withFeedAndFullScan digest end(isVerified: true)")
    }

    @Test func `a single pass gives up verifying a folder that keeps changing`() throws {
        let script = try Script(isContinuous: false)
        script.isChanging = true
        #expect(script.round(UserRequests(verifies: true)) == "withFeed digest again")
        for _ in 2...4 { #expect(script.round() == "withFeedAndFullScan digest again") }
        #expect(script.round() == "withFeedAndFullScan digest end(isVerified: false)")
    }

    @Test func `digests are compared daily, and ten minutes after a change got in the way`() throws
    {
        let script = try Script()
        script.isChanging = true
        #expect(script.round(after: 86_400) == "withFeed digest wait")
        script.isChanging = false
        #expect(script.round(after: 599) == "withoutFeed wait")
        #expect(script.round(after: 1) == "withoutFeed digest wait")
        #expect(script.round(after: 86_399) == "withoutFeed wait")
    }
}
