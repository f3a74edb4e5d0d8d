import Catalog
import Node
import Settings

/// `holdfast clock`: tells the cluster that its date is correct.
enum ClockCommand {
    static let subcommand = Subcommand(
        name: "clock", summary: SlotsCommand.subcommand.summary,
        help: """
            Usage: holdfast clock advance --last DURATION [--dir DIR]
                   holdfast clock accept [--dir DIR]

            Trash, old versions and deleted data age only while the cluster runs, so a wrong
            date deletes nothing. Check the date on the nodes before you use this command.

              advance          count downtime as age, and permanently delete what is due
              accept           use the nodes' date although it is far behind the log

              --last DURATION  how far back downtime counts, such as 30d
              --dir DIR        the cluster's directory, if it isn't the default

            """,
        verbs: ["advance", "accept"],
        parser: OptionParser(
            values: ["dir", "last"], operands: 1...1, operandName: "advance or accept"),
        run: { options, environment in
            let seconds = try SettingSources(options: options).seconds(
                "last", in: 1...3_153_600_000)
            let command: AdjustClock
            switch (options.operands[0], seconds) {
            case ("advance", let seconds?): command = .advance(seconds: UInt32(seconds))
            case ("accept", nil): command = .accept
            case ("advance", nil): throw CommandError.usage("missing option '--last'")
            case ("accept", _): throw CommandError.usage("'--last' is only for 'clock advance'")
            case (let verb, _):
                throw CommandError.unknownCommand(verb, of: "clock", ["advance", "accept"])
            }
            let directory = try options.clusterDirectory()
            try await ClusterOperator.run(clusterDirectory: directory, in: environment) {
                cluster, _ in try await cluster.adjustClocks(command)
            }
            OutputLine.write(command == .accept ? "accepted the date" : "advanced the age clock")
            return ExitStatus.success
        })
}
