import Primitives

/// The reason why a copy of a chunk, or one of its frames, could not be read.
public enum ChunkError: Error, Equatable, Sendable {
    /// The store does not have the chunk.
    case missing(ChunkName)
    /// A stored frame does not match its checksum.
    case checksumMismatch(ChunkName, frame: Int)
    /// A frame failed authentication.
    case notAuthentic(ChunkName, frame: Int)
    /// The disk failed.
    case device(ChunkName, reason: String)
    /// The node was unreachable or timed out.
    case unreachable(ChunkName, NodeID)

    /// The reader's next step. A new error case does not compile until it is handled here.
    public var remedy: Remedy {
        switch self {
        case .missing, .checksumMismatch, .notAuthentic: .readAnotherCopyAndRepair
        case .device, .unreachable: .readAnotherCopy
        }
    }

    /// What a reader does after an error.
    public enum Remedy: Equatable, Sendable {
        /// The failure may be transient. The store is deprioritized meanwhile.
        case readAnotherCopy
        /// The copy is permanently bad and must be reported for repair. The store itself is
        /// healthy.
        case readAnotherCopyAndRepair
    }
}

extension ChunkError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .missing: "chunk not found"
        case .checksumMismatch(_, let frame): "checksum mismatch in frame \(frame)"
        case .notAuthentic(_, let frame): "frame \(frame) failed authentication"
        case .device(_, let reason): "disk error: \(reason)"
        case .unreachable: "node unreachable"
        }
    }
}

/// A node that may have a copy, with what is needed to rank it.
public struct CopyCandidate: Equatable, Sendable {
    public let node: NodeID
    public var isLocal = false
    /// Whether the node is believed to be running.
    public var isLive = true
    /// Whether the node received a copy when the chunk was written, and should still have it.
    public var isLikely = true
    /// Whether the node recently failed or was slow.
    public var isSuspect = false
    /// A running estimate of the node's latency, or `nil` without recent samples.
    public var expectedMicroseconds: Int?

    public init(node: NodeID) { self.node = node }

    /// The latency assumed for a store without samples. It lies between that of a local store and a
    /// loaded one, so that an unknown store is tried before one that is known to be slow.
    static let defaultMicroseconds = 1000

    /// The latency used for ranking. The local store's is halved, since it uses no network
    /// bandwidth.
    private var scoreMicroseconds: Int {
        let expected = self.expectedMicroseconds ?? Self.defaultMicroseconds
        return self.isLocal ? expected / 2 : expected
    }

    /// Returns whether this copy should be tried before `other`. The criteria, in order: live, not
    /// suspect, likely to have the chunk, lower score, local, lower node ID.
    func isBetter(than other: CopyCandidate) -> Bool {
        if self.isLive != other.isLive { return self.isLive }
        if self.isSuspect != other.isSuspect { return other.isSuspect }
        if self.isLikely != other.isLikely { return self.isLikely }
        if self.scoreMicroseconds != other.scoreMicroseconds {
            return self.scoreMicroseconds < other.scoreMicroseconds
        }
        return self.isLocal == other.isLocal ? self.node < other.node : self.isLocal
    }
}

/// The state machine for reading a range of a chunk's frames from its copies.
///
/// All copies are identical, so each frame may come from a different one. The reader requests all
/// frames from the best copy. If that fails or returns bad frames, it requests the missing ones
/// from the next copy. If it is slow, it sends a hedged request to another (Dean and Barroso, "The
/// Tail at Scale", 2013).
public struct ChunkRead: Sendable {
    /// A request for the caller to send.
    @Memberwise public struct Request: Equatable, Sendable {
        @Label("_") public let node: NodeID
        @Label("_") public let frames: Range<Int>
    }

    /// The state of the read.
    public enum Outcome: Equatable, Sendable {
        case undecided
        /// Every frame was received.
        case complete
        /// Some frame could not be read from any copy. The payload is each node's last error.
        case unreadable([NodeID: ChunkError])
    }

    private struct Waiting {
        let request: Request
        /// Whether the response is so late that it is no longer counted on.
        var isOverdue = false
    }

    /// The copies not yet tried, the next one last. Each is tried only once, since any frame that
    /// is missing later was part of its request.
    private var untried: [NodeID]
    private var waiting: [Waiting] = []
    /// The frames not yet received, in ascending order.
    private var missing: [Int]
    private var errors: [NodeID: ChunkError] = [:]
    public private(set) var outcome: Outcome = .undecided
    /// The copies found to be bad, in order of discovery. The caller reports them for repair.
    public private(set) var badCopies: [NodeID] = []

