import Catalog
import FileClient
import IORuntime
import Node
import Placement
import Primitives
import Settings

/// `holdfast layout`: shows and changes how chunks are assigned to stores.
enum LayoutCommand {
    static let subcommand = Subcommand(
        name: "layout", summary: "show and change where data is placed",
        help: """
            \(Self.verbs.usage(of: "layout"))

            The layout assigns chunks to stores. It is updated automatically, within
            seconds: a new node gets a share in proportion to its disk size, and a node that
            is drained, removed or unreachable for ten minutes loses its share.

            \(Self.verbs.summaries)

              --dir DIR  the cluster directory created by holdfast init

            """,
        verbs: Self.verbs)

    private static let verbs: [Verb] = [
        Verb(
            "show", "[--dir DIR]",
            help: "show each store's share, the risk of data loss, and missing copies"
        ) { call in
            try await call.showAvailable { try await Self.show($0, skipping: $1) }
        },
        Verb(
            "plan", "[--dir DIR]", help: "show what the next layout would move, without applying it"
        ) { try await Self.plan($0, applies: false) },
        Verb(
            "apply", "[--dir DIR]",
            help: "apply the next layout, and wait up to an hour for replication. Replication "
                + "continues if you interrupt the command"
        ) { try await Self.plan($0, applies: true) },
    ]

    /// How long the command waits for replication, which continues afterwards.
    private static let timeout: Duration = .seconds(3_600)

    private static func show(_ cluster: ClusterOperator, skipping silent: [GroupID]) async throws {
        guard Results.isJSON else { return Self.write(try await cluster.layout(skipping: silent)) }
        let layout = try await cluster.currentLayout()
        let (state, count, _) = try await cluster.replication(in: layout, skipping: silent)
        Results.write(json: [
            "layout": Self.object(layout), "replication": state.rawValue,
            "copiesPending": count.copiesPending, "bytesPending": count.bytesPending,
            "chunksWithoutCopy": count.chunksWithoutCopy,
        ])
    }

    static func object(_ layout: Layout) -> JSONLine.Object {
        let copies = layout.table.partitionCounts
        let fragments: [NodeID: Int] = layout.coding?.table.partitionCounts ?? [:]
        var nodes: [JSONLine.Object] = []
        for node in layout.nodes where node.state != .removed {
            let (whole, coded) = (copies[node.id] ?? 0, fragments[node.id] ?? 0)
            nodes.append([
                "node": node.id.rawValue, "state": "\(node.state)", "zone": node.zone,
                "partitions": whole, "codedPartitions": coded,
            ])
        }
        let risk = Int((layout.statistics.threeNodeLossProbability * 1_000_000).rounded(.up))
        return [
            "version": layout.version.rawValue, "partitions": layout.partitionCount,
            "copies": layout.replicaCount, "code": layout.coding?.policy.code.description,
            "nodes": nodes, "threeNodeLossPerMillion": risk,
        ]
    }

    private static func plan(_ call: Invocation, applies: Bool) async throws {
        let cluster = try await call.cluster()
        guard let (next, bytes, lines) = try await cluster.plannedLayout() else {
            return Results.write("the layout is up to date", json: ["upToDate": true])
        }
        Self.write(lines)
        Results.write(json: ["upToDate": false, "layout": Self.object(next), "movedBytes": bytes])
        guard applies else { return }
        let isDone = try await cluster.apply(next, by: call.environment.now + Self.timeout) {
            Self.write([$0])
        }
        guard isDone else {
            throw CommandError.failed(
                "timed out; replication continues, see `holdfast layout show`", code: .inProgress)
        }
        Self.write(["no copies are pending"])
    }

    private static func write(_ lines: [String]) {
        for line in lines { OutputLine.write(line) }
    }
}
