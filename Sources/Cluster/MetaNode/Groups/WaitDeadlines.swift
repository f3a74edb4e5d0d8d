import IORuntime
import PeerTransport
import Primitives
import Synchronization

/// Ends the waits of a node's own calls for a quorum. A call from another node is ended by its
/// connection instead.
final class WaitDeadlines: Sendable {
    private let timer: DeadlineTimer
    /// The running waits, by their request IDs.
    private let waits = Mutex<[UInt64: (group: GroupID, deadline: Instant)]>([:])

    init(on loop: any EventLoop) { self.timer = DeadlineTimer(loop: loop) }

    func add(_ requestID: UInt64, in group: GroupID, until deadline: Instant, on meta: MetaNode) {
        self.waits.withLock { $0[requestID] = (group, deadline) }
        self.arm(deadline, on: meta)
    }

    func remove(_ requestID: UInt64) { self.waits.withLock { $0[requestID] = nil } }

    private func arm(_ deadline: Instant, on meta: MetaNode) {
        self.timer.arm(deadline) { [weak meta] in
            if let meta { self.giveUpLateWaits(on: meta) }
        }
    }

    private func giveUpLateWaits(on meta: MetaNode) {
        let now = meta.environment.now
        let (late, next) = self.waits.withLock { waits in
            let late = waits.filter { $0.value.deadline <= now }.sorted { $0.key < $1.key }
            for (requestID, _) in late { waits[requestID] = nil }
            return (late, waits.values.map(\.deadline).min())
        }
        for (requestID, wait) in late { meta.post(.giveUp(wait.group, requestID: requestID)) }
        if let next { self.arm(next, on: meta) }
    }
}
