import FileClient
import IORuntime
import Node
import Primitives
import Settings

/// `holdfast layout`: shows and changes how chunks are assigned to stores.
struct LayoutCommand {
    static let subcommand = Subcommand(
        name: "layout", summary: "show and change where chunks and metadata are placed",
        help: """
            Usage: holdfast layout show|plan|apply --dir DIR

            The layout assigns chunks to stores. It is updated automatically, one change at
            a time: a new node gets a share in proportion to its disk size, and a node that
            is drained, removed or unreachable for ten minutes loses its share.

              show   show each store's share, the risk of data loss, and missing copies
              plan   show what the next layout would move, without applying it
              apply  apply the next layout now, even if the previous change is unfinished,
                     and wait up to an hour for replication. Replication continues if you
                     interrupt the command

              --dir DIR  the cluster directory created by holdfast init

            """,
        verbs: ["show", "plan", "apply"],
        parser: OptionParser(
            values: ["dir"], operands: 1...1, operandName: "show|plan|apply"),
        run: { options, environment in
            try await LayoutCommand(options).run(in: environment)
            return 0
        })

    /// How long the command waits for replication, which continues afterwards.
    private static let timeout: Duration = .seconds(3_600)

    private enum Verb: String {
        case show
        case plan
        case apply
    }

    private let verb: Verb
    private let directory: String

    init(_ options: ParsedOptions) throws {
        self.directory = try options.clusterDirectory()
        guard let verb = Verb(rawValue: options.operands[0]) else {
            throw CommandError.unknownCommand(
                options.operands[0], of: "layout", Self.subcommand.verbs)
        }
        self.verb = verb
    }

    func run(in environment: RealEnvironment) async throws {
        try await ClusterOperator.run(clusterDirectory: self.directory, in: environment) {
            cluster, _ in
            if self.verb == .show { return Self.write(try await cluster.layout()) }
            guard let (next, lines) = try await cluster.plannedLayout() else {
                return Self.write(["the layout is up to date"])
            }
            Self.write(lines)
            guard self.verb == .apply else { return }
            let isDone = try await cluster.apply(next, by: environment.now + Self.timeout) {
                Self.write([$0])
            }
            guard isDone else {
                throw CommandError.failed(
                    "timed out; replication continues, see `holdfast layout show`")
            }
            Self.write(["all chunks are fully replicated"])
        }
    }

    private static func write(_ lines: [String]) {
        Terminal.write(lines.map { $0 + "\n" }.joined(), to: .output)
    }
}
