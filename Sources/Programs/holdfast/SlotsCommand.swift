import Catalog
import FileClient
import IORuntime
import Node
import Primitives
import Settings

/// `holdfast slots`: shows which group owns which slots, and moves them.
enum SlotsCommand {
    static let subcommand = Subcommand(
        name: "slots", summary: LayoutCommand.subcommand.summary,
        help: """
            \(Self.verbs.usage(of: "slots"))

            Each bucket and access key is hashed by name to one of 65,536 slots, and each
            slot belongs to one data group.

            \(Self.verbs.summaries)

              --dir DIR      the cluster directory created by holdfast init
              --from FIRST   the first slot, 0 to 65535
              --to LAST      the last slot, inclusive
              --group G      the destination data group

            """,
        verbs: Self.verbs)

    private static let verbs: [Verb] = [
        Verb(
            "show", "[--dir DIR]",
            help: "show which group owns which slots, and the moves in progress"
        ) { call in
            let cluster = try await call.cluster()
            if Results.isJSON {
                return Results.write(json: Self.object(try await cluster.groupTable()))
            }
            for line in try await cluster.slots() { OutputLine.write(line) }
        },
        Verb(
            "move", "--from FIRST --to LAST --group G [--dir DIR]",
            help: "move slots and their metadata to another group without downtime, and wait "
                + "up to an hour. The move continues if you interrupt the command; run it "
                + "again to keep waiting", run: Self.move),
        Verb(
            "reindex", "[--dir DIR]",
            help: "rebuild the lists of users, and of each user's buckets, keys and links, in "
                + "the background. Until then, requests for them wait or fail"
        ) { call in
            try await call.cluster().rebuildIndex()
            OutputLine.write("the groups are rebuilding the index")
        },
    ]

    /// How long the command waits for a move. The move continues after that.
    private static let moveTimeout: Duration = .seconds(3_600)

    private static func object(_ table: GroupTable) -> JSONLine.Object {
        let slots = table.slots.map { run -> JSONLine.Object in
            [
                "first": run.slots.first.rawValue, "last": run.slots.last.rawValue,
                "group": run.group.rawValue,
            ]
        }
        let moves = table.moves.map { move -> JSONLine.Object in
            [
                "first": move.slots.first.rawValue, "last": move.slots.last.rawValue,
                "from": move.from.rawValue, "to": move.to.rawValue, "stage": "\(move.stage)",
            ]
        }
        let groups = table.groups.map { group -> JSONLine.Object in
            let voters: [UInt32] = group.voters.map(\.rawValue)
            return ["group": group.id.rawValue, "voters": voters]
        }
        return ["slots": slots, "moves": moves, "groups": groups]
    }

    private static func move(_ call: Invocation) async throws {
        let slots = 0...Slot.count - 1
        guard let from = try call.settings.number("from", in: slots),
            let to = try call.settings.number("to", in: slots),
            let number = try call.settings.number("group", in: 1...Slot.count), from <= to
        else { throw CommandError.usage("slots move requires --from to be at most --to") }
        let (first, last) = (Slot(rawValue: UInt16(from)), Slot(rawValue: UInt16(to)))
        let group = GroupID(UInt32(number))
        let isDone = try await call.cluster().moveSlots(
            from: first, through: last, to: group, by: call.environment.now + Self.moveTimeout
        ) { OutputLine.write($0) }
        guard isDone else {
            throw CommandError.failed(
                "timed out; slots \(first)-\(last) are still moving, see `holdfast slots show`",
                code: .inProgress)
        }
        OutputLine.write("slots \(first)-\(last) now belong to group \(group)")
    }
}
