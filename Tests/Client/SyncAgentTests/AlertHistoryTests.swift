import FileClient
import IORuntime
import Primitives
import SyncAgent
import SyncPlan
import Testing

/// Which desktop notifications a sequence of statuses causes.
struct AlertHistoryTests {
    private var history = AlertHistory()
    private var status = SyncStatus()
    private var now = Instant(nanoseconds: 0)

    /// Returns the titles that are shown while the agent stays in a state.
    private mutating func watch(_ state: SyncStatus.State, seconds: Int = 40) -> [String] {
        (self.status.state, self.status.conflictCount) = (state, self.status.conflicts.count)
        var status = self.status
        status.conflicts = status.conflicts.suffix(SyncStatus.maxListed)
        return (0..<seconds).compactMap { _ in
            self.now = self.now + .seconds(1)
            guard let alert = self.history.next(in: status, at: self.now) else { return nil }
            self.history.didShow(alert, at: self.now)
            return alert.title
        }
    }

    @Test mutating func `a flood of conflicts is one alert, and only a new one is another`() {
        self.status.conflicts = ["a/0"]
        #expect(self.watch(.syncing, seconds: 5) == [])
        self.status.conflicts = (0..<300).map { "a/\($0)" }
        #expect(self.watch(.upToDate) == ["Conflicting edits"])
        for count in [300, 250, 2, 1] {
            self.status.conflicts = (0..<count).map { "renamed/\($0)" }
            #expect(self.watch(.upToDate) == [])
        }
        self.status.conflicts = ["new"]
        #expect(self.watch(.syncing) == ["Conflicting edits"])
    }

    @Test mutating func `an ended session is shown again only after syncing has resumed`() {
        let ended = SyncStatus.State.stopped(.remote(.sessionExpired))
        #expect(self.watch(ended) == ["Sign in to keep syncing"])
        self.history = AlertHistory(shown: self.history.shown)
        for state in [.scanning, .stopped(.remote(.cancelled)), ended, .upToDate] {
            #expect(self.watch(state) == [])
        }
        #expect(self.watch(ended) == ["Sign in to keep syncing"])
    }

    @Test mutating func `a share that stops for a while doesn't repeat its alerts`() {
        self.status.conflicts = ["share/copy"]
        #expect(self.watch(.upToDate).count == 1)
        let running = exchange(&self.status, with: SyncStatus())
        self.status.problems = [.init(path: "share", code: "share-stopped", message: "")]
        #expect(self.watch(.incomplete) == [])
        self.status = running
        #expect(self.watch(.upToDate) == [])
    }

    @Test mutating func `each share that ends is shown, and so is each question`() {
        for path in ["a", "b"] {
            self.status.problems.append(.init(path: path, code: "share-ended", message: ""))
            #expect(self.watch(.incomplete, seconds: 4_000).count == 1)
            self.status.questions = [
                .init(id: path, kind: .upload, path: "", items: [], itemCount: 1)
            ]
            #expect(self.watch(.incomplete).count == 1)
        }
    }

    @Test mutating func `a disk that fills up again and again is shown once`() {
        #expect(self.watch(.stopped(.file(.full(path: "a")))) == ["The disk is full"])
        #expect(self.watch(.upToDate) == [])
        self.status.problems = [.init(path: "b", code: "disk-full", message: "")]
        #expect(self.watch(.incomplete) == [])
    }
}
