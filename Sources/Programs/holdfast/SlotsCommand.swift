import FileClient
import IORuntime
import Node
import Primitives
import Settings

/// `holdfast slots`: shows which group owns which slots, and moves them.
struct SlotsCommand {
    static let subcommand = Subcommand(
        name: "slots", summary: "show which group owns which slots, and move them",
        help: """
            holdfast slots show --dir DIR
            holdfast slots move --dir DIR --from FIRST --to LAST --group G

            The name of each bucket and access key decides in which of 65,536 slots it is,
            and each slot belongs to one data group. Run this command where the cluster's
            authority is.

            show   shows which group owns which slots, and the moves in progress
            move   moves slots with all of their metadata to another group, while requests
                   continue, and waits up to an hour. If you interrupt it, the move
                   continues; repeat the command to wait for it again

              --dir DIR      the directory that holdfast init made
              --from FIRST   the first slot, 0 to 65535
              --to LAST      the last slot, inclusive
              --group G      the data group that receives them

            """,
        verbs: ["show", "move"],
        parser: OptionParser(
            values: ["dir", "from", "to", "group"], operands: 1...1, operandName: "show|move"),
        run: { options, environment async throws(CommandError) in
            try await SlotsCommand(options).run(in: environment)
            return 0
        })

    /// How long the command waits for a move. The move continues after that.
    private static let moveTimeout: Duration = .seconds(3_600)

    private enum Verb {
        case show
        case move(first: Slot, last: Slot, group: GroupID)
    }

    private let verb: Verb
    private let directory: String

    init(_ options: ParsedOptions) throws(CommandError) {
        let sources = SettingSources(options: options)
        let slots = 0...Slot.count - 1
        let (first, last, group): (Int?, Int?, Int?)
        do throws(SettingsError) {
            self.directory = try sources.require("dir").value
            first = try sources.number("from", in: slots)
            last = try sources.number("to", in: slots)
            group = try sources.number("group", in: 1...Slot.count)
        } catch { throw .settings(error) }
        switch options.operands[0] {
        case "show":
            guard first == nil, last == nil, group == nil else {
                throw .usage("--from, --to and --group belong to move")
            }
            self.verb = .show
        case "move":
            guard let first, let last, let group, first <= last else {
                throw .usage("move needs --from, --to (not below it) and --group")
            }
            self.verb = .move(
                first: Slot(rawValue: UInt16(first)), last: Slot(rawValue: UInt16(last)),
                group: GroupID(UInt32(group)))
        case let other: throw .usage("slots \(other): there are show and move")
        }
    }

    func run(in environment: RealEnvironment) async throws(CommandError) {
        let (directory, files) = (self.directory, environment.files)
        let now = environment.wallClock
        do throws(OperatorError) {
            let identity = try await environment.blocking(.disk) { () throws(OperatorError) in
                try OperatorIdentity(clusterDirectory: directory, now: now, files)
            }
            let cluster = try ClusterOperator(identity, in: environment)
            switch self.verb {
            case .show:
                let lines = try await cluster.slots()
                Terminal.write(lines.map { $0 + "\n" }.joined(), to: .output)
            case .move(let first, let last, let group):
                let areThere = try await cluster.moveSlots(
                    from: first, through: last, to: group,
                    by: environment.now + Self.moveTimeout
                ) { Terminal.write($0 + "\n", to: .output) }
                guard areThere else {
                    throw .refused(
                        "slots \(first)-\(last) are still on their way; the move goes on: see "
                            + "`holdfast slots show`")
                }
                Terminal.write("slots \(first)-\(last) are group \(group)'s\n", to: .output)
            }
        } catch { throw .failed("\(error)") }
    }
}
