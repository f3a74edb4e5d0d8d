import FileClient
import IORuntime
import Settings

enum PutCommand {
    static let subcommand = Subcommand(
        name: "put", summary: "upload files and folders",
        help: """
            Usage: holdfast put SRC… BUCKET[/PREFIX]
                   holdfast put - BUCKET/KEY            upload standard input

            Upload files and the contents of folders, creating the bucket if necessary. A
            folder's files go to PREFIX/…, without the folder's own name. A file goes to
            PREFIX/NAME, or to PREFIX itself if it is the only SRC and PREFIX doesn't end
            in /. Symbolic links, special files and empty folders are skipped. To resume an
            interrupted upload, run it again; see holdfast help resume.

              --include PATTERN  upload only matching files; see holdfast help patterns
              --exclude PATTERN  skip matching files
              --skip-same        skip files whose content is identical
              --skip-unchanged   skip files with the same size and modification time
              --verify           read each object back and compare it with the file
              --quiet            print only errors
            \(ClientCommand.optionsHelp)

            """,
        parser: ClientCommand.parser(
            flags: ["quiet", "skip-same", "skip-unchanged", "verify"],
            lists: ClientCommand.filterOptions,
            operands: 2...Int.max, operandName: "SRC… BUCKET[/PREFIX]"),
        run: { options, environment async throws(CommandError) in
            let client = try await ClientCommand.client(options, environment)
            let destination = try await ClientCommand.path(options.operands.last ?? "", client)
            let sources = Array(options.operands.dropLast())
            if sources == ["-"] {
                return try await Self.putInput(destination, options, client, environment)
            }
            var wanted = TransferOptions()
            wanted.filter = try ClientCommand.filter(options)
            ClientCommand.readChecks(options, into: &wanted)
            wanted.keepsTimes = true
            let transfer = wanted
            let progress = TransferProgress()
            let display = ProgressDisplay(
                "uploaded", progress, isQuiet: options.flag("quiet"), environment)
            try await ClientCommand.runTransfer(client, environment, display) {
                () async throws(FileClientError) in
                try await client.put(
                    sources, to: destination, options: transfer, progress: progress,
                    report: display.report)
            }
            return display.exitStatus
        })

    private static func putInput(
        _ object: RemotePath, _ options: ParsedOptions, _ client: FileClient,
        _ environment: RealEnvironment
    ) async throws(CommandError) -> Int32 {
        guard !object.isBucket, !object.isFolder else {
            throw .usage("\(object): uploading standard input requires a full BUCKET/KEY")
        }
        for name in ["skip-same", "skip-unchanged", "verify"] + ClientCommand.filterOptions
        where options.isGiven(name) {
            throw .usage("option '--\(name)' cannot be used with standard input")
        }
        let progress = TransferProgress()
        let display = ProgressDisplay(
            "uploaded", progress, isQuiet: options.flag("quiet"), environment)
        try await ClientCommand.runTransfer(client, environment, display) {
            () async throws(FileClientError) in
            try await client.objects.ensureBucket(of: object)
            try await client.put(
                readingFrom: { (count) async throws(FileClientError) in
                    let bytes = await environment.blocking(.disk) { Terminal.readInput(count) }
                    guard let bytes else { throw .unreadableInput }
                    return bytes
                }, as: object, progress: progress)
        }
        return display.exitStatus
    }
}
