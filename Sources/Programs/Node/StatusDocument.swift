import Catalog
import ChunkProtocol
import ClusterClient
import Consensus
import Formats
import MetaNode
import Placement
import Primitives

/// What `/status` says of a node, as JSON (RFC 8259).
package struct StatusDocument: Sendable {
    /// What the document calls this release.
    package static let version = "0.1.0"

    package let configuration: NodeConfiguration
    /// Whether the node has joined its cluster.
    package let isReady: Bool
    /// How many nodes the cluster may lose at any moment; nil where this one does not know the others yet.
    package let toleratedLosses: Int?
    /// All nodes of the cluster but those that were removed, as far as this one knows.
    package let members: [NodeID]
    package let groups: [(group: GroupID, status: RaftStatus)]
    /// What the last audits of references found, of the groups that this node led at the time.
    package let audits: [(group: GroupID, figures: AuditFigures)]
    /// How the copies of chunks stand in the groups that this node leads.
    package let repairs: [(group: GroupID, figures: RepairFigures)]
    /// Nil on nodes that keep no chunks.
    package let store: StoreStatus?
    /// Nil on nodes without the meta role.
    package let masterKeys: MasterKeyReport?
    /// The disk below the metadata; nil on nodes that keep none.
    package let disk: DiskSpaceRule?
    /// How the node's clock stands to the meta nodes', and how many of those are known.
    package let clock: (verdict: ClockVerdict, known: Int)?
    /// How this node's replicas stand to the others'.
    package let replicas: [(group: GroupID, isFenced: Bool, differing: [NodeID])]

    package init(
        configuration: NodeConfiguration, isReady: Bool, toleratedLosses: Int?,
        members: [NodeID] = [], groups: [(group: GroupID, status: RaftStatus)],
        audits: [(group: GroupID, figures: AuditFigures)] = [],
        repairs: [(group: GroupID, figures: RepairFigures)] = [], store: StoreStatus?,
        masterKeys: MasterKeyReport? = nil,
        disk: DiskSpaceRule? = nil, clock: (verdict: ClockVerdict, known: Int)? = nil,
        replicas: [(group: GroupID, isFenced: Bool, differing: [NodeID])] = []
    ) {
        self.configuration = configuration
        self.isReady = isReady
        self.toleratedLosses = toleratedLosses
        self.members = members
        self.groups = groups
        self.audits = audits
        self.repairs = repairs
        self.store = store
        self.masterKeys = masterKeys
        self.disk = disk
        self.clock = clock
        self.replicas = replicas
    }

    package var json: String { String(decoding: self.document.line, as: UTF8.self) }

    private var document: JSONValue {
        let roles = NodeConfiguration.roleNames.filter { self.configuration.roles.contains($0.1) }
        var members: [JSONValue.Member] = [
            .init("node", .number("\(self.configuration.node)")),
            .init("cluster", .text("\(self.configuration.cluster)")),
            .init("zone", .text(self.configuration.zone)),
            .init("roles", .array(roles.map { .text($0.0) })),
            .init("version", .text(Self.version)),
            .init("ready", .bool(self.isReady)),
            .init("promise", .text(self.promise)),
            .init("members", .array(self.members.map { .number("\($0)") })),
            .init("groups", .array(self.groups.map(Self.describe))),
            .init("audits", .array(self.audits.map(Self.describe))),
            .init("repairs", .array(self.repairs.map(Self.describe))),
        ]
        if let store = self.store { members.append(.init("store", Self.describe(store))) }
        if let keys = self.masterKeys { members.append(.init("masterKeys", Self.describe(keys))) }
        if let disk = self.disk { members.append(.init("disk", Self.describe(disk))) }
        if let clock = self.clock {
            members.append(.init("clock", Self.describe(clock.verdict, clock.known)))
        }
        members.append(.init("divergences", .array(self.divergences)))
        return .object(members)
    }

    private static func describe(_ group: GroupID, _ status: RaftStatus) -> JSONValue {
        var members: [JSONValue.Member] = [
            .init("group", .number("\(group)")),
            .init("role", .text("\(status.role)")),
            .init("term", .number("\(status.term)")),
            .init("leader", status.leader.map { .number("\($0)") } ?? .null),
            .init("applied", .number("\(status.applied)")),
            .init("commit", .number("\(status.commit)")),
        ]
        // The log lacks entries that it had: where it ends and where it had ended, as term and index.
        if let end = status.remembered {
            members.append(
                .init(
                    "recovering",
                    ["holds": .text("\(status.last.position)"), "held": .text("\(end)")]))
        }
        return .object(members)
    }

    private static func describe(_ store: StoreStatus) -> JSONValue {
        [
            "chunks": .integer(store.chunks), "sealedBytes": .integer(store.sealedBytes),
            "segments": .integer(store.segments), "freeBytes": .integer(store.freeBytes),
        ]
    }

    private static func describe(_ disk: DiskSpaceRule) -> JSONValue {
        [
            "space": .text("\(disk.space)"), "freeBytes": .integer(disk.freeBytes),
            "markBytes": .integer(disk.settings.markBytes),
            "recoveryBytes": .integer(disk.recoveryBytes), "holdsBallast": .bool(disk.holdsBallast),
        ]
    }

    /// The groups in which some replica was found to differ from this node's.
    private var divergences: [JSONValue] {
        self.replicas.filter { $0.isFenced || !$0.differing.isEmpty }.map { replica in
            [
                "group": .number("\(replica.group)"), "isFenced": .bool(replica.isFenced),
                "differsFrom": .array(replica.differing.map { .number("\($0)") }),
            ]
        }
    }

    /// `offsetMilliseconds` is null while too few clocks are known.
    private static func describe(_ verdict: ClockVerdict, _ known: Int) -> JSONValue {
        [
            "offsetMilliseconds": verdict.offset.map {
                .integer($0.wholeNanoseconds / 1_000_000)
            } ?? .null,
            "known": .integer(known), "mayLead": .bool(!verdict.mustNotLead),
            "takesSignedRequests": .bool(verdict.offset != nil && !verdict.isUnfitForEdges),
        ]
    }

    /// Ids alone: a key's id says nothing of the key.
    private static func describe(_ keys: MasterKeyReport) -> JSONValue {
        func list(_ ids: [MasterKeyID]) -> JSONValue { .array(ids.map { .text("\($0)") }) }
        return [
            "held": list(keys.held),
            "inForce": keys.system.wrapping.map { .text("\($0)") } ?? .null,
            "former": list(keys.system.former), "retired": list(keys.system.retired),
            "waiting": .array(
                keys.waiting.map {
                    ["group": .number("\($0.group)"), "secrets": .integer($0.secrets)]
                }),
        ]
    }

    private static func describe(_ group: GroupID, _ audit: AuditFigures) -> JSONValue {
        [
            "group": .number("\(group)"), "asOf": .number("\(audit.asOf)"),
            "chunks": .integer(audit.chunks), "references": .integer(audit.references),
            "corrected": .integer(audit.corrected), "lost": .integer(audit.lost),
        ]
    }

    /// `isCounting`: not every chunk has been compared with the layout yet, so there may be more.
    /// `oldestSeconds` is null if no copy is owed.
    private static func describe(_ group: GroupID, _ repairs: RepairFigures) -> JSONValue {
        let ledger = repairs.ledger
        return [
            "group": .number("\(group)"), "layout": .number("\(ledger.layout)"),
            "isCounting": .bool(repairs.isCounting),
            "chunksUnplaced": .integer(ledger.count.chunksUnplaced),
            "copiesOwed": .integer(ledger.count.copiesOwed),
            "bytesOwed": .integer(ledger.count.bytesOwed),
            "chunksWithOneCopy": .integer(ledger.count.chunksWithOneCopy),
            "chunksWithoutCopy": .integer(ledger.count.chunksWithoutCopy),
            "oldestSeconds": repairs.oldest.map {
                .integer($0.wholeNanoseconds / 1_000_000_000)
            } ?? .null,
            "bytesPerSecond": .integer(repairs.bytesPerSecond),
        ]
    }

    /// The promise in force.
    private var promise: String {
        switch self.toleratedLosses {
        case nil: "not known yet: the node is still joining"
        case 0: "an acknowledged write survives a power cut, not the loss of a node"
        case 1: "an acknowledged write survives the loss of any one node"
        case 2: "an acknowledged write survives the loss of any two nodes"
        case let count?: "an acknowledged write survives the loss of any \(count) nodes"
        }
    }
}