    /// Creates a read. `copies` lists the nodes that may have the chunk, best first (see `ranked`).
    public init(_ frames: Range<Int>, copies: [NodeID]) {
        var seen: [NodeID] = []
        for node in copies where !seen.contains(node) { seen.append(node) }
        self.untried = seen.reversed()
        self.missing = Array(frames)
        if seen.isEmpty { self.outcome = .unreadable([:]) }
        if frames.isEmpty { self.outcome = .complete }
    }

    /// Returns the nodes in the order in which to try them.
    public static func ranked(_ copies: [CopyCandidate]) -> [NodeID] {
        copies.sorted { $0.isBetter(than: $1) }.map(\.node)
    }

    /// Whether an untried copy remains for a hedged request.
    public var canHedge: Bool { self.outcome == .undecided && !self.untried.isEmpty }

    public func isWaiting(for node: NodeID) -> Bool {
        self.waiting.contains { $0.request.node == node }
    }

    /// Starts the read and returns the first request.
    public mutating func start() -> Request? { self.requestUncovered() }

    /// Returns a hedged request for the frames pending from `node`, or `nil` if no copy is left.
    /// Call it when the node's latency exceeds the 95th percentile and the hedge budget allows.
    public mutating func markLate(_ node: NodeID) -> Request? {
        guard self.outcome == .undecided,
            let late = self.waiting.first(where: { $0.request.node == node })?.request
        else { return nil }
        return self.request(for: self.missing.filter(late.frames.contains))
    }

    /// Treats the request to `node` as failed, although its response is still accepted. Returns a
    /// replacement request, or `nil` if a hedged request already covers its frames.
    public mutating func markOverdue(_ node: NodeID) -> Request? {
        guard let index = self.waiting.firstIndex(where: { $0.request.node == node }) else {
            return nil
        }
        self.waiting[index].isOverdue = true
        return self.requestUncovered()
    }

    /// Records a response in which all frames except `bad` were verified. Returns the request for
    /// any frames that are still missing.
    public mutating func answered(by node: NodeID, bad: [(frame: Int, error: ChunkError)])
        -> Request?
    {
        guard self.outcome == .undecided, let request = self.endWaiting(for: node) else {
            return nil
        }
        let badFrames = bad.map(\.frame)
        self.missing.removeAll { request.frames.contains($0) && !badFrames.contains($0) }
        if let error = bad.last?.error { self.record(error, of: node) }
        return self.advance()
    }

    /// Records that a copy could not be read at all, and returns a replacement request.
    public mutating func failed(_ node: NodeID, _ error: ChunkError) -> Request? {
        guard self.outcome == .undecided, self.endWaiting(for: node) != nil else { return nil }
        self.record(error, of: node)
        return self.advance()
    }

    /// Stops waiting for overdue copies if two others are missing, since the chunk has then
    /// probably moved. Returns whether it did.
    public mutating func abandonIfMoved() -> Bool {
        guard self.outcome == .undecided, self.badCopies.count > 1,
            self.waiting.allSatisfy(\.isOverdue)
        else { return false }
        self.outcome = .unreadable(self.errors)
        return true
    }

    private mutating func endWaiting(for node: NodeID) -> Request? {
        guard let index = self.waiting.firstIndex(where: { $0.request.node == node }) else {
            return nil
        }
        return self.waiting.remove(at: index).request
    }

    private mutating func record(_ error: ChunkError, of node: NodeID) {
        self.errors[node] = error
        switch error.remedy {
        case .readAnotherCopyAndRepair: self.badCopies.append(node)
        case .readAnotherCopy: break
        }
    }

    private mutating func advance() -> Request? {
        if self.missing.isEmpty {
            self.outcome = .complete
            return nil
        }
        let request = self.requestUncovered()
        if self.waiting.isEmpty { self.outcome = .unreadable(self.errors) }
        return request
    }

    /// Requests from the next copy the missing frames that no pending request covers.
    private mutating func requestUncovered() -> Request? {
        let coming = self.waiting.filter { !$0.isOverdue }.map(\.request.frames)
        return self.request(
            for: self.missing.filter { frame in !coming.contains { $0.contains(frame) } })
    }

    /// Requests the whole range spanned by `frames`. One request that refetches the good frames
    /// between two bad ones is cheaper than two requests.
    private mutating func request(for frames: [Int]) -> Request? {
        guard self.outcome == .undecided, let first = frames.first, let last = frames.last,
            let node = self.untried.popLast()
        else { return nil }
        let request = Request(node, first..<last + 1)
        self.waiting.append(Waiting(request: request))
        return request
    }
}
