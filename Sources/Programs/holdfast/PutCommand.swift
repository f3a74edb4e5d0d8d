import FileClient
import IORuntime
import Settings

enum PutCommand {
    static let subcommand = Subcommand(
        name: "put", summary: "upload files and folders",
        help: """
            holdfast put SRC… BUCKET[/PREFIX]
            holdfast put - BUCKET/KEY                  uploads standard input

            Uploads files and the content of folders, and creates the bucket if necessary.
            The files in a folder go to PREFIX/…, without the folder's own name. A file goes
            to PREFIX/NAME, or to PREFIX itself if it is the only SRC and PREFIX does not
            end in /. Symbolic links, special files and empty folders are skipped.
            To resume an interrupted upload, repeat the command: holdfast help resume

              --include PATTERN  only files that match; see holdfast help patterns
              --exclude PATTERN  skip files that match
              --skip-same        skip objects that already have the file's content
              --skip-unchanged   the same, but trust equal size and modification time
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
                "stored", progress, isQuiet: options.flag("quiet"), environment)
            try await ClientCommand.running(client, environment, display) {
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
            throw .usage("\(object): standard input has no name; give the whole BUCKET/KEY")
        }
        for name in ["skip-same", "skip-unchanged", "verify"] + ClientCommand.filterOptions
        where options.isGiven(name) {
            throw .usage("--\(name) is for files, not for standard input")
        }
        let progress = TransferProgress()
        let display = ProgressDisplay(
            "stored", progress, isQuiet: options.flag("quiet"), environment)
        try await ClientCommand.running(client, environment, display) {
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
