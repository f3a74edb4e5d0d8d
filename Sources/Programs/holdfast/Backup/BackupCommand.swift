import FileClient
import IORuntime
import Settings

/// `holdfast backup`: backs up users and their drives to a directory, and restores them.
enum BackupCommand {
    static let subcommand = Subcommand(
        name: "backup", summary: "back up and restore users and their drives",
        help: """
            Usage: holdfast backup save --dir DIR --to TARGET
                   holdfast backup restore --dir DIR --from TARGET [--merge]

            Back up all users, teams and the files in their drives to the directory TARGET,
            or restore them into a new cluster. DIR is the cluster directory created by
            holdfast init. All data is verified. To resume after a failure, run it again.

              save     copy what has changed, then delete what the cluster no longer has
              restore  also prints an invitation link for each user to set a new password

            Not included: passwords, sessions, keys, old versions, trash, shares, links, and
            buckets that aren't drives (use rclone for those).

              --merge       also restore into drives that already have files; their owners
                            keep their passwords and their other files
              --edges LIST  connect to these edges instead of the nodes in DIR
              --ca FILE     CA certificates for HTTPS, in PEM (default: the CA in DIR)
              --jobs N      number of parallel transfers (default: chosen for the line)
              --quiet       print only errors and invitation links

            """,
        verbs: Self.verbs,
        parser: OptionParser(
            flags: ["merge", "quiet"], values: ["dir", "to", "from", "edges", "ca", "jobs"],
            operands: 1...1, operandName: Self.verbs.joined(separator: "|")),
        run: { options, environment async throws(CommandError) in
            switch options.operands[0] {
            case "save":
                let target = try Self.directory("to", notWith: ["from", "merge"], options)
                return try await BackupSession.run(options, environment) {
                    (work) async throws(CommandError) in
                    try await BackupSave(work, to: target).run()
                }
            case "restore":
                let source = try Self.directory("from", notWith: ["to"], options)
                let merges = options.flag("merge")
                return try await BackupSession.run(options, environment) {
                    (work) async throws(CommandError) in
                    try await BackupRestore(work, from: source, merges: merges).run()
                }
            case let other:
                throw .unknownCommand(other, of: "backup", Self.verbs)
            }
        })

    private static let verbs = ["save", "restore"]

    private static func directory(
        _ option: String, notWith others: [String], _ options: ParsedOptions
    ) throws(CommandError) -> String {
        for other in others where options.isGiven(other) {
            throw .usage("option '--\(other)' cannot be used with \(options.operands[0])")
        }
        guard let directory = options.value(option), !directory.isEmpty else {
            throw .usage("missing option '--\(option)'")
        }
        return directory
    }
}
