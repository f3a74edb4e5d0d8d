import FileClient
import IORuntime
import Settings

enum GetCommand {
    static let subcommand = Subcommand(
        name: "get", summary: "download objects into a directory",
        help: """
            holdfast get BUCKET[/PREFIX] DIR

            Downloads the object PREFIX and everything in the folder PREFIX/ into DIR, and
            verifies each checksum. PREFIX/a/b becomes DIR/a/b; nothing is written outside
            DIR. A file appears under its name when it is complete, and replaces an older
            one. To resume an interrupted download, repeat the command: holdfast help resume
            If DIR is empty, many small files of a drive come as one archive, without
            checksums unless you add --verify.

              --include PATTERN  only objects that match; see holdfast help patterns
              --exclude PATTERN  skip objects that match
              --skip-same        skip files that already have the object's content
              --skip-unchanged   the same, but keep modification times and trust them
              --verify           read each file back; fail if there is no checksum
              --sync             make each file durable before the next one begins
              --quiet            print only errors
            \(ClientCommand.optionsHelp)
            """,
        parser: ClientCommand.parser(
            flags: ["quiet", "sync", "skip-same", "skip-unchanged", "verify"],
            lists: ClientCommand.filterOptions,
            operands: 2...2, operandName: "BUCKET[/PREFIX] DIR"),
        run: { options, environment async throws(CommandError) in
            let client = try await ClientCommand.client(options, environment)
            let path = try await ClientCommand.path(options.operands[0], client)
            let directory = options.operands[1]
            var wanted = TransferOptions()
            wanted.filter = try ClientCommand.filter(options)
            ClientCommand.readChecks(options, into: &wanted)
            wanted.keepsTimes = options.flag("skip-unchanged")
            wanted.syncs = options.flag("sync")
            let transfer = wanted
            guard !directory.isEmpty else { throw .usage("DIR is empty") }
            guard directory != "-" else {
                throw .usage("- is no DIR: holdfast cat writes to standard output (or give ./-)")
            }
            let progress = TransferProgress()
            let display = ProgressDisplay(
                "fetched", progress, isQuiet: options.flag("quiet"), environment)
            try await ClientCommand.running(client, environment, display) {
                () async throws(FileClientError) in
                try await client.get(
                    path, into: directory, options: transfer, progress: progress,
                    report: display.report)
            }
            return display.exitStatus
        })
}
