import Catalog
import ChunkProtocol
import ClusterClient
import Consensus
import Formats
import MetaNode
import Placement
import Primitives

/// The JSON response of `/status`. `NodeStatus` decodes it on the client.
package struct StatusDocument: Sendable {
    /// The version of this release.
    package static let version = "0.1.0"

    package let configuration: NodeConfiguration
    /// Whether the node has joined its cluster.
    package let isReady: Bool
    /// How many node failures the cluster tolerates, or `nil` if this node hasn't joined yet.
    package let toleratedLosses: Int?
    /// The nodes of the cluster that this node knows, except removed ones.
    package let members: [NodeID]
    package let links: [PeerLink]
    package let groups: [(group: GroupID, status: RaftStatus)]
    /// The results of the last reference audits, for the groups that this node led at the time.
    package let audits: [(group: GroupID, result: AuditResult)]
    /// The repair progress of the groups that this node leads.
    package let repairs: [(group: GroupID, result: RepairProgress)]
    /// The chunk store's status, or `nil` without the store role.
    package let store: StoreStatus?
    /// The state of the master keys, or `nil` without the meta role.
    package let masterKeys: MasterKeyReport?
    /// The state of the metadata disk, or `nil` without the meta role.
    package let disk: DiskSpaceRule?
    /// This node's clock offset from the meta nodes, and how many of their clocks are known.
    package let clock: (verdict: ClockVerdict, known: Int)?
    /// How this node's replicas compare with the other replicas of their groups.
    package let replicas: [(group: GroupID, isFenced: Bool, differing: [NodeID])]
    /// The caches of all edges and cache nodes. A cache node knows only its own.
    package let caches: [CacheOverview]

    package init(
        configuration: NodeConfiguration, isReady: Bool, toleratedLosses: Int?,
        members: [NodeID] = [], links: [PeerLink] = [],
        groups: [(group: GroupID, status: RaftStatus)],
        audits: [(group: GroupID, result: AuditResult)] = [],
        repairs: [(group: GroupID, result: RepairProgress)] = [], store: StoreStatus?,
        masterKeys: MasterKeyReport? = nil,
        disk: DiskSpaceRule? = nil, clock: (verdict: ClockVerdict, known: Int)? = nil,
        replicas: [(group: GroupID, isFenced: Bool, differing: [NodeID])] = [],
        caches: [CacheOverview] = []
    ) {
        self.configuration = configuration
        self.isReady = isReady
        self.toleratedLosses = toleratedLosses
        self.members = members
        self.links = links
        self.groups = groups
        self.audits = audits
        self.repairs = repairs
        self.store = store
        self.masterKeys = masterKeys
        self.disk = disk
        self.clock = clock
        self.replicas = replicas
        self.caches = caches
    }

    package var json: String { String(decoding: self.document.line, as: UTF8.self) }

    private var document: JSONValue {
        var members: [JSONValue.Member] = [
            .init("node", .number("\(self.configuration.node)")),
            .init("cluster", .text("\(self.configuration.cluster)")),
            .init("zone", .text(self.configuration.zone)),
            .init("roles", .array(self.configuration.roles.names.map { .text($0) })),
            .init("version", .text(Self.version)),
            .init("ready", .bool(self.isReady)),
            .init("durability", .text(self.durability)),
            .init("members", .array(self.members.map { .number("\($0)") })),
            .init("links", .array(self.links.map(Self.describe))),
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
        if !self.caches.isEmpty {
            members.append(.init("caches", .array(self.caches.map(Self.describe))))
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
        // The log has lost entries. Report its current and previous end as term and index.
        if let end = status.recoveryTarget {
            members.append(
                .init(
                    "recovering",
                    ["current": .text("\(status.last.position)"), "previous": .text("\(end)")]))
        }
        return .object(members)
    }

    private static func describe(_ link: PeerLink) -> JSONValue {
        ["node": .number("\(link.node)"), "state": .text("\(link.state)")]
    }

    private static func describe(_ cache: CacheOverview) -> JSONValue {
        let report = cache.report
        return [
            "node": .number("\(cache.record.id)"), "zone": .text(cache.record.descriptor.zone),
            "role": .text(cache.role), "isUp": .bool(cache.isUp),
            "hitPercent": report.hitRatio.map { .integer(Int($0 * 100)) } ?? .null,
            "memoryBytes": .integer(report.memory.bytes), "diskBytes": .integer(report.disk.bytes),
            "originBytes": .integer(report.origin.bytes),
            "diskUsedBytes": .integer(report.diskUsedBytes),
            "diskLimitBytes": .integer(report.diskLimitBytes),
        ]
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
            "lowSpaceBytes": .integer(disk.settings.lowSpaceBytes),
            "recoveryBytes": .integer(disk.recoveryBytes), "hasBallast": .bool(disk.holdsBallast),
        ]
    }

    /// The groups in which a replica has diverged from this node's.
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
            "acceptsSignedRequests": .bool(verdict.offset != nil && !verdict.exceedsEdgeLimit),
        ]
    }

    /// Reports only key IDs, which reveal nothing about the keys.
    private static func describe(_ keys: MasterKeyReport) -> JSONValue {
        func list(_ ids: [MasterKeyID]) -> JSONValue { .array(ids.map { .text("\($0)") }) }
        return [
            "held": list(keys.held),
            "active": keys.system.wrapping.map { .text("\($0)") } ?? .null,
            "former": list(keys.system.former), "retired": list(keys.system.retired),
            "waiting": .array(
                keys.waiting.map {
                    ["group": .number("\($0.group)"), "secrets": .integer($0.secrets)]
                }),
        ]
    }

    private static func describe(_ group: GroupID, _ audit: AuditResult) -> JSONValue {
        [
            "group": .number("\(group)"), "asOf": .number("\(audit.asOf)"),
            "chunks": .integer(audit.chunks), "references": .integer(audit.references),
            "corrected": .integer(audit.corrected), "lost": .integer(audit.lost),
        ]
    }

    /// While `isCounting` is true, some chunks haven't been checked against the layout, so the
    /// counts are lower bounds. `oldestSeconds` is null if no copy is pending.
    private static func describe(_ group: GroupID, _ repairs: RepairProgress) -> JSONValue {
        let ledger = repairs.ledger
        return [
            "group": .number("\(group)"), "layout": .number("\(ledger.layout)"),
            "isCounting": .bool(repairs.isCounting),
            "chunksUnplaced": .integer(ledger.count.chunksUnplaced),
            "copiesPending": .integer(ledger.count.copiesPending),
            "bytesPending": .integer(ledger.count.bytesPending),
            "chunksWithOneCopy": .integer(ledger.count.chunksWithOneCopy),
            "chunksWithoutCopy": .integer(ledger.count.chunksWithoutCopy),
            "oldestSeconds": repairs.oldest.map {
                .integer($0.wholeNanoseconds / 1_000_000_000)
            } ?? .null,
            "bytesPerSecond": .integer(repairs.bytesPerSecond),
        ]
    }

    /// The current durability guarantee, in words.
    private var durability: String {
        if self.configuration.roles.contains(.cache) { return "none: a cache holds only copies" }
        guard !self.links.contains(where: { $0.state == .down }) else {
            return "unknown: the node cannot reach all of its peers"
        }
        return switch self.toleratedLosses {
        case nil: "unknown: the node is still joining"
        case 0: "an acknowledged write survives a power cut, not the loss of a node"
        case 1: "an acknowledged write survives the loss of any one node"
        case 2: "an acknowledged write survives the loss of any two nodes"
        case let count?: "an acknowledged write survives the loss of any \(count) nodes"
        }
    }
}
