import FileClient
import IORuntime
import Node
import Primitives
import Settings

/// `holdfast slots`: shows which group owns which slots, and moves them.
struct SlotsCommand {
    static let subcommand = Subcommand(
        name: "slots", summary: LayoutCommand.subcommand.summary,
        help: """
            Usage: holdfast slots show --dir DIR
                   holdfast slots move --dir DIR --from FIRST --to LAST --group G

            Each bucket and access key is hashed by name to one of 65,536 slots, and each
            slot belongs to one data group.

              show   show which group owns which slots, and the moves in progress
              move   move slots and their metadata to another group without downtime, and
                     wait up to an hour. The move continues if you interrupt the command;
                     run it again to keep waiting

              --dir DIR      the cluster directory created by holdfast init
              --from FIRST   the first slot, 0 to 65535
              --to LAST      the last slot, inclusive
              --group G      the destination data group

            """,
        verbs: ["show", "move"],
        parser: OptionParser(
            values: ["dir", "from", "to", "group"], operands: 1...1, operandName: "show|move"),
        run: { options, environment in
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

    init(_ options: ParsedOptions) throws {
        self.directory = try options.clusterDirectory()
        let sources = SettingSources(options: options)
        let slots = 0...Slot.count - 1
        let (first, last, group): (Int?, Int?, Int?)
        first = try sources.number("from", in: slots)
        last = try sources.number("to", in: slots)
        group = try sources.number("group", in: 1...Slot.count)
        switch options.operands[0] {
        case "show":
            guard first == nil, last == nil, group == nil else {
                throw CommandError.usage(
                    "options '--from', '--to' and '--group' can only be used with move")
            }
            self.verb = .show
        case "move":
            guard let first, let last, let group, first <= last else {
                throw CommandError.usage(
                    "slots move requires --from, --to and --group, with --from at most --to")
            }
            self.verb = .move(
                first: Slot(rawValue: UInt16(first)), last: Slot(rawValue: UInt16(last)),
                group: GroupID(UInt32(group)))
        case let other: throw CommandError.unknownCommand(other, of: "slots", Self.subcommand.verbs)
        }
    }

    func run(in environment: RealEnvironment) async throws {
        try await ClusterOperator.run(clusterDirectory: self.directory, in: environment) {
            cluster, _ in
            switch self.verb {
            case .show:
                let lines = try await cluster.slots()
                Terminal.write(lines.map { $0 + "\n" }.joined(), to: .output)
            case .move(let first, let last, let group):
                let isDone = try await cluster.moveSlots(
                    from: first, through: last, to: group,
                    by: environment.now + Self.moveTimeout
                ) { Terminal.write($0 + "\n", to: .output) }
                guard isDone else {
                    throw CommandError.failed(
                        "timed out; slots \(first)-\(last) are still moving, see `holdfast slots "
                            + "show`")
                }
                Terminal.write("slots \(first)-\(last) now belong to group \(group)\n", to: .output)
            }
        }
    }
}
