import APIDocuments
import FileClient
import IORuntime
import Settings

enum GetCommand {
    static let subcommand = Subcommand(
        name: "get", summary: PutCommand.subcommand.summary,
        help: """
            Usage: holdfast get SRC… [DST]

            Download files and folders to DST, by default the current directory. As with
            cp -r, they go into DST if it is a directory; otherwise DST is the name of the
            copy. SRC/. means a folder's contents. See also holdfast help paths and resume.
            In a bucket, DST is always a directory, and BUCKET/PREFIX/a/b becomes DST/a/b.

            Each file is verified and then renamed into place, replacing an existing one.
            As with sync, a drive's symbolic links stay links and are never followed, and
            its temporary files are ignored; see holdfast help patterns.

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
        // Folders are always downloaded. `-r` is accepted as in `cp -r`, and changes nothing.
        parser: ClientCommand.parser(
            flags: ["quiet", "recursive", "sync", "skip-same", "skip-unchanged", "verify"],
            shortFlags: ClientCommand.recursiveFlags, lists: ClientCommand.filterOptions,
            operands: 1...Int.max, operandName: "SRC"),
        run: { options, environment in
            let client = try await ClientCommand.client(options, environment)
            var sources = options.operands
            let destination = sources.count > 1 ? sources.removeLast() : "."
            let paths = try await ClientCommand.paths(sources, client)
            var wanted = TransferOptions()
            wanted.filter = try ClientCommand.filter(options)
            ClientCommand.readChecks(options, into: &wanted)
            wanted.keepsTimes = options.flag("skip-unchanged")
            wanted.syncs = options.flag("sync")
            guard !destination.isEmpty else { throw CommandError.usage("DST must not be empty") }
            guard destination != "-" else {
                throw CommandError.usage(
                    "cannot download to '-'; use holdfast cat for standard output, or ./- for a "
                        + "file of that name")
            }
            let progress = TransferProgress(searches: paths.count)
            let display = ProgressDisplay(
                "downloaded", progress, isQuiet: options.flag("quiet"), environment)
            var status = ExitStatus.success
            try await ClientCommand.runTransfer(client, environment, display) {
                let kind = try await ClientCommand.kind(ofLocal: destination, environment)
                let target = try CopyTarget(destination, kind, sourceCount: paths.count)
                status = try await ClientCommand.forEach(zip(sources, paths)) { source in
                    let (text, path) = source
                    try await progress.countingSource {
                        guard let drives = client.drives, path.home != .bucket else {
                            return try await client.get(
                                path, into: destination, options: wanted, progress: progress,
                                report: display.report)
                        }
                        let item = try await DriveOperand(path, typedAs: text, drives)
                        // `get docs copy` creates `copy`, so repeating it after an interruption
                        // would create `copy/docs`. The hint on resuming names `docs/.` instead.
                        if target.changesOnRepeat(item.name, isFolder: item.file.isFolder) {
                            display.resume(withContentsOf: text)
                        }
                        try await client.get(
                            item, to: target, options: wanted, progress: progress,
                            report: display.report)
                    }
                }
            }
            return status == ExitStatus.success ? display.exitStatus : status
        })
}
