import Catalog
import ChunkProtocol
import ClusterClient
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import Primitives

/// The read-only view of the cluster for administrators. Changes are made on the command line.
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
