import APIDocuments
import Catalog
import DriveAccess
import Node
import Settings

/// `holdfast upgrade`: raises the cluster's version after a rolling upgrade.
enum UpgradeCommand {
    static let subcommand = Subcommand(
        name: "upgrade", summary: NodeCommand.subcommand.summary,
        help: """
            \(Self.verbs.usage(of: "upgrade"))

            Finish a rolling upgrade. First install the new release on one node at a time.
            Until you confirm, the cluster keeps its version: it writes nothing that the
            previous release can't read, and you can go back to that.

            \(Self.verbs.summaries)

              --dir DIR  the cluster's directory, if it isn't the default

            holdfast status shows the cluster's version, and whether it can be raised.

            """,
        verbs: Self.verbs)

    private static let verbs: [Verb] = [
        Verb(
            "confirm", "[--dir DIR]",
            help: "raise the cluster's version to this release's, which enables its new "
                + "features. This can't be undone. It fails if any node, up or down, last ran "
                + "an older release"
        ) { call in
            let admin = try await call.cluster()
            let version = try await admin.confirmUpgrade()
            try await admin.withAccounts { try await $0.encryptEventTargets() }
            Results.write("cluster version: \(version)", json: ["clusterVersion": version.rawValue])
        }
    ]
}
