import Catalog
import IORuntime
import OrderedStorage
import PeerTransport
import Primitives
import Wire

/// A group's rows at one log index, which a meta node has pinned for the holder of the
/// `BackupLease`. It lasts until it is closed, the lease ends or the node stops.
package struct GroupView: Equatable, Sendable {
    /// How long one read may take.
    private static let readTimeout = Duration.seconds(30)

    package let group: GroupID
    let node: NodeID
    /// A random number, so that a read can't reach a later view of the same group.
    let id: UInt64
    package let applied: AppliedPosition
    /// The slots that the group owns, in order.
    package let slots: [SlotRange]
    package let masterKeys: MasterKeys

    package init(
        group: GroupID, node: NodeID, id: UInt64, applied: AppliedPosition, slots: [SlotRange],
        masterKeys: MasterKeys
    ) {
        (self.group, self.node, self.id) = (group, node, id)
        (self.applied, self.slots, self.masterKeys) = (applied, slots, masterKeys)
    }

    /// Has the group's leader pin a view with every write that was acknowledged before the call.
    ///
    /// - Throws: `ClusterError.unavailable` if no leader does so by the deadline.
    package static func open(
        _ group: GroupID, holder: UInt64, in cluster: ClusterClient, deadline: Instant
    ) async throws(ClusterError) -> GroupView {
        try await cluster.callLeader(
            of: group, ViewCall(group: group, action: .open(holder: holder)).request,
            deadline: deadline
        ) { (answer: ViewResponse) in
            switch answer {
            case .opened(let view): .answer(view)
            case .refused(let refusal): .refused(refusal)
            case .rows: .malformed("rows instead of a view")
            }
        }
    }

    /// Returns the next rows from the key `start` on: about 1 MiB, or none at the end.
    ///
    /// - Throws: `ClusterError.unavailable` if the view is lost.
    package func rows(
        in family: Family, from start: [UInt8], _ cluster: ClusterClient
    ) async throws(ClusterError) -> [KeyValue] {
        let call = ViewCall(group: self.group, action: .read(self.id, family, start: start))
        do {
            let response = try await cluster.peers.call(
                self.node, call.request, lane: .bulk,
                deadline: cluster.environment.now + Self.readTimeout)
            if case .rows(let rows) = try ViewResponse(decoding: response.fittedMessage) {
                return rows
            }
        } catch {
            throw .unavailable("cannot read group \(self.group) from node \(self.node): \(error)")
        }
        throw .unavailable("node \(self.node) has lost its view of group \(self.group)")
    }

    /// Lets the node free the view's disk space before the lease ends.
    package func close(_ cluster: ClusterClient) async {
        let call = ViewCall(group: self.group, action: .close(self.id))
        let deadline = cluster.environment.now + cluster.settings.attemptTimeout
        do { _ = try await cluster.peers.call(self.node, call.request, deadline: deadline) } catch {
        }
    }
}

/// A call of the kind `MetaCallKind.view`.
package struct ViewCall: WireMessage, Equatable {
    package enum Action: Equatable, Sendable {
        case open(holder: UInt64)
        case read(UInt64, Family, start: [UInt8])
        case close(UInt64)
    }

    package let group: GroupID
    package let action: Action

    var request: PeerRequest { PeerRequest(kind: MetaCallKind.view, head: self.encoded) }

    package func encode(into writer: inout ByteWriter) {
        writer.write(self.group.rawValue)
        switch self.action {
        case .open(let holder):
            writer.write(UInt8(1))
            writer.write(holder)
        case .read(let id, let family, let start):
            writer.write(UInt8(2))
            writer.write(id)
            writer.write(UInt8(family.index))
            writer.writeBytes(start)
        case .close(let id):
            writer.write(UInt8(3))
            writer.write(id)
        }
    }
}

extension ViewCall {
    package init(from reader: inout ByteReader) throws(FormatError) {
        self.group = GroupID(try reader.read(UInt32.self))
        let tag = try reader.read(UInt8.self)
        let number = try reader.read(UInt64.self)
        switch tag {
        case 1: self.action = .open(holder: number)
        case 2:
            let index = Int(try reader.read(UInt8.self))
            guard index < CatalogFamilies.all.count else {
                throw .invalid(field: "family", offset: reader.offset - 1)
            }
            let start = Array(try reader.readBytes(field: "start"))
            self.action = .read(number, CatalogFamilies.all[index], start: start)
        case 3: self.action = .close(number)
        default: throw .invalid(field: "action", offset: 4)
        }
    }
}

/// The response to a `ViewCall`.
package enum ViewResponse: WireMessage, Equatable {
    case opened(GroupView)
    case rows([KeyValue])
    case refused(GroupRefusal)

    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .opened(let view):
            writer.write(UInt8(1))
            writer.write(view.group.rawValue)
            writer.write(view.node.rawValue)
            writer.write(view.id)
            view.applied.encode(into: &writer)
            writer.writeArray(view.slots) { $1.encode(into: &$0) }
            view.masterKeys.encode(into: &writer)
        case .rows(let rows):
            writer.write(UInt8(2))
            writer.writeArray(rows) {
                $0.writeBytes($1.key)
                $0.writeBytes($1.value)
            }
        case .refused(let refusal):
            writer.write(UInt8(3))
            refusal.encode(into: &writer)
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 1:
            self = .opened(
                GroupView(
                    group: GroupID(try reader.read(UInt32.self)),
                    node: NodeID(try reader.read(UInt32.self)), id: try reader.read(),
                    applied: try AppliedPosition(from: &reader),
                    slots: try reader.readArray(field: "slots", limit: Slot.count) {
                        reader throws(FormatError) in try SlotRange(from: &reader)
                    }, masterKeys: try MasterKeys(from: &reader)))
        case 2:
            let limit = reader.remaining
            self = .rows(
                try reader.readArray(field: "rows", limit: limit) { reader throws(FormatError) in
                    KeyValue(
                        key: Array(try reader.readBytes(field: "key", limit: limit)),
                        value: Array(try reader.readBytes(field: "value", limit: limit)))
                })
        case 3: self = .refused(try GroupRefusal(from: &reader))
        default: throw .invalid(field: "answer", offset: 0)
        }
    }
}
