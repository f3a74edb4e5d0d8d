import FileClient
import IORuntime
import Settings

enum RemoveCommand {
    static let subcommand = Subcommand(
        name: "rm", summary: "delete objects, folders and buckets",
        help: """
            Usage: holdfast rm BUCKET/KEY… [--recursive] [--versions]

            Delete objects without prompting. A missing object is not an error. BUCKET alone
            deletes an empty bucket. In a drive, deleted items go to the trash. In a bucket,
            they can only be restored if versioning is enabled; see holdfast help versions.

              --recursive        also delete everything in the folder KEY/; with BUCKET
                                 alone, delete the bucket and everything in it
              --versions         with --recursive, also delete all old versions
              --quiet            print only errors
            \(ClientCommand.optionsHelp)

            """,
        parser: ClientCommand.parser(
            flags: ["recursive", "versions", "quiet"], operands: 1...Int.max,
            operandName: "BUCKET/KEY"),
        run: { options, environment async throws(CommandError) in
            let client = try await ClientCommand.client(options, environment)
            let paths = try await ClientCommand.paths(options.operands, client)
            let progress = TransferProgress(searches: paths.count)
            let removesVersions = options.flag("versions")
            if removesVersions, let drive = paths.first(where: { $0.home == .sharedDrive }) {
                throw .usage(
                    "\(drive): --versions only works in buckets; see holdfast trash --help")
            }
            guard options.flag("recursive") else {
                guard !removesVersions else {
                    throw .usage("option '--versions' requires --recursive")
                }
                do throws(FileClientError) {
                    for path in paths { try await client.objects.removeOne(path) }
                } catch {
                    throw CommandError.transfer(error)
                }
                return 0
            }
            let display = ProgressDisplay(
                "removed", noun: "item", progress, isQuiet: options.flag("quiet"), environment)
            try await ClientCommand.runTransfer(client, environment, display) {
                () async throws(FileClientError) in
                for path in paths {
                    if removesVersions {
                        try await client.versions.remove(
                            path, progress: progress, report: display.report)
                    } else {
                        try await client.removeFolder(
                            path, progress: progress, report: display.report)
                    }
                }
            }
            return display.exitStatus
        })
}
