import Catalog
import Primitives
import Wire

/// What a node's cache has served since the process started. A cache node sends it to its edge, and
/// edges pass it on to each other. Since cache nodes aren't trusted, the numbers are for display.
@Wire package struct CacheReport: WireMessage, Equatable {
    /// The reads that one source has served.
    @Wire package struct Tier: WireMessage, Equatable {
        @Limit(CacheReport.maxNumber) package var reads: UInt64 = 0
        @Limit(CacheReport.maxNumber) package var bytes: UInt64 = 0
    }

    /// How often a node reports.
    package static let period: Duration = .seconds(5)
    /// How long after its last report a cache node counts as up.
    package static let lifetime: Duration = .seconds(12)
    /// Keeps a forged number from overflowing a sum or a conversion.
    private static let maxNumber: UInt64 = 1 << 60

    /// Whether the node serves clients.
    package var isReady = true
    package var memory = Tier()
    package var disk = Tier()
    /// The misses, which the cluster has served.
    package var origin = Tier()
    @Limit(Self.maxNumber) package var diskUsedBytes: UInt64 = 0
    /// The size of the disk tier, which is 0 if the node has none.
    @Limit(Self.maxNumber) package var diskLimitBytes: UInt64 = 0
    /// Why a cache node can't order or renew its own certificate.
    @Limit(ACMEState.maxReasonBytes) package var acmeProblem: String?

    /// The fraction of reads that a tier has served, or `nil` before the first read.
    package var hitRatio: Double? {
        let hits = Double(self.memory.reads) + Double(self.disk.reads)
        let reads = hits + Double(self.origin.reads)
        return reads > 0 ? hits / reads : nil
    }
}

/// The cache of an edge or a cache node, for administrators.
@Memberwise package struct CacheOverview: Sendable {
    @Label("_") package let record: NodeRecord
    package let isUp: Bool
    /// The node's latest report, however old. It is all zeros if there is none.
    package let report: CacheReport

    package var role: String { self.record.roles.contains(.cache) ? "cache" : "edge" }
}

/// An edge's answer to a cache node's report.
@Wire package struct CacheAssignment: WireMessage, Equatable {
    package let site: CacheSite
    /// The scheme and host at which clients reach the cluster without the cache node.
    @Limit(CacheSite.urlLimitBytes) package let clusterURL: String
    /// The records of the edges, including removed ones.
    @Limit(CatalogLimits.nodes) package let edges: [NodeRecord]
}

/// The payload of `EdgeMessageKind.cacheReport`.
@Wire package struct CacheReportMessage: WireMessage, Equatable {
    package let node: NodeID
    package let report: CacheReport
}
