import ClusterClient
import Primitives
import Synchronization

/// The latest news from other nodes.
final class NodeNews: Sendable {
    /// When the last message of each node came: a heartbeat or, from nodes without a part in group
    /// 0, a call for the time.
    private let hearings = Mutex<[NodeID: Instant]>([:])
    /// The disk sizes that stores have reported, and when.
    private let diskSizes = Mutex<[NodeID: (bytes: UInt64, time: Instant)]>([:])
    /// When stores last reported a full disk.
    private let fullStores = Mutex<[NodeID: Instant]>([:])

    // MARK: Who is there

    func heard(_ node: NodeID, at time: Instant) {
        self.hearings.withLock { $0[node] = time }
    }

    /// The nodes whose last message came at this time or later.
    func nodes(heardSince time: Instant) -> Set<NodeID> {
        self.hearings.withLock { Set($0.filter { $0.value >= time }.keys) }
    }

    /// The nodes without a message for as long as `timeout`. For a node that has never sent one,
    /// the time counts from when this node began to listen.
    func silent(
        among nodes: [NodeID], for timeout: Duration, at now: Instant,
        listeningSince since: Instant
    ) -> Set<NodeID> {
        self.hearings.withLock { hearings in
            Set(nodes.filter { now - max(hearings[$0] ?? since, since) >= timeout })
        }
    }

    // MARK: Disks of stores

    func diskSize(of store: NodeID) -> (bytes: UInt64, time: Instant)? {
        self.diskSizes.withLock { $0[store] }
    }

    func note(diskSize bytes: UInt64, of store: NodeID, at time: Instant) {
        self.diskSizes.withLock { $0[store] = (bytes, time) }
    }

    /// A store asked which chunks to delete, and reported whether its disk is full.
    func storeAsked(_ store: NodeID, isDiskFull: Bool, at time: Instant) {
        self.fullStores.withLock { $0[store] = isDiskFull ? time : nil }
    }

    /// How long chunks wait for their deletion at present.
    func deletionGrace(by settings: SweepSettings, at now: Instant) -> Duration {
        let since = now - settings.fullnessLifetime
        let isFull = self.fullStores.withLock { $0.values.contains { $0 > since } }
        return isFull ? min(settings.grace, settings.graceWhenFull) : settings.grace
    }
}
