import APIDocuments
import FileClient
import IORuntime
import Settings

enum RemoveCommand {
    static let subcommand = Subcommand(
        name: "rm", summary: "create folders; delete files and folders",
        help: """
            Usage: holdfast rm [-rf] PATH…

            Move files to the trash, without prompting; see holdfast trash --help.

            In a bucket, objects can only be restored if versioning is enabled, and a
            missing object is not an error. BUCKET alone deletes an empty bucket.

              -r, --recursive    delete folders and their contents; with BUCKET alone,
                                 delete the bucket and everything in it
              -f, --force        ignore files that don't exist
              --versions         with -r in a bucket, also delete all old versions
              --quiet            print only errors
            \(ClientCommand.optionsHelp)

            """,
        parser: ClientCommand.parser(
            flags: ["recursive", "force", "versions", "quiet"],
            shortFlags: ["r": "recursive", "R": "recursive", "f": "force"], operands: 1...Int.max,
            operandName: "PATH"),
        run: { options, environment in
            let client = try await ClientCommand.client(options, environment)
            let all = try await ClientCommand.paths(options.operands, client)
            let removesVersions = options.flag("versions")
            if removesVersions, let drive = all.first(where: { $0.home != .bucket }) {
                throw CommandError.usage(
                    "\(drive): --versions only works in buckets; see holdfast trash --help")
            }
            let (status, failed) = try await Self.trash(all, options, client)
            let paths = all.filter { $0.home == .bucket }
            guard !paths.isEmpty else { return status }
            let progress = TransferProgress(searches: paths.count, failedSources: failed)
            guard options.flag("recursive") else {
                guard !removesVersions else {
                    throw CommandError.usage("option '--versions' requires --recursive")
                }
                for path in paths { try await client.objects.removeOne(path) }
                return status
            }
            let display = ProgressDisplay(
                "removed", noun: "item", progress, isQuiet: options.flag("quiet"), environment)
            // An empty bucket has no files, but is deleted all the same.
            let expectsFiles = !paths.contains { $0.isBucket }
            try await ClientCommand.runTransfer(
                client, environment, display, expectsFiles: expectsFiles
            ) {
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
            return status == ExitStatus.success ? display.exitStatus : status
        })

    /// Moves those of the operands that are in drives to the trash.
    private static func trash(
        _ paths: [RemotePath], _ options: ParsedOptions, _ client: FileClient
    ) async throws -> (status: Int32, failed: Int) {
        guard let drives = client.drives else { return (ExitStatus.success, 0) }
        let operands = zip(options.operands, paths).filter { $0.1.home != .bucket }
        // These are the operands whose last component is `.` or `..`, or that have none. They are
        // checked first, so that nothing is deleted if one is refused.
        for (text, _) in operands where CopyTarget.name(of: text) == nil {
            throw CommandError.usage("refusing to remove '\(text)'")
        }
        var lookup = try await DriveLookup(operands.map { $0.1 }, drives)
        var (files, failed) = ([FileDocument](), operands.count)
        let status = try await ClientCommand.forEach(operands) { operand in
            do {
                let item = try await lookup.operand(operand.1, typedAs: operand.0)
                guard !item.file.isFolder || options.flag("recursive") else {
                    throw FileClientError.isFolder(item.path)
                }
                files.append(item.file)
            } catch FileClientError.noSuchFile where options.flag("force") {}
            failed -= 1
        }
        let rest = try await drives.delete(all: files)
        failed += rest.count
        let others = try await ClientCommand.forEach(rest) { file in
            try await drives.delete(file)
            failed -= 1
        }
        return (status == ExitStatus.success ? others : status, failed)
    }
}
