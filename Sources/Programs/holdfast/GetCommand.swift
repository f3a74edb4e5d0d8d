import FileClient
import IORuntime
import Settings

enum GetCommand {
    static let subcommand = Subcommand(
        name: "get", summary: "download objects into a directory",
        help: """
            Usage: holdfast get BUCKET[/PREFIX] DIR

            Download the object PREFIX and everything in the folder PREFIX/ into DIR, and
            verify the checksums. PREFIX/a/b becomes DIR/a/b; nothing is written outside
            DIR. Each file is renamed into place when complete, replacing an existing one.
            To resume an interrupted download, run it again; see holdfast help resume.

            If DIR is empty, a drive's small files are downloaded as one archive, without
            checksums unless you pass --verify.

              --include PATTERN  download only matching objects; see holdfast help patterns
              --exclude PATTERN  skip matching objects
              --skip-same        skip files whose content is identical
              --skip-unchanged   skip files with the same size and modification time, and
                                 preserve modification times
              --verify           read each file back; fail if there is no checksum
              --sync             flush each file to disk before starting the next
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
            guard !directory.isEmpty else { throw .usage("DIR must not be empty") }
            guard directory != "-" else {
                throw .usage(
                    "cannot download to '-'; use holdfast cat for standard output, or ./- for a "
                        + "directory of that name")
            }
            let progress = TransferProgress()
            let display = ProgressDisplay(
                "downloaded", progress, isQuiet: options.flag("quiet"), environment)
            try await ClientCommand.runTransfer(client, environment, display) {
                () async throws(FileClientError) in
                try await client.get(
                    path, into: directory, options: transfer, progress: progress,
                    report: display.report)
            }
            return display.exitStatus
        })
}
