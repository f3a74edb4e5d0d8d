import ClusterClient
import Consensus
import IORuntime
import PeerTransport
import Primitives
import Synchronization
import Telemetry
import Wire

/// A copy of a group's state that this node holds for replicas that need it: a checkpoint below
/// `outgoing/`, which no later write changes.
struct HeldSnapshot: Sendable {
    let group: GroupID
    let id: SnapshotID
    let manifest: SnapshotManifest
    let directory: String
    /// The nodes that it was offered to, and how often each has begun to fetch it. No other node
    /// may fetch it.
    var receivers: [NodeID: Int] = [:]
    /// The copy is held until then, and the log after it. A node that fetches it or waits for it
    /// extends the lease.
    var leaseEnd: Instant
}

/// The copies that this node holds, at most one of each group. Calls from other nodes read them
/// without waiting for a turn.
final class SnapshotShelf: Sendable {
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

    /// Removes the group's copy, and returns it.
    func drop(_ group: GroupID) -> HeldSnapshot? {
        self.held.withLock { $0.removeValue(forKey: group) }
    }

    /// When a lease that is extended now ends.
    var nextLeaseEnd: Instant { self.environment.now + self.settings.lease }

    /// Records that the copy is offered to a node, and extends its lease. False when that node has
    /// fetched the copy several times already: a copy that is of no use must go, because no other
    /// one is made until then.
    ///
    /// - Parameter leaseEnd: nil leaves the lease as it is.
    func offer(
        _ id: SnapshotID, of group: GroupID, to node: NodeID, leaseEnd: Instant?
    ) -> Bool {
        self.held.withLock { held in
            guard let found = held[group], found.id == id,
                found.receivers[node, default: 0] < SnapshotLimits.fetchesOfOneCopy
            else { return false }
            held[group]?.receivers[node] = found.receivers[node] ?? 0
            held[group]?.leaseEnd = max(found.leaseEnd, leaseEnd ?? found.leaseEnd)
            return true
        }
    }

    /// Removes the copy when its lease has ended. Otherwise returns when to look again.
    func expire(_ id: SnapshotID, of group: GroupID, at now: Instant) -> Expiry {
        self.held.withLock { held in
            guard let found = held[group], found.id == id else { return .gone }
            guard found.leaseEnd <= now else { return .later(found.leaseEnd) }
            held[group] = nil
            return .ended
        }
    }

    enum Expiry {
        case ended
        case later(Instant)
        /// Another copy has taken its place.
        case gone
    }

    // MARK: Answering nodes that fetch

    func answer(_ request: SnapshotManifestRequest, from peer: NodeID) -> PeerAnswer {
        let held = self.fetched(request.snapshot, of: request.group, by: peer, isBeginning: true)
        guard let held else { return Self.unknownSnapshot }
        return .response(PeerResponse(fitting: held.manifest.encoded))
    }

    func answer(_ request: SnapshotPieceRequest, from peer: NodeID) async -> PeerAnswer {
        let held = self.fetched(request.snapshot, of: request.group, by: peer, isBeginning: false)
        guard let held else { return Self.unknownSnapshot }
        let files = held.manifest.files
        guard Int(request.file) < files.count,
            case let (end, overflows) = request.offset.addingReportingOverflow(
                UInt64(request.count)),
            !overflows, end <= files[Int(request.file)].sizeBytes
        else {
            return .refused(
                code: SnapshotFormat.Refusal.outOfBounds, message: "no such bytes")
        }
        let path = "\(held.directory)/\(files[Int(request.file)].name)"
        let fileSystem = self.environment.files
        let outcome = await self.environment.blocking(.disk) {
            () -> Result<[UInt8], FileError> in
            do throws(FileError) {
                let file = try fileSystem.open(path, .read)
                defer { file.close() }
                return .success(try file.read(Int(request.count), at: request.offset))
            } catch { return .failure(error) }
        }
        switch outcome {
        case .success(let bytes) where bytes.count == Int(request.count):
            self.counters.piecesSent.add()
            self.counters.bytesSent.add(UInt64(bytes.count))
            var head = ByteWriter()
            head.write(CRC32C.of(bytes))
            return .response(PeerResponse(head: head.bytes, body: [bytes]))
        case .success:
            return .refused(
                code: SnapshotFormat.Refusal.unreadable, message: "\(path) is cut short")
        case .failure(let failure):
            return .refused(code: SnapshotFormat.Refusal.unreadable, message: "\(failure)")
        }
    }

    /// The copy for a node that fetches it, which extends the lease. Nil when this node does not
    /// hold it, or did not offer it to that node.
    private func fetched(
        _ id: SnapshotID, of group: GroupID, by node: NodeID, isBeginning: Bool
    ) -> HeldSnapshot? {
        let leaseEnd = self.nextLeaseEnd
        return self.held.withLock { held in
            guard let found = held[group], found.id == id, let begun = found.receivers[node] else {
                return nil
            }
            held[group]?.receivers[node] = begun + (isBeginning ? 1 : 0)
            held[group]?.leaseEnd = max(found.leaseEnd, leaseEnd)
            return found
        }
    }

    private static let unknownSnapshot = PeerAnswer.refused(
        code: SnapshotFormat.Refusal.unknown, message: "not held, or not for you")
}
