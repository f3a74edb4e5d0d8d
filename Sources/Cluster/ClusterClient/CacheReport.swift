import Catalog
import Primitives
import Wire

/// What a node's cache has served since the process started. A cache node sends it to its edge, and
/// edges pass it on to each other. Since cache nodes aren't trusted, the numbers are for display.
package struct CacheReport: Equatable, Sendable {
    /// The reads that one source has served.
    package struct Tier: Equatable, Sendable {
        package var reads: UInt64
        package var bytes: UInt64

        package init(reads: UInt64 = 0, bytes: UInt64 = 0) {
            self.reads = reads
            self.bytes = bytes
        }
    }

    /// How often a node reports.
    package static let period: Duration = .seconds(5)
    /// How long after its last report a cache node counts as up.
    package static let lifetime: Duration = .seconds(12)

    /// Whether the node serves clients.
    package var isReady = true
    package var memory = Tier()
    package var disk = Tier()
    /// The misses, which the cluster has served.
    package var origin = Tier()
    package var diskUsedBytes: UInt64 = 0
    /// The size of the disk tier, which is 0 if the node has none.
    package var diskLimitBytes: UInt64 = 0

    package init() {}

    /// The fraction of reads that a tier has served, or `nil` before the first read.
    package var hitRatio: Double? {
        let hits = Double(self.memory.reads) + Double(self.disk.reads)
        let reads = hits + Double(self.origin.reads)
        return reads > 0 ? hits / reads : nil
    }
}

/// The cache of an edge or a cache node, for administrators.
package struct CacheOverview: Sendable {
    package let record: NodeRecord
    package let isUp: Bool
    /// The node's latest report, however old. It is all zeros if there is none.
    package let report: CacheReport

    package init(_ record: NodeRecord, isUp: Bool, report: CacheReport) {
        self.record = record
        self.isUp = isUp
        self.report = report
    }

    package var role: String { self.record.roles.contains(.cache) ? "cache" : "edge" }
}

/// An edge's answer to a cache node's report.
package struct CacheAssignment: Equatable, Sendable {
    package let site: CacheSite
    /// The scheme and host at which clients reach the cluster without the cache node.
    package let clusterURL: String
    /// The records of the edges, including removed ones.
    package let edges: [NodeRecord]

    package init(site: CacheSite, clusterURL: String, edges: [NodeRecord]) {
        self.site = site
        self.clusterURL = clusterURL
        self.edges = edges
    }
}

/// The payload of `EdgeMessageKind.cacheReport`.
package struct CacheReportMessage: Equatable, Sendable {
    package let node: NodeID
    package let report: CacheReport
}

extension CacheReport: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.isReady)
        for tier in [self.memory, self.disk, self.origin] {
            writer.write(tier.reads)
            writer.write(tier.bytes)
        }
        writer.write(self.diskUsedBytes)
        writer.write(self.diskLimitBytes)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.isReady = try reader.readBool()
        self.memory = Tier(reads: try Self.count(&reader), bytes: try Self.count(&reader))
        self.disk = Tier(reads: try Self.count(&reader), bytes: try Self.count(&reader))
        self.origin = Tier(reads: try Self.count(&reader), bytes: try Self.count(&reader))
        self.diskUsedBytes = try Self.count(&reader)
        self.diskLimitBytes = try Self.count(&reader)
    }

    /// Reads a number and caps it, so that a forged one can't overflow a sum or a conversion.
    private static func count(_ reader: inout ByteReader) throws(FormatError) -> UInt64 {
        min(try reader.read(UInt64.self), 1 << 60)
    }
}

extension CacheAssignment: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        self.site.encode(into: &writer)
        writer.writeString(self.clusterURL)
        writer.writeArray(self.edges) { $1.encode(into: &$0) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            site: try CacheSite(from: &reader),
            clusterURL: try reader.readString(field: "cluster URL", limit: CacheSite.urlLimitBytes),
            edges: try reader.readArray(field: "edges", limit: CatalogLimits.nodes) {
                (reader) throws(FormatError) in try NodeRecord(from: &reader)
            })
    }
}

extension CacheReportMessage: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.node.rawValue)
        self.report.encode(into: &writer)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(node: NodeID(try reader.read()), report: try CacheReport(from: &reader))
    }
}
