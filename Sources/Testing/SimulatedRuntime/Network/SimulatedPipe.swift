import Primitives

/// One direction of a connection.
///
/// The writer blocks once `capacityBytes` are unacknowledged. That includes bytes in flight, unread
/// bytes, and bytes whose acknowledgement is blocked on the reverse path.
final class SimulatedPipe {
    enum Segment {
        case bytes([UInt8])
        /// A FIN.
        case end
        /// An RST.
        case reset
    }

    let path: NetworkPath

    /// Called with each arriving segment, in order.
    var deliver: (Segment) -> Void = { _ in }
    /// Called when a full pipe has space again.
    var onSpaceAvailable: () -> Void = {}
    /// How much longer segments take than the path alone would need.
    var extraDelay = Duration.zero

    private let capacityBytes: Int
    private unowned let network: SimulatedNetwork
    private var inFlight: [(due: Instant, segment: Segment)] = []
    private var lastDue = Instant(nanoseconds: 0)
    private var isPumpScheduled = false
    private var isStalled = false
    private var occupiedBytes = 0
    private var unconfirmedBytes = 0

    init(_ network: SimulatedNetwork, _ path: NetworkPath) {
        self.network = network
        self.path = path
        self.capacityBytes = network.streamBufferBytes
    }

    var availableBytes: Int { self.capacityBytes - self.occupiedBytes }
    var isEmpty: Bool { self.inFlight.isEmpty }

    func send(_ segment: Segment) {
        var sizeBytes = 60
        if case .bytes(let bytes) = segment {
            sizeBytes += bytes.count
            self.occupiedBytes += bytes.count
        }
        // Segments never overtake each other.
        let arrival = self.network.arrival(on: self.path, sizeBytes: sizeBytes)
        self.lastDue = max(self.lastDue, arrival + self.extraDelay)
        self.inFlight.append((self.lastDue, segment))
        self.schedulePump()
    }

    /// Sends a reset. At random, the segments still in flight are lost.
    func sendReset() {
        if self.network.generator.chance(0.5) { self.inFlight = [] }
        self.send(.reset)
    }

    /// Drops the segments in flight.
    func clear() { self.inFlight = [] }

    /// Acknowledges bytes that were read or discarded, which frees their space for the writer.
    func confirm(_ count: Int) {
        self.unconfirmedBytes += count
        self.returnConfirmations()
    }

    private func returnConfirmations() {
        guard self.unconfirmedBytes > 0, !self.network.isBlocked(self.path.reversed) else { return }
        let wasFull = self.availableBytes == 0
        self.occupiedBytes -= self.unconfirmedBytes
        self.unconfirmedBytes = 0
        if wasFull { self.onSpaceAvailable() }
    }

    /// Retransmits stalled segments if their path has healed.
    func pathsChanged() {
        self.returnConfirmations()
        guard self.isStalled, !self.network.isBlocked(self.path) else { return }
        self.isStalled = false
        let arrival = self.network.arrival(on: self.path, sizeBytes: 60)
        self.inFlight = self.inFlight.map { (max($0.due, arrival), $0.segment) }
        self.lastDue = max(self.lastDue, arrival)
        self.schedulePump()
    }

    private func schedulePump() {
        guard !self.isPumpScheduled, !self.isStalled, let first = self.inFlight.first else {
            return
        }
        self.isPumpScheduled = true
        self.network.simulator.schedule(at: first.due) { [weak self] in self?.pump() }
    }

    private func pump() {
        self.isPumpScheduled = false
        if self.network.isBlocked(self.path) {
            self.isStalled = !self.inFlight.isEmpty
            return
        }
        let now = self.network.simulator.now
        while let first = self.inFlight.first, first.due <= now {
            self.inFlight.removeFirst()
            self.deliver(first.segment)
        }
        self.schedulePump()
    }
}
