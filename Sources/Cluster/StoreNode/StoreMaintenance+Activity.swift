import Health
import IORuntime
import Primitives
import Synchronization

/// The store's part of the node's report on long operations.
extension StoreMaintenance {
    /// A shorter rest is part of working at the rate limit.
    private static let minRest = Duration.seconds(5)
    /// How long a copy that got space counts as progress. It spans several reports.
    private static let progressLifetime = Duration.seconds(10)

    struct Activity {
        /// Until when the rate limits hold up repair and the scrub.
        var repairResumes: Instant?
        var scrubResumes: Instant?
        /// The pages of rows that were searched for lost chunks.
        var holdingsPages: UInt64 = 0
        /// Until when the last copy that got no space, and the last that did, describe repair.
        var lacksSpaceUntil: Instant?
        var hasSpaceUntil: Instant?
    }

    /// Records whether a pending copy got space. One that didn't is tried again in the next pass.
    func noteReservation(isGranted: Bool) {
        let now = self.environment.now
        self.activity.withLock { activity in
            activity.lacksSpaceUntil = isGranted ? nil : now + self.settings.repairPassDuration
            if isGranted { activity.hasSpaceUntil = now + Self.progressLifetime }
        }
    }

    /// Waits for repair's rate limit, which the report shows meanwhile.
    func rest(until time: Instant) async {
        self.activity.withLock { $0.repairResumes = time }
        _ = await self.wait(until: time)
    }

    /// Adds the state of repair, the holdings check and the scrub. It waits for no disk.
    package func describe(in report: inout NodeActivity) {
        let activity = self.activity.withLock { $0 }
        let now = self.environment.now
        let soon = now + Self.minRest
        let hasSpace = (activity.hasSpaceUntil ?? now) > now
        report.isRepairOutOfSpace = !hasSpace && (activity.lacksSpaceUntil ?? now) > now
        report.isRepairThrottled = (activity.repairResumes ?? soon) > soon
        report.holdingsPages += activity.holdingsPages
        report.checkedGroups = UInt64(self.holdings.withLock { $0.checkedGroupCount })
        guard let pass = self.scrubStatus.current else { return }
        var scrub = NodeActivity.Scrub()
        scrub.percent = UInt8(clamping: pass.percent)
        for cursor in pass.cursors { scrub.position &+= cursor.segment &+ cursor.offset }
        scrub.isThrottled = (activity.scrubResumes ?? soon) > soon
        report.scrub = scrub
    }
}
