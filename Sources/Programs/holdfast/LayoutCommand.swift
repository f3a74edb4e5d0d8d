import FileClient
import IORuntime
import Node
import Primitives
import Settings

/// `holdfast layout`: shows and changes which stores hold which chunks.
struct LayoutCommand {
    static let subcommand = Subcommand(
        name: "layout", summary: "show which stores hold the chunks, and change it",
        help: """
            holdfast layout show --dir DIR
            holdfast layout plan --dir DIR
            holdfast layout apply --dir DIR

            The layout says which stores hold which chunks. It follows the nodes by itself:
            a new node gets a share by the size of its disk, and a node that is drained,
            removed or unreachable for ten minutes loses its share. One change follows the
            other. Run this command where the cluster's authority is.

            show   shows each store with its share, the odds of losing data, and how many
                   copies are still missing
            plan   shows what the next layout would move, and changes nothing
            apply  applies the next layout now, even if the previous change is not finished,
                   and waits up to an hour for all copies. If you interrupt it, the copies
                   are still made

              --dir DIR      the directory that holdfast init made

            """,
        verbs: ["show", "plan", "apply"],
        parser: OptionParser(
            values: ["dir"], operands: 1...1, operandName: "show|plan|apply"),
        run: { options, environment async throws(CommandError) in
            try await LayoutCommand(options).run(in: environment)
            return 0
        })

    /// How long the command waits for copies. The cluster makes them even after that.
    private static let timeout: Duration = .seconds(3_600)

    private enum Verb: String {
        case show
        case plan
        case apply
    }

    private let verb: Verb
    private let directory: String

    init(_ options: ParsedOptions) throws(CommandError) {
        let sources = SettingSources(options: options)
        do throws(SettingsError) {
            self.directory = try sources.require("dir").value
        } catch { throw .settings(error) }
        guard let verb = Verb(rawValue: options.operands[0]) else {
            throw .usage("layout \(options.operands[0]): there are show, plan and apply")
        }
        self.verb = verb
    }

    func run(in environment: RealEnvironment) async throws(CommandError) {
        let (directory, files) = (self.directory, environment.files)
        let now = environment.wallClock
        do throws(OperatorError) {
            let identity = try await environment.blocking(.disk) { () throws(OperatorError) in
                try OperatorIdentity(clusterDirectory: directory, now: now, files)
            }
            let cluster = try ClusterOperator(identity, in: environment)
            if self.verb == .show { return Self.say(try await cluster.layout()) }
            guard let (next, lines) = try await cluster.plannedLayout() else {
                return Self.say(["the layout is what the nodes want"])
            }
            Self.say(lines)
            guard self.verb == .apply else { return }
            let isDone = try await cluster.apply(next, by: environment.now + Self.timeout) {
                Self.say([$0])
            }
            guard isDone else {
                throw .refused("copies are still being made: see `holdfast layout show`")
            }
            Self.say(["every chunk has all its copies"])
        } catch { throw .failed("\(error)") }
    }

    private static func say(_ lines: [String]) {
        Terminal.write(lines.map { $0 + "\n" }.joined(), to: .output)
    }
}
