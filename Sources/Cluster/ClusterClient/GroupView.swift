import Catalog
import IORuntime
import OrderedStorage
import PeerTransport
import Primitives
import Wire

/// A group's rows at one log index, which a meta node has pinned for the holder of the
/// `BackupHold`. It lasts until it is closed, the hold ends or the node stops.
@Wire package struct GroupView: WireMessage, Equatable {
    /// How long one read may take.
    private static let readTimeout = Duration.seconds(30)
    private static let retrySpan = Duration.seconds(10)

    package let group: GroupID
    package let node: NodeID
    /// A random number, so that a read can't reach a later view of the same group.
    package let id: UInt64
    package let applied: AppliedPosition
    /// The slots that the group owns, in order.
    @Limit(Slot.count) package let slots: [SlotRange]
    package let masterKeys: MasterKeys

    /// Has the group's leader pin a view with every write that was acknowledged before the call.
    ///
    /// - Throws: `ClusterError.unavailable` if no leader does so by the deadline.
    package static func open(
        _ group: GroupID, holder: UInt64, in cluster: ClusterClient, deadline: Instant
    ) async throws(ClusterError) -> GroupView {
        let call = ViewCall(group: group, action: .open(holder: holder))
        let answer = try await cluster.callLeader(of: group, call, deadline: deadline)
        guard case .opened(let view) = answer else { throw .malformed("rows instead of a view") }
        return view
    }

    /// Returns the next rows from the key `start` on: about 1 MiB, or none at the end.
    ///
    /// - Throws: `ClusterError.unavailable` if the view is lost.
    package func rows(
        in family: Family, from start: [UInt8], _ cluster: ClusterClient
    ) async throws(ClusterError) -> [KeyValue] {
        let answer = try await self.ask(.read(self.id, family, start: start), cluster)
        guard case .rows(let rows) = answer else { throw .malformed("no rows") }
        return rows
    }

    /// Returns once a witness has confirmed that all of the view's rows have this digest.
    ///
    /// - Parameter progressed: Is called while the witness is still reading.
    /// - Throws: `ClusterError.unavailable` if there is no witness, or it has other rows.
    package func confirm(
        _ digest: RowDigest, _ cluster: ClusterClient, progressed: () -> Void
    ) async throws(ClusterError) {
        // A node of the previous release has no witness, and backups must go on during an upgrade.
        guard cluster.versions?.newest(of: self.node) ?? .release04 >= .release04 else { return }
        var (pages, deadline) = (UInt64(0), cluster.environment.now + Self.readTimeout * 2)
        while cluster.environment.now < deadline {
            switch try await self.ask(.confirm(self.id, digest), cluster) {
            case .confirmed: return
            case .unconfirmed(let reason): throw .unavailable("group \(self.group): \(reason)")
            case .pending(let read) where read > pages:
                (pages, deadline) = (read, cluster.environment.now + Self.readTimeout * 2)
                progressed()
            case .pending: break
            case .opened, .rows: throw .malformed("no verdict")
            }
        }
        throw .unavailable("group \(self.group): the witness of its rows makes no progress")
    }

    private func ask(
        _ action: ViewCall.Action, _ cluster: ClusterClient
    ) async throws(ClusterError) -> ViewResponse {
        let call = ViewCall(group: self.group, action: action)
        do {
            let response = try await self.read(call.peerRequest, cluster)
            let decoded = try ViewCall.Response(decoding: response.fittedMessage)
            if case .answer(let answer) = decoded { return answer }
        } catch {
            throw .unavailable("cannot read group \(self.group) from node \(self.node): \(error)")
        }
        throw .unavailable("node \(self.node) has lost its view of group \(self.group)")
    }

    /// Retries, so that a broken connection or a new address doesn't end a backup of hours.
    private func read(_ request: PeerRequest, _ cluster: ClusterClient) async throws -> PeerResponse
    {
        let lastTry = cluster.environment.now + Self.retrySpan
        while true {
            do throws(CallError) {
                return try await cluster.peers.call(
                    self.node, request, lane: .bulk,
                    deadline: cluster.environment.now + Self.readTimeout)
            } catch { guard cluster.environment.now < lastTry else { throw error } }
            try await cluster.loop.sleep(for: .seconds(1))
            try await cluster.refreshTables(by: cluster.environment.now + Self.retrySpan)
        }
    }

    /// Returns the first rows of a range from the leader's current state, without a view or a hold.
    package static func scan(
        _ keys: KeyRange, in family: Family, of group: GroupID, _ cluster: ClusterClient,
        by deadline: Instant
    ) async throws(ClusterError) -> [KeyValue] {
        let call = ViewCall(
            group: group, action: .scan(family, start: keys.start, end: keys.end ?? []))
        let answer = try await cluster.callLeader(of: group, call, deadline: deadline)
        guard case .rows(let rows) = answer else { throw .malformed("a view instead of rows") }
        return rows
    }

    /// Lets the node free the view's disk space before the hold ends.
    package func close(_ cluster: ClusterClient) async {
        let call = ViewCall(group: self.group, action: .close(self.id))
        let deadline = cluster.environment.now + cluster.settings.attemptTimeout
        do {
            _ = try await cluster.peers.call(self.node, call.peerRequest, deadline: deadline)
        } catch {
        }
    }
}

/// Opens, reads, confirms or closes a `GroupView`.
@Wire package struct ViewCall: LeaderCall {
    package typealias Answer = ViewResponse
    package static let kind = MetaCallKind.view

    @Wire package enum Action: WireMessage, Equatable {
        @Tag(1) case open(holder: UInt64)
        @Tag(2) @Limit(PeerLimits.headLimitBytes) case read(UInt64, Family, start: [UInt8])
        @Tag(3) case close(UInt64)
        /// An empty `end` is that of the family.
        @Tag(4) @Limit(PeerLimits.headLimitBytes, PeerLimits.headLimitBytes)
        case scan(Family, start: [UInt8], end: [UInt8])
        /// Asks whether the view's witness has found rows with this digest.
        @Tag(5) case confirm(UInt64, RowDigest)
    }

    package let group: GroupID
    package let action: Action
}

/// The response to a `ViewCall`.
@Wire package enum ViewResponse: WireMessage, Equatable {
    @Tag(1) case opened(GroupView)
    @Tag(2) @Limit(PeerLimits.bodyLimitBytes) case rows([KeyValue])
    @Tag(3) case confirmed
    /// The witness is still reading. The caller asks again.
    @Tag(4) case pending(pagesRead: UInt64)
    @Tag(5) @Limit(1_024) case unconfirmed(reason: String)
}

extension Family {
    fileprivate func encode(into writer: inout ByteWriter) { writer.write(UInt8(self.index)) }

    fileprivate func measure(into tally: inout WireTally) {
        tally.add(encoding: self.encode, decoding: Self.init(from:))
    }

    fileprivate init(from reader: inout ByteReader) throws(FormatError) {
        let index = Int(try reader.read(UInt8.self))
        try reader.check(index, field: "family", limit: CatalogFamilies.all.count - 1)
        self = CatalogFamilies.all[index]
    }
}

extension KeyValue {
    fileprivate func encode(into writer: inout ByteWriter) {
        writer.writeBytes(self.key)
        writer.writeBytes(self.value)
    }

    fileprivate func measure(into tally: inout WireTally) {
        tally.add(encoding: self.encode, decoding: Self.init(from:))
    }

    fileprivate init(from reader: inout ByteReader) throws(FormatError) {
        self.init(key: Array(try reader.readBytes()), value: Array(try reader.readBytes()))
    }
}
