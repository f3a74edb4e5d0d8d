import Primitives

/// What a leader knows of one follower, and how it sends to it.
package struct Progress: Sendable {
    package enum State: Sendable, Equatable {
        /// The leader doesn't know the follower's log yet. It sends one append per round trip until
        /// one is accepted. Entered at the start of a term, after a refusal, and when the follower
        /// was unreachable.
        case probe
        /// The logs are equal up to `match`. The leader pipelines appends within the window.
        case replicate
        /// The follower needs entries that the leader's log no longer has. Left when the follower
        /// acknowledges an entry from which the log can continue.
        case snapshot
    }

    package internal(set) var state: State = .probe
    /// The highest index known to be durable on the follower, in a log equal to the leader's.
    package internal(set) var match: LogIndex = .zero
    /// The index of the next entry to send.
    package internal(set) var next: LogIndex
    /// Whether the follower has answered since the last check (CheckQuorum).
    package internal(set) var isRecentlyActive = false
    /// The value of `isRecentlyActive` at that check.
    var wasActiveBefore = false

    /// Whether the follower would stand for election if it was asked to, as it last said in this
    /// term. False before it has said anything.
    package internal(set) var mayTakeOver = false

    /// The commit index in the last append that was sent.
    var toldCommit: LogIndex = .zero
    /// The highest read position that the follower has confirmed in this term.
    var confirmedRead: UInt64 = 0
    /// In `probe`: an append is under way. The next one waits until the follower answers it or a
    /// heartbeat.
    var isProbeUnderWay = false
    /// A periodic heartbeat was sent and is not answered yet. Its answer allows one probe.
    /// Heartbeats that only confirm reads don't allow one, because reads would then multiply
    /// appends.
    var isProbeDue = false
    /// In `replicate`: the follower answered a heartbeat but lacks entries. The leader sends one
    /// append even if the window is full (then without entries), so that it notices a lost message.
    var owesProbe = false
    /// The first of the entries that the storage is loading for the follower. Nil if it loads none.
    var loading: LogIndex?
    var window: InflightWindow

    init(next: LogIndex, window: InflightWindow) {
        self.next = next
        self.window = window
    }

    /// Whether appends to the follower must wait.
    var isPaused: Bool {
        if self.loading != nil { return true }
        switch self.state {
        case .probe: return self.isProbeUnderWay
        case .replicate: return self.window.isFull && !self.owesProbe
        case .snapshot: return true
        }
    }

    mutating func activityChecked() {
        self.wasActiveBefore = self.isRecentlyActive
        self.isRecentlyActive = false
    }

    mutating func becomeProbe() {
        self.state = .probe
        self.next = self.match.next
        self.isProbeUnderWay = false
        self.owesProbe = false
        self.loading = nil
        self.window.clear()
    }

    /// Sends no more appends until the follower answers a heartbeat.
    mutating func waitForHeartbeat() {
        if self.state != .probe { self.becomeProbe() }
        self.isProbeUnderWay = true
    }

    /// Records that the follower's storage has lost entries after `index` that the follower had
    /// acknowledged. If an old answer causes this, it takes back too much, which costs a probe.
    mutating func lost(behind index: LogIndex) {
        guard index < self.match else { return }
        self.match = index
        if self.state != .snapshot { self.becomeProbe() }
    }

    mutating func becomeReplicate() {
        self.state = .replicate
        self.next = self.match.next
        self.isProbeUnderWay = false
        self.owesProbe = false
        self.loading = nil
        self.window.clear()
    }

    mutating func becomeSnapshot() {
        self.state = .snapshot
        self.loading = nil
        self.window.clear()
    }

    /// Records that an append was sent. `last` is the index of its last entry, or of the entry
    /// before it if it is empty.
    mutating func sent(through last: LogIndex, sizeBytes: Int, commit: LogIndex) {
        self.toldCommit = commit
        switch self.state {
        case .probe:
            self.isProbeUnderWay = true
        case .replicate:
            self.owesProbe = false
            if last >= self.next {
                self.next = last.next
                self.window.add(last: last, sizeBytes: sizeBytes)
            }
        case .snapshot:
            brokenInvariant("no append goes to a follower that waits for a snapshot")
        }
    }

    /// Records the answer to a heartbeat. `last` is the last entry that the follower should have.
    mutating func heartbeatAnswered(readPosition: UInt64, last: LogIndex) {
        self.isRecentlyActive = true
        self.confirmedRead = max(self.confirmedRead, readPosition)
        guard self.isProbeDue else { return }
        self.isProbeDue = false
        self.isProbeUnderWay = false
        self.owesProbe = self.match < last
    }

    /// Records that the follower has everything up to `index`. Returns false if that was known.
    mutating func accepted(through index: LogIndex) -> Bool {
        let isNews = index > self.match
        if isNews { self.match = index }
        switch self.state {
        case .probe:
            // The answer may be an old one that says nothing about the current probe. But it is
            // true, and a pipeline that starts from there finds out the rest.
            if index >= self.match { self.becomeReplicate() }
        case .replicate:
            self.window.free(through: index)
            if self.next <= self.match { self.next = self.match.next }
        case .snapshot:
            break
        }
        return isNews
    }

    /// Records that the follower refused an append after `previous`. Both logs may be equal up to
    /// the index `resume`. Returns false if the answer is an old one.
    mutating func refused(behind previous: LogIndex, resumingAfter resume: LogIndex) -> Bool {
        switch self.state {
        case .replicate:
            guard previous > self.match else { return false }
            self.becomeProbe()
            return true
        case .probe:
            guard self.next == previous.next else { return false }
            self.next = max(min(previous, resume.next), self.match.next)
            self.isProbeUnderWay = false
            return true
        case .snapshot:
            return false
        }
    }
}

/// The appends on their way to one follower, bounded in number and in bytes.
struct InflightWindow: Sendable {
    private let maximumMessages: Int
    private let maximumBytes: Int
    private var messages: [(last: LogIndex, sizeBytes: Int)] = []
    private var bytes = 0

    init(maximumMessages: Int, maximumBytes: Int) {
        self.maximumMessages = maximumMessages
        self.maximumBytes = maximumBytes
    }

    var isFull: Bool {
        self.messages.count >= self.maximumMessages || self.bytes >= self.maximumBytes
    }

    /// There is no check of the limits here: an empty append, which may be sent despite a full
    /// window, is never added.
    mutating func add(last: LogIndex, sizeBytes: Int) {
        self.messages.append((last, sizeBytes))
        self.bytes += sizeBytes
    }

    mutating func free(through index: LogIndex) {
        let count = self.messages.prefix { $0.last <= index }.count
        for message in self.messages[..<count] { self.bytes -= message.sizeBytes }
        self.messages.removeFirst(count)
    }

    mutating func clear() {
        self.messages.removeAll()
        self.bytes = 0
    }
}
