import Node
import Settings

/// `holdfast cluster`: tells sync clients that the nodes were restored from a snapshot.
enum ClusterCommand {
    static let subcommand = Subcommand(
        name: "cluster", summary: BackupCommand.subcommand.summary,
        help: """
            Usage: holdfast cluster mark-restored [--dir DIR]

            Run this after restoring the nodes from a snapshot, before Nextcloud clients
            can connect again. Otherwise they delete the files that the snapshot lacks.

              mark-restored  make the sync clients of all drives compare their files
                             again, and upload what is missing

              --dir DIR      the cluster's directory, if it isn't the default

            """,
        verbs: ["mark-restored"],
        parser: OptionParser(values: ["dir"], operands: 1...1, operandName: "mark-restored"),
        run: { options, environment in
            guard options.operands[0] == "mark-restored" else {
                throw CommandError.unknownCommand(
                    options.operands[0], of: "cluster", ["mark-restored"])
            }
            let directory = try options.clusterDirectory()
            try await ClusterOperator.run(clusterDirectory: directory, in: environment) {
                cluster, _ in
                try await cluster.markDrivesRestored()
                OutputLine.write("marked all drives as restored")
            }
            return ExitStatus.success
        })
}
