import Catalog
import ClusterClient
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import Health
import IORuntime
import ObjectAccess
import Placement
import Primitives
import Signing

/// The read-only views of the cluster. Changes are made on the command line.
enum ClusterOperations {
    private static let path = Array("/v1/cluster".utf8)

    static func get(_ request: FilesRequest) async throws {
        let cluster = request.drives.objects.metadata.cluster
        let status = await HealthMonitor(cluster).check()
        let repairs = status.repairs
        await request.respond(
            .ok,
            [
                "problems": .array(status.problems.map(Self.describe)),
                "nodes": .array(status.nodes.map(Self.describe)),
                "caches": .array(cluster.caches.map(Self.describe)),
                "copies": status.copies.map { .integer($0) } ?? .null,
                "tolerated_losses": status.toleratedLosses.map { .integer($0) } ?? .null,
                "backup_age_seconds": status.backup.map { .integer($0.ageSeconds) } ?? .null,
                "repairs": [
                    "missing_copies": .size(repairs.copiesPending),
                    "missing_bytes": .size(repairs.bytesPending),
                    "chunks_with_one_copy": .size(repairs.chunksWithOneCopy),
                    "chunks_without_copy": .size(repairs.chunksWithoutCopy),
                    "uncounted_groups": .integer(status.uncountedGroups.count),
                ],
            ])
    }

    /// Lists the failing checks without their details. It needs no recent sign-in, since the web
    /// app's banner must warn an administrator who is doing something else.
    static func getHealth(_ request: FilesRequest) async throws {
        guard request.signedIn?.user.isAdministrator == true else { throw Refusal.notAdministrator }
        let status = await HealthMonitor(request.drives.objects.metadata.cluster).check()
        let problems = status.problems.map(\.check).map { check -> JSONValue in
            [
                "severity": .text(check.severity.rawValue), "summary": .text(check.summary),
                "advice": .text(check.advice),
            ]
        }
        await request.respond(.ok, ["problems": .array(problems)])
    }

    /// Names the reason if `GET /v1/cluster` is unavailable for lack of a quorum. Nobody can be
    /// authenticated then, so it says no more than `/readyz` tells anyone.
    static func explain(_ refusal: Refusal, of head: RequestHead, in cluster: ClusterClient)
        -> Refusal
    {
        guard refusal.status == .unavailable, head.path.starts(with: Self.path),
            HealthMonitor(cluster).latest?.problems.contains(where: { $0.check == .noQuorum })
                == true
        else { return refusal }
        let check = HealthCheck.noQuorum
        return Refusal(.unavailable, code: "no-quorum", "\(check.summary). \(check.advice)")
    }

    /// Lists the edges and cache nodes for any user, and names the caller's own cache node.
    static func listEdges(_ request: FilesRequest) async throws {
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

    private static func describe(_ problem: HealthProblem) -> JSONValue {
        let check = problem.check
        return [
            "check": .text(check.rawValue), "severity": .text(check.severity.rawValue),
            "summary": .text(check.summary), "advice": .text(check.advice),
            "details": .array(problem.details.map { .text($0) }),
        ]
    }

    private static func describe(_ node: ClusterStatus.Member) -> JSONValue {
        let disk = node.report?.store.map { store -> JSONValue in
            [
                "size": .size(store.capacityBytes), "free": .size(store.usableBytes),
                "chunk_bytes": .size(store.usedBytes), "chunks": .size(store.chunks),
            ]
        }
        return [
            "id": .integer(node.id), "zone": .text(node.zone), "address": .text(node.address),
            "roles": .array(node.roles.sorted().map { .text($0) }),
            "draining": .bool(node.isDraining), "reachable": .bool(node.isResponding),
            "stale_seconds": node.staleSeconds.map { .integer($0) } ?? .null, "disk": disk ?? .null,
        ]
    }
}
