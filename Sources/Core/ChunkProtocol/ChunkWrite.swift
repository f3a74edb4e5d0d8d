import Placement
import Primitives

/// The state machine for writing the copies of one chunk.
///
/// A chunk is durable once enough *distinct nodes* store it: its homes, or the next nodes in the
/// partition's handoff order if a home refuses, fails or is slow. A slow home is not abandoned. The
/// first responses count, and a surplus copy is harmless. The holders must also satisfy the
/// `ZoneRule`.
public struct ChunkWrite: Sendable {
    /// The nodes to which the caller must send the encrypted chunk.
    public typealias Sends = [NodeID]

    /// The state of the write.
    public enum Outcome: Equatable, Sendable {
        case undecided
        /// Enough nodes store the chunk durably. `standIns` are the holders that are not homes; the
        /// commit lists them, so its row doubles as the repair record.
        case durable(holders: [NodeID], standIns: [NodeID])
        /// Too few nodes can store the chunk (status 503). Nothing was acknowledged.
        case unavailable(holders: [NodeID])
        /// Enough nodes would be available, but some of their disks are full (status 507).
        case diskFull(holders: [NodeID])
    }

    private let homes: [NodeID]
    /// The initial targets: the live homes, and stand-ins for the others.
    private let first: [NodeID]
    private let copies: Int
    /// The spares not yet tried, the next one last.
    private var untried: [NodeID] = []
    private var hasSpares = false
    /// The nodes with a request in flight.
    public private(set) var waiting: [NodeID] = []
    /// The slow nodes for which a replacement was already started.
    private var late: [NodeID] = []
    private var holders: [NodeID] = []
    /// The nodes that refused because their disk is full.
    private var full: [NodeID] = []
    private var zones: ZoneRule?

    /// Creates a write.
    ///
    /// - Parameters:
    ///   - set: The nodes to write to. One copy is required for each of `set.nodes`.
    ///   - homes: The partition's homes in the layout.
    public init(_ set: WriteSet, homes: [NodeID], zones: ZoneRule? = nil) {
        invariant(!set.nodes.isEmpty, "a write needs at least one copy")
        self.homes = homes
        self.zones = zones
        self.first = set.nodes
        self.copies = set.nodes.count
    }

    /// Supplies the handoff order. Call it before reporting that a node has failed or is late.
    /// Ranking all nodes is too costly for every write, so only the first call evaluates `spares`.
    public mutating func offer(spares: @autoclosure () -> [NodeID]) {
        guard !exchange(&self.hasSpares, with: true) else { return }
        self.untried = spares().filter { !self.first.contains($0) }.reversed()
    }

    public private(set) var outcome: Outcome = .undecided

    /// Starts the write and returns the initial targets.
    public mutating func start() -> Sends {
        self.waiting = self.first
        return self.first
    }

    /// Records that `node` has stored the chunk durably.
    public mutating func stored(by node: NodeID) -> Sends {
        guard self.waiting.contains(node) else { return [] }
        self.waiting.removeAll { $0 == node }
        self.holders.append(node)
        self.decide()
        return []
    }

    /// Records that `node` refused, disconnected or timed out. It may have the chunk, but is not
    /// counted.
    public mutating func failed(_ node: NodeID) -> Sends {
        guard self.waiting.contains(node) else { return [] }
        self.waiting.removeAll { $0 == node }
        // A late node got its spare from `markLate`, so its failure needs no second one.
        let wasReplaced = self.late.contains(node)
        let sends = wasReplaced ? [] : self.takeSpare()
        self.decide()
        return sends
    }

    /// Records that `node` refused because its disk is full.
    public mutating func refusedFull(_ node: NodeID) -> Sends {
        if self.waiting.contains(node) { self.full.append(node) }
        return self.failed(node)
    }

    /// Records that `node` is taking more than twice its 99th percentile latency, and adds a spare.
    public mutating func markLate(_ node: NodeID) -> Sends {
        guard self.waiting.contains(node), !self.late.contains(node) else { return [] }
        self.late.append(node)
        return self.takeSpare()
    }

    /// Records that group 0 has changed which stores are down.
    public mutating func zonesChanged(to zones: ZoneRule) {
        self.zones = zones
        self.decide()
    }

    /// Whether there are enough copies, but all in one zone.
    public var lacksZone: Bool { self.holders.count >= self.copies && !self.suffice(self.holders) }

    /// The number of copies that aren't durable yet.
    var missingCount: Int { max(1, self.copies - self.holders.count) }

    /// Returns whether `failed` or `markLate` would send another copy in place of this node's.
    func canReplace(_ node: NodeID) -> Bool {
        self.outcome == .undecided && self.waiting.contains(node) && !self.late.contains(node)
            && !self.untried.isEmpty
    }

    private func suffice(_ nodes: [NodeID]) -> Bool {
        nodes.count >= self.copies && self.zones?.allows(nodes) != false
    }

    /// Takes the next spare, from a second zone if the write needs one.
    private mutating func takeSpare() -> Sends {
        guard self.outcome == .undecided, !self.untried.isEmpty else { return [] }
        let expected = self.holders + self.waiting.filter { !self.late.contains($0) }
        let place = self.untried.lastIndex { self.zones?.allows(expected + [$0]) != false }
        let node = self.untried.remove(at: place ?? self.untried.count - 1)
        self.waiting.append(node)
        return [node]
    }

    private mutating func decide() {
        guard self.outcome == .undecided else { return }
        // While it waits for a zone, a write may collect more copies than a manifest can list.
        let holders = self.holders.suffix(Layout.replicaLimit).sorted()
        let possible = holders + self.waiting + self.untried
        if self.suffice(holders)
            || !holders.isEmpty && PlantedBug.acknowledgeOneCopy.isPlanted
        {
            self.outcome = .durable(
                holders: holders, standIns: holders.filter { !self.homes.contains($0) })
        } else if possible.count < self.copies || self.waiting.isEmpty {
            self.outcome =
                self.suffice(possible + self.full)
                ? .diskFull(holders: holders) : .unavailable(holders: holders)
        }
    }
}
