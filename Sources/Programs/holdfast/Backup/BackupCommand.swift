import FileClient
import IORuntime
import Settings

/// `holdfast backup`: copies users and their drives to a directory, and back into a new cluster.
enum BackupCommand {
    static let subcommand = Subcommand(
        name: "backup", summary: "save users and their drives, and restore them",
        help: """
            holdfast backup save --dir DIR --to TARGET
            holdfast backup restore --dir DIR --from TARGET [--merge]

            Copies all users, teams and the files in their drives to TARGET, or from
            there into a new cluster. DIR is the directory that holdfast init made. Checks
            every byte. If it was interrupted or something failed, repeat the command.

            save     copies what changed, and then removes what the cluster no longer has
            restore  prints a link for each user, who chooses a new password with it

            Not saved: passwords, sessions, keys, older versions, trash, shares, links, and
            buckets that are no drives (for these use rclone).

              --merge       restore files also to users who have some already. They keep
                            their password and their other files
              --edges LIST  reach the cluster here and not at the nodes of DIR
              --ca FILE     certificate authorities for https edges, in PEM (those of DIR)
              --jobs N      how many files to copy at once (4)
              --quiet       print only errors, and the links of restore
            """ + "\n",
        verbs: Self.verbs,
        parser: OptionParser(
            flags: ["merge", "quiet"], values: ["dir", "to", "from", "edges", "ca", "jobs"],
            operands: 1...1, operandName: Self.verbs.joined(separator: "|")),
        run: { options, environment async throws(CommandError) in
            switch options.operands[0] {
            case "save":
                let target = try Self.directory("to", notWith: ["from", "merge"], options)
                return try await BackupWork.run(options, environment) {
                    (work) async throws(CommandError) in
                    try await BackupSave(work, to: target).run()
                }
            case "restore":
                let source = try Self.directory("from", notWith: ["to"], options)
                let merges = options.flag("merge")
                return try await BackupWork.run(options, environment) {
                    (work) async throws(CommandError) in
                    try await BackupRestore(work, from: source, merges: merges).run()
                }
            case let other:
                throw .usage("backup \(other): there are \(Self.verbs.joined(separator: " and "))")
            }
        })

    private static let verbs = ["save", "restore"]

    private static func directory(
        _ option: String, notWith others: [String], _ options: ParsedOptions
    ) throws(CommandError) -> String {
        for other in others where options.isGiven(other) {
            throw .usage("--\(other) is not for backup \(options.operands[0])")
        }
        guard let directory = options.value(option), !directory.isEmpty else {
            throw .usage("backup \(options.operands[0]) needs --\(option)")
        }
        return directory
    }
}
