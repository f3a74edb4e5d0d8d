import Catalog
import Node
import Settings

/// `holdfast upgrade`: raises the cluster's version after a rolling upgrade.
enum UpgradeCommand {
    static let subcommand = Subcommand(
        name: "upgrade", summary: NodeCommand.subcommand.summary,
        help: """
            Usage: holdfast upgrade confirm [--dir DIR]

            Finish a rolling upgrade. First install the new release on one node at a time.
            Until you confirm, the cluster keeps its version: it writes nothing that the
            previous release can't read, and you can go back to that.

              confirm    raise the cluster's version to this release's, which enables its
                         new features. This can't be undone. It fails if any node, up or
                         down, last ran an older release

              --dir DIR  the cluster's directory, if it isn't the default

            holdfast status shows the cluster's version, and whether it can be raised.

            """,
        verbs: ["confirm"],
        parser: OptionParser(values: ["dir"], operands: 1...1, operandName: "confirm"),
        run: { options, environment in
            guard options.operands[0] == "confirm" else {
                throw CommandError.unknownCommand(options.operands[0], of: "upgrade", ["confirm"])
            }
            let directory = try options.clusterDirectory()
            try await ClusterOperator.run(clusterDirectory: directory, in: environment) {
                cluster, _ in
                let version = try await cluster.confirmUpgrade()
                OutputLine.write("cluster version: \(version)")
            }
            return ExitStatus.success
        })
}
