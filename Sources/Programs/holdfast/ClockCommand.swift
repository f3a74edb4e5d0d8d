import APIDocuments
import Catalog
import Node
import Settings

/// `holdfast clock`: tells the cluster that its date is correct.
enum ClockCommand {
    static let subcommand = Subcommand(
        name: "clock", summary: SlotsCommand.subcommand.summary,
        help: """
            \(Self.verbs.usage(of: "clock"))

            Trash, old versions and deleted data age only while the cluster runs, so a wrong
            date deletes nothing. Check the date on the nodes before you use this command.

            \(Self.verbs.summaries)

              --last DURATION  how far back downtime counts, such as 30d
              --dir DIR        the cluster's directory, if it isn't the default

            """,
        verbs: Self.verbs)

    private static let verbs: [Verb] = [
        Verb(
            "advance", "--last DURATION [--dir DIR]",
            help: "count downtime as age, and permanently delete what is due"
        ) { call in
            let seconds = try call.settings.seconds("last", in: 1...3_153_600_000) ?? 0
            try await call.cluster().adjustClocks(.advance(seconds: UInt32(seconds)))
            OutputLine.write("advanced the age clock")
        },
        Verb("accept", "[--dir DIR]", help: "use the nodes' date although it is far behind the log")
        { call in
            try await call.cluster().adjustClocks(.accept)
            OutputLine.write("accepted the date")
        },
    ]
}
