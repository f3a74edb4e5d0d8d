import ClusterClient
import Consensus
import IORuntime
import PeerTransport
import Primitives
import Synchronization
import Telemetry
import Wire

/// An immutable checkpoint in `outgoing/` that other replicas can fetch.
struct HeldSnapshot: Sendable {
    let group: GroupID
    let id: SnapshotID
    let manifest: SnapshotManifest
    let directory: String
    /// The nodes that may fetch it, and how many fetches each has started.
    var receivers: [NodeID: Int] = [:]
    /// When the snapshot and the log after it are released. Fetches and offers extend it.
    var keptUntil: Instant
}

/// The snapshots that this node holds, at most one per group. Thread-safe.
final class SnapshotRegistry: Sendable {
    private let held = Mutex<[GroupID: HeldSnapshot]>([:])
    private let environment: any Environment
    private let settings: SnapshotSettings
    private let counters: SnapshotCounters

    init(
        _ environment: any Environment, _ settings: SnapshotSettings, _ counters: SnapshotCounters
    ) {
        self.environment = environment
        self.settings = settings
        self.counters = counters
    }

    subscript(group: GroupID) -> HeldSnapshot? { self.held.withLock { $0[group] } }

    func put(_ snapshot: HeldSnapshot) { self.held.withLock { $0[snapshot.group] = snapshot } }

    /// Removes and returns a group's snapshot.
    func drop(_ group: GroupID) -> HeldSnapshot? {
        self.held.withLock { $0.removeValue(forKey: group) }
    }

    /// When a snapshot expires if it is used now.
    var nextExpiry: Instant { self.environment.now + self.settings.lifetime }

    /// Records an offer to a node. Returns `false` if the node has used up its fetches: a useless
    /// snapshot must expire before another is created.
    ///
    /// - Parameter keptUntil: The new expiry, or `nil` to leave it unchanged.
    func offer(
        _ id: SnapshotID, of group: GroupID, to node: NodeID, keptUntil: Instant?
    ) -> Bool {
        self.held.withLock { held in
            guard let found = held[group], found.id == id,
                found.receivers[node, default: 0] < SnapshotLimits.fetchesOfOneCopy
            else { return false }
            held[group]?.receivers[node] = found.receivers[node] ?? 0
            held[group]?.keptUntil = max(found.keptUntil, keptUntil ?? found.keptUntil)
            return true
        }
    }

    /// Removes a snapshot if it has expired, or returns when to check again.
    func expire(_ id: SnapshotID, of group: GroupID, at now: Instant) -> Expiry {
        self.held.withLock { held in
            guard let found = held[group], found.id == id else { return .gone }
            guard found.keptUntil <= now else { return .later(found.keptUntil) }
            held[group] = nil
            return .ended
        }
    }

    enum Expiry {
        case ended
        case later(Instant)
        /// The snapshot was replaced or dropped.
        case gone
    }

    // MARK: Answering nodes that fetch

    func answer(_ request: SnapshotManifestRequest, from peer: NodeID) -> PeerReply {
        let held = self.fetched(request.snapshot, of: request.group, by: peer, isBeginning: true)
        guard let held else { return Self.unknownSnapshot }
        return .response(PeerResponse(fitting: held.manifest.encoded))
    }

    func answer(_ request: SnapshotPieceRequest, from peer: NodeID) async -> PeerReply {
        let held = self.fetched(request.snapshot, of: request.group, by: peer, isBeginning: false)
        guard let held else { return Self.unknownSnapshot }
        let files = held.manifest.files
        guard Int(request.file) < files.count,
            case let (end, overflows) = request.offset.addingReportingOverflow(
                UInt64(request.count)),
            !overflows, end <= files[Int(request.file)].sizeBytes
        else {
            return .refused(
                code: SnapshotFormat.Refusal.outOfBounds, message: "range out of bounds")
        }
        let path = "\(held.directory)/\(files[Int(request.file)].name)"
        let fileSystem = self.environment.files
        do {
            let bytes = try await self.environment.blocking(.disk) {
                let file = try fileSystem.open(path, .read)
                defer { file.close() }
                return try file.read(Int(request.count), at: request.offset)
            }
            guard bytes.count == Int(request.count) else {
                return .refused(
                    code: SnapshotFormat.Refusal.unreadable, message: "\(path) is truncated")
            }
            self.counters.piecesSent.add()
            self.counters.bytesSent.add(UInt64(bytes.count))
            var head = ByteWriter()
            head.write(CRC32C.of(bytes))
            return .response(PeerResponse(head: head.bytes, body: [bytes]))
        } catch {
            return .refused(code: SnapshotFormat.Refusal.unreadable, message: "\(error)")
        }
    }

    /// Returns the snapshot for a fetch and extends its lifetime. Returns `nil` if it is not held,
    /// or was not offered to that node.
    private func fetched(
        _ id: SnapshotID, of group: GroupID, by node: NodeID, isBeginning: Bool
    ) -> HeldSnapshot? {
        let keptUntil = self.nextExpiry
        return self.held.withLock { held in
            guard let found = held[group], found.id == id, let begun = found.receivers[node] else {
                return nil
            }
            held[group]?.receivers[node] = begun + (isBeginning ? 1 : 0)
            held[group]?.keptUntil = max(found.keptUntil, keptUntil)
            return found
        }
    }

    private static let unknownSnapshot = PeerReply.refused(
        code: SnapshotFormat.Refusal.unknown, message: "no such snapshot was offered to this node")
}
