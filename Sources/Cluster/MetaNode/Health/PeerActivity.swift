import ClusterClient
import Primitives
import Synchronization

/// When other nodes were last seen, and what stores reported about their disks.
final class PeerActivity: Sendable {
    /// The time of each node's last heartbeat or, outside group 0, its last clock request.
    private let lastSeen = Mutex<[NodeID: Instant]>([:])
    /// The latest heartbeat that each node has echoed, and when that echo first arrived.
    private let echoes = Mutex<[NodeID: (stamp: Instant, received: Instant)]>([:])
    /// When stores last reported a full disk.
    private let fullStores = Mutex<[NodeID: Instant]>([:])
    /// The stores that wait for a `HoldingsScan` of each group.
    private let holdingsRequests = Mutex<[GroupID: Set<NodeID>]>([:])

    // MARK: Liveness

    func heard(_ node: NodeID, at time: Instant) {
        self.lastSeen.withLock { $0[node] = time }
    }

    /// Records the stamp of the last heartbeat that `node` has received from this one.
    func echoed(_ stamp: Instant, by node: NodeID, at time: Instant) {
        self.echoes.withLock { if $0[node]?.stamp != stamp { $0[node] = (stamp, time) } }
    }

    /// Returns whether `node` has echoed a new heartbeat since `time`, which shows that the link
    /// works in both directions.
    func hasAcknowledged(_ node: NodeID, since time: Instant) -> Bool {
        self.echoes.withLock { $0[node].map { $0.received >= time } ?? false }
    }

    /// Returns the nodes seen at or after `time`.
    func nodes(heardSince time: Instant) -> Set<NodeID> {
        self.lastSeen.withLock { Set($0.filter { $0.value >= time }.keys) }
    }

    /// Returns the nodes not seen for `timeout`, counting from `since` at the earliest.
    func silent(
        among nodes: [NodeID], for timeout: Duration, at now: Instant,
        listeningSince since: Instant
    ) -> Set<NodeID> {
        self.lastSeen.withLock { lastSeen in
            Set(nodes.filter { now - max(lastSeen[$0] ?? since, since) >= timeout })
        }
    }

    // MARK: Disks of stores

    /// Records the disk state that a store sent with its request for deletions.
    func storeAsked(_ store: NodeID, isDiskFull: Bool, at time: Instant) {
        self.fullStores.withLock { $0[store] = isDiskFull ? time : nil }
    }

    func note(_ store: NodeID, wantsHoldings: Bool, of group: GroupID) {
        self.holdingsRequests.withLock {
            $0[group]?.remove(store)
            if wantsHoldings { $0[group, default: []].insert(store) }
        }
    }

    func storesWantingHoldings(of group: GroupID) -> Set<NodeID> {
        self.holdingsRequests.withLock { $0[group] ?? [] }
    }

    /// Returns the grace period for deletions, which is shorter while any store is full.
    func deletionGrace(by settings: SweepSettings, at now: Instant) -> Duration {
        let since = now - settings.fullnessLifetime
        let isFull = self.fullStores.withLock { $0.values.contains { $0 > since } }
        return isFull ? min(settings.grace, settings.graceWhenFull) : settings.grace
    }
}
