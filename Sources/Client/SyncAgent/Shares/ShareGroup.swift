import IORuntime
import Primitives
import SyncPlan
import Synchronization

/// What the agents of a synced folder and of the shares in it know about each other.
///
/// A move between two of them is a deletion for one and a new file for the other. So before an
/// agent deletes a file on the server, it asks whether another has yet to upload that content.
final class ShareGroup: Sendable {
    private struct Member {
        let inbox: AgentInbox
        /// What it has yet to upload, and the time up to which that covers the user's changes.
        var unsent: (contents: Set<Content>, asOf: Instant)?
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

    func wakeSupervisor() { self.inbox.post { $0.events = [.overflow] } }

    func add(_ inbox: AgentInbox) { self.members.withLock { $0.append(Member(inbox: inbox)) } }

    func remove(_ inbox: AgentInbox) {
        self.members.withLock { $0.removeAll { $0.inbox === inbox } }
    }

    func publish(_ unsent: Set<Content>, asOf time: Instant, by inbox: AgentInbox) {
        self.members.withLock { members in
            for index in members.indices where members[index].inbox === inbox {
                members[index].unsent = (unsent, time)
            }
        }
    }

    /// Returns what each other agent has yet to upload. If any hasn't looked since `time`, asks it
    /// to, and returns `nil` if the caller `waits`.
    func unsent(asOf time: Instant, besides inbox: AgentInbox, waits: Bool) -> [Set<Content>]? {
        let late = self.members.withLock { $0 }.filter {
            $0.inbox !== inbox && $0.unsent.map { $0.asOf < time } != false
                && !$0.inbox.status.hasEnded
        }
        for member in late { member.inbox.post { $0.askedAt = max($0.askedAt ?? time, time) } }
        guard late.isEmpty || !waits else { return nil }
        return self.members.withLock {
            $0.filter { $0.inbox !== inbox }.compactMap(\.unsent?.contents)
        }
    }
}
