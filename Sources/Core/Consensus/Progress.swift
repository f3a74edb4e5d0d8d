import Primitives

/// A leader's replication state for one follower.
public struct Progress: Sendable {
    /// How the leader replicates to the follower.
    public enum State: Sendable, Equatable {
        /// The leader is looking for the point where the logs match, with one append per round
        /// trip. Entered at the start of a term, after a rejection, and when the follower was
        /// unreachable.
        case probe
        /// The logs match up to `match`, and the leader pipelines appends within the window.
        case replicate
        /// The follower needs entries that have been compacted. Left when it acknowledges an entry
        /// from which the log can continue.
        case snapshot
    }

    public internal(set) var state: State = .probe
    /// The highest index known to be durable on the follower and to match the leader's log.
    public internal(set) var match: LogIndex = .zero
    /// The index of the next entry to send.
    public internal(set) var next: LogIndex
    /// Whether the follower has responded since the last quorum check (CheckQuorum).
    public internal(set) var isRecentlyActive = false
    /// The value of `isRecentlyActive` at the last quorum check.
    var wasActiveBefore = false

    /// Whether the follower last reported, in this term, that it would accept a leadership
    /// transfer. Initially `false`.
    public internal(set) var mayTakeOver = false

    /// The last entry and the commit index that the follower must get without further delay.
    ///
    /// The leader holds back entries from followers that a commit doesn't need, and commit indexes
    /// from all, until the next *flush* advances these two. See `RaftReplica+Batches.swift`.
    var dueLast: LogIndex = .zero
    var dueCommit: LogIndex
    /// The index through which the follower was last told to apply entries.
    var sentCommit: LogIndex = .zero
    /// The highest read position that the follower has confirmed in this term.
    ///
    /// A read position is the number of a round of heartbeats, not a log index. See
    /// `RaftReplica+Reads.swift`.
    var confirmedRead: UInt64 = 0
    /// In `probe`, whether an append is in flight. The next one waits for the response to it or to
    /// a heartbeat.
    var isProbeInFlight = false
    /// Whether a periodic heartbeat awaits its response, which allows one probe. Heartbeats that
    /// only confirm reads don't allow one, or reads would multiply appends.
    var isProbeDue = false
    /// In `replicate`, whether the follower responded to a heartbeat but is missing entries. The
    /// leader then sends one append even if the window is full (without entries in that case), to
    /// detect lost messages.
    var needsProbe = false
    /// The first index being loaded from storage for the follower, if any.
    var loading: LogIndex?
    var window: InflightWindow

    init(next: LogIndex, commit: LogIndex, window: InflightWindow) {
        self.next = next
        self.dueCommit = commit
        self.window = window
    }

    /// Whether appends to the follower must wait.
    var isPaused: Bool {
        if self.loading != nil { return true }
        switch self.state {
        case .probe: return self.isProbeInFlight
        case .replicate: return self.window.isFull && !self.needsProbe
        case .snapshot: return true
        }
    }

    /// Whether the follower has yet to be told to apply what was flushed.
    var isCommitDue: Bool { self.sentCommit < self.dueCommit }

    mutating func flush(through last: LogIndex, commit: LogIndex) {
        (self.dueLast, self.dueCommit) = (max(self.dueLast, last), commit)
    }

    mutating func activityChecked() {
        self.wasActiveBefore = self.isRecentlyActive
        self.isRecentlyActive = false
    }

    mutating func becomeProbe() { self.restart(in: .probe) }
    mutating func becomeReplicate() { self.restart(in: .replicate) }

    private mutating func restart(in state: State) {
        self.state = state
        self.next = self.match.next
        self.isProbeInFlight = false
        self.needsProbe = false
        self.loading = nil
        self.window.clear()
    }

    /// Pauses appends until the follower responds to a heartbeat.
    mutating func waitForHeartbeat() {
        if self.state != .probe { self.becomeProbe() }
        self.isProbeInFlight = true
    }

    /// Records that the follower has lost acknowledged entries after `index`. A stale response
    /// lowers `match` too far, which only costs a probe.
    mutating func lost(after index: LogIndex) {
        guard index < self.match else { return }
        self.match = index
        if self.state != .snapshot { self.becomeProbe() }
    }

    mutating func becomeSnapshot() {
        self.state = .snapshot
        self.loading = nil
        self.window.clear()
    }

    mutating func sent(_ append: Append) {
        let last = append.last
        if append.isFlush { self.sentCommit = min(append.commit, last) }
        switch self.state {
        case .probe:
            self.isProbeInFlight = true
        case .replicate:
            self.needsProbe = false
            if last >= self.next {
                self.next = last.next
                self.window.add(
                    last: last, sizeBytes: append.entries.reduce(0) { $0 + $1.sizeBytes })
            }
        case .snapshot:
            brokenInvariant("an append was sent to a follower that needs a snapshot")
        }
    }

    /// Records a heartbeat response. `last` is the last index that the follower should have.
    mutating func handleHeartbeatResponse(readPosition: UInt64, last: LogIndex) {
        self.isRecentlyActive = true
        self.confirmedRead = max(self.confirmedRead, readPosition)
        guard self.isProbeDue else { return }
        self.isProbeDue = false
        self.isProbeInFlight = false
        self.needsProbe = self.match < last
    }

    /// Records that the follower's log matches through `index`, and returns whether `match`
    /// advanced.
    mutating func accepted(through index: LogIndex) -> Bool {
        let isAdvance = index > self.match
        if isAdvance { self.match = index }
        switch self.state {
        case .probe:
            // The response may predate the current probe, but it is still true, and pipelining from
            // there will discover the rest.
            if index >= self.match { self.becomeReplicate() }
        case .replicate:
            self.window.free(through: index)
            if self.next <= self.match { self.next = self.match.next }
        case .snapshot:
            break
        }
        return isAdvance
    }

    /// Records that the follower rejected the append after `previous`, and that the logs may match
    /// up to `resume`. A stale rejection is ignored.
    mutating func rejected(after previous: LogIndex, resumingAfter resume: LogIndex) {
        switch self.state {
        case .replicate:
            // The logs are known to match through `match`, so a rejection up to there is stale.
            if previous > self.match { self.becomeProbe() }
        case .probe:
            // A rejection of any other append than the current probe is stale.
            guard self.next == previous.next else { return }
            self.next = max(min(previous, resume.next), self.match.next)
            self.isProbeInFlight = false
        case .snapshot:
            break
        }
    }
}

/// The appends in flight to one follower, limited by count and size.
struct InflightWindow: Sendable {
    private let maxMessages: Int
    private let maxBytes: Int
    private var messages: [(last: LogIndex, sizeBytes: Int)] = []
    private var bytes = 0

    init(maxMessages: Int, maxBytes: Int) {
        self.maxMessages = maxMessages
        self.maxBytes = maxBytes
    }

    var isFull: Bool {
        self.messages.count >= self.maxMessages || self.bytes >= self.maxBytes
    }

    /// Adds an append without checking the limits. Only empty appends are sent through a full
    /// window, and those are never added.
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
