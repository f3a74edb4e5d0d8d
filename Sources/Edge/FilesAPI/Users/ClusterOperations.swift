import Catalog
import ChunkProtocol
import ClusterClient
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Placement
import Primitives
import Signing

/// The read-only views of the cluster. Changes are made on the command line.
enum ClusterOperations {
    private static let timeout: Duration = .seconds(2)

    static func get(_ request: FilesRequest) async throws(Refusal) {
        try UserOperations.requireAdministrator(request)
        let overview = await request.accounts.overview(by: request.exchange.loop.now + Self.timeout)
        let repairs = overview.repairs
        await request.respond(
            .ok,
            .object([
                Member("nodes", .array(overview.nodes.map(Self.describe))),
                Member(
                    "caches",
                    .array(request.drives.objects.metadata.cluster.caches.map(Self.describe))),
                Member("copies", overview.copies.map { .size(UInt64($0)) } ?? .null),
                Member(
                    "tolerated_losses",
                    overview.toleratedLosses.map { .size(UInt64($0)) } ?? .null),
                Member(
                    "repairs",
                    .object([
                        Member("missing_copies", .size(repairs.copiesPending)),
                        Member("missing_bytes", .size(repairs.bytesPending)),
                        Member("chunks_with_one_copy", .size(repairs.chunksWithOneCopy)),
                        Member("chunks_without_copy", .size(repairs.chunksWithoutCopy)),
                        Member("chunks_unchecked", .size(repairs.chunksUnplaced)),
                        Member("copies_made", .size(overview.copiesMade)),
                        Member(
                            "missing_since",
                            overview.underReplicatedSince.map { .text(ISOTime.text($0)) } ?? .null),
                        Member("unreachable_groups", .size(UInt64(max(0, overview.silentGroups)))),
                    ])),
            ]))
    }

    /// Lists the edges and cache nodes for any user, and names the caller's own cache node.
    static func listEdges(_ request: FilesRequest) async throws(Refusal) {
        let (cluster, exchange) = (request.drives.objects.metadata.cluster, request.exchange)
        let edges = cluster.caches.compactMap { node -> JSONValue? in
            let record = node.record
            // Behind a proxy, the edges' own addresses are of no use to clients, and stay private.
            let own =
                exchange.hasPublicURL
                ? exchange.origin : record.edgeURL(prefersHTTPS: exchange.isSecure)
            guard let url = record.cacheSite?.url ?? own else { return nil }
            return .object([
                Member("id", .integer(record.id.rawValue)),
                Member("zone", .text(record.descriptor.zone)), Member("role", .text(node.role)),
                Member("url", .text(url)), Member("up", .bool(node.isUp)),
            ])
        }
        let site = IPAddress(exchange.clientAddress).flatMap { cluster.cacheSite(for: $0) }
        await request.respond(
            .ok,
            .object([
                Member("edges", .array(edges)),
                Member("cache_url", site.map { .text($0.url) } ?? .null),
            ]))
    }

    private static func describe(_ cache: CacheOverview) -> JSONValue {
        let (record, report) = (cache.record, cache.report)
        let site = record.cacheSite.map { site in
            JSONValue.object([
                Member("url", .text(site.url)),
                Member("networks", .array(site.networks.map { .text($0.description) })),
                Member("max_staleness_seconds", .integer(site.maxStaleness.components.seconds)),
                Member("forwarding", .bool(site.allowsForwarding)),
            ])
        }
        return .object([
            Member("id", .integer(record.id.rawValue)),
            Member("zone", .text(record.descriptor.zone)), Member("role", .text(cache.role)),
            Member("up", .bool(cache.isUp)), Member("site", site ?? .null),
            Member("hit_ratio", report.hitRatio.map { .number("\($0)") } ?? .null),
            Member("memory_bytes", .size(report.memory.bytes)),
            Member("disk_bytes", .size(report.disk.bytes)),
            Member("origin_bytes", .size(report.origin.bytes)),
            Member("disk_used", .size(report.diskUsedBytes)),
            Member("disk_size", .size(report.diskLimitBytes)),
        ])
    }

    private static func describe(_ node: ClusterOverview.Node) -> JSONValue {
        let disk = node.store.map { store in
            JSONValue.object([
                Member("size", .size(store.diskBytes)), Member("free", .size(store.freeBytes)),
                Member("chunk_bytes", .size(store.sealedBytes)),
                Member("chunks", .size(store.chunks)),
            ])
        }
        return .object([
            Member("id", .size(UInt64(node.id.rawValue))), Member("zone", .text(node.zone)),
            Member("address", .text(node.address)),
            Member("roles", .array(node.roles.names.sorted().map { .text($0) })),
            Member("draining", .bool(node.isDraining)),
            Member("reachable", .bool(node.isReachable)),
            Member("disk", disk ?? .null),
        ])
    }
}
