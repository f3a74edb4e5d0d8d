import IORuntime
import Primitives
import SyncPlan
import Synchronization

/// What the agents of a synced folder and of the shares in it know about each other.
///
/// A move between two of them is a deletion for one and a new file for the other. So before an
/// agent deletes a file on the server, it asks whether another has yet to upload that content.
final class ShareGroup: Sendable {
    /// A question causes a round, so two agents that repeated theirs in each round would spin.
    private static let minRepeatInterval = Duration.seconds(1)

    private struct Member {
        let inbox: AgentInbox
        /// What it has yet to upload, and the time up to which that covers the user's changes.
        var unsent: (contents: Set<Content>, asOf: Instant)?
        var moves: MoveReport?
        /// Whether it needs a round when another member's report changes.
        var isListening = false
        var lastQuestion: (asOf: Instant, at: Instant)?

        var isStopped: Bool { if case .stopped = self.inbox.status.state { true } else { false } }

        /// Whether it has stopped for another reason than the server, and so doesn't scan.
        var isBroken: Bool {
            if case .stopped(.remote) = self.inbox.status.state { false } else { self.isStopped }
        }

        func ask(asOf time: Instant) {
            // A question would end its wait before the next attempt.
            guard !self.isBroken else { return }
            self.inbox.post { $0.askedAt = max($0.askedAt ?? time, time) }
        }
    }

    /// The inbox of the `ShareSupervisor`.
    let inbox: AgentInbox
    let records = Mutex<[ShareRecord]>([])
    private let members: Mutex<[Member]>

    init(_ parent: AgentInbox, _ loop: any EventLoop) {
        self.inbox = AgentInbox(loop)
        // The supervisor stands in for the shares until it knows them.
        self.members = Mutex([Member(inbox: parent), Member(inbox: self.inbox)])
    }

    /// Returns whether a share's folder was last seen with this inode and birth time.
    func remembers(_ status: EntryStatus) -> Bool {
        guard let identity = status.lastingIdentity else { return false }
        return self.records.withLock { $0.contains { $0.identity == identity } }
    }

    /// Makes the supervisor review the shares early.
    ///
    /// It discards its inbox's contents, so the kind of event doesn't matter.
    func wakeSupervisor() { self.inbox.post { $0.events = [.overflow] } }

    /// Makes each agent begin a round, in which it looks at the top ignore file.
    func wakeAgents() {
        for member in self.members.withLock({ $0 }) { member.ask(asOf: Instant(nanoseconds: 0)) }
    }

    func add(_ inbox: AgentInbox) { self.members.withLock { $0.append(Member(inbox: inbox)) } }

    func remove(_ inbox: AgentInbox) {
        self.members.withLock { $0.removeAll { $0.inbox === inbox } }
        self.wakeListeners(besides: inbox)
    }

    func publish(
        _ unsent: Set<Content>, _ moves: MoveReport, asOf time: Instant, by inbox: AgentInbox
    ) {
        let hasChanged = self.members.withLock { members in
            guard let index = members.firstIndex(where: { $0.inbox === inbox }) else {
                return false
            }
            defer { (members[index].unsent, members[index].moves) = ((unsent, time), moves) }
            return members[index].unsent?.asOf != time || members[index].moves != moves
        }
        if hasChanged { self.wakeListeners(besides: inbox) }
    }

    private func wakeListeners(besides inbox: AgentInbox) {
        let listeners = self.members.withLock { members in
            let indices = members.indices.filter {
                members[$0].isListening && members[$0].inbox !== inbox
            }
            for index in indices { members[index].isListening = false }
            return indices.map { members[$0] }
        }
        // Time zero causes a round, but not the scan that a newer time would require.
        for member in listeners { member.ask(asOf: Instant(nanoseconds: 0)) }
    }

    /// Returns the other agents' reports, and asks those that haven't looked since `time` to do so.
    ///
    /// - Parameter retries: Whether an agent that has stopped will start again.
    func moves(asOf time: Instant, for inbox: AgentInbox, retries: Bool, now: Instant) -> SyncInput
    {
        var asks = true
        let others = self.members.withLock { members in
            for index in members.indices where members[index].inbox === inbox {
                members[index].isListening = true
                if let last = members[index].lastQuestion, time <= last.asOf {
                    asks = now - last.at >= Self.minRepeatInterval
                }
                if asks { members[index].lastQuestion = (time, now) }
            }
            return members.filter { $0.inbox !== inbox }
        }.filter { !$0.inbox.status.hasEnded }
        for member in others where asks && member.unsent.map({ $0.asOf < time }) ?? retries {
            member.ask(asOf: time)
        }
        let silent = others.filter { $0.unsent == nil }
        return .movesReported(
            others.compactMap(\.moves),
            asOf: silent.isEmpty ? others.compactMap(\.unsent?.asOf).min() ?? time : nil,
            isFinal: others.contains { retries ? $0.isBroken : $0.isStopped })
    }

    /// Whether an agent still protects a content that its source has removed by now.
    var hasUnconfirmedMoves: Bool {
        let reports = self.members.withLock { $0.compactMap(\.moves) }
        return reports.flatMap(\.protected).contains { content in
            !reports.contains { $0.leaving.contains(content) }
        }
    }

    /// Returns what each other agent has yet to upload. If any hasn't looked since `time`, asks it
    /// to, and returns `nil`.
    func unsent(asOf time: Instant, besides inbox: AgentInbox) -> [Set<Content>]? {
        let late = self.members.withLock { $0 }.filter {
            $0.inbox !== inbox && $0.unsent.map { $0.asOf < time } != false
                && !$0.inbox.status.hasEnded
        }
        for member in late { member.ask(asOf: time) }
        guard late.isEmpty else { return nil }
        return self.members.withLock {
            $0.filter { $0.inbox !== inbox }.compactMap(\.unsent?.contents)
        }
    }
}
