import FileClient
import IORuntime
import Primitives
import Settings

enum CopyCommand {
    static let copy = Subcommand(
        name: "cp", summary: "copy, move and rename objects and folders",
        help: """
            Usage: holdfast cp SRC… DST         (both are BUCKET[/PREFIX])

            Copy the object SRC and everything in the folder SRC/, within a bucket or to
            another one, which is created if necessary. The copy is done on the server, and
            within a bucket it uses no extra space. An object becomes DST, or DST/NAME if
            DST is a bucket or ends in /. Objects in SRC/ keep their paths below DST.

              --include PATTERN  copy only matching objects; see holdfast help patterns
              --exclude PATTERN  skip matching objects
              --quiet            print only errors
            \(ClientCommand.optionsHelp)

            """,
        parser: ClientCommand.parser(
            flags: ["quiet"], lists: ClientCommand.filterOptions, operands: 2...Int.max,
            operandName: "SRC… DST"),
        run: { options, environment async throws(CommandError) in
            try await CopyCommand.run(options, environment, verb: "copied", removing: false)
        })

    static let move = Subcommand(
        name: "mv", summary: "copy, move and rename objects and folders",
        help: """
            Usage: holdfast mv SRC… DST         (both are BUCKET[/PREFIX])

            Move or rename files and folders. Within a drive, this is a rename. In buckets,
            each object is copied as by holdfast cp and then deleted, unless it has changed
            in the meantime, so concurrent writes aren't lost. After an interruption, each
            object is in at least one of the two places; run the command again to resume.

            A file that is moved over another becomes its new version. A file that is moved
            to another drive keeps its versions, but loses its links and shares.

              --include PATTERN  move only matching objects; see holdfast help patterns
              --exclude PATTERN  skip matching objects
              --quiet            print only errors
            \(ClientCommand.optionsHelp)

            """,
        parser: ClientCommand.parser(
            flags: ["quiet"], lists: ClientCommand.filterOptions, operands: 2...Int.max,
            operandName: "SRC… DST"),
        run: { options, environment async throws(CommandError) in
            try await CopyCommand.run(options, environment, verb: "moved", removing: true)
        })

    /// Copies or moves whole files and folders in drives. A move within a drive copies no data, and
    /// keeps versions and shares.
    ///
    /// - Returns: The exit status, or `nil` if the request must be carried out object by object.
    private static func transferInDrives(
        _ options: ParsedOptions, _ sources: [RemotePath], to destination: RemotePath,
        _ client: FileClient, verb: String, removing: Bool
    ) async throws(CommandError) -> Int32? {
        guard let drives = client.drives, destination.home != .bucket,
            sources.allSatisfy({ $0.home != .bucket }),
            // A trailing slash means the folder's contents, not the folder.
            !sources.contains(where: \.isFolder)
        else { return nil }
        let path = destination.description
        let isPlace = path.hasByteSuffix("/") || destination.isBucket
        let folder = String(path.withoutTrailingSlash)
        do throws(FileClientError) {
            var present: DriveFile?
            do throws(FileClientError) { present = try await drives.find(folder) } catch .refused {}
            var files: [DriveFile] = []
            for source in sources { files.append(try await drives.existing(source.description)) }
            // A rename that only changes case finds the file itself.
            if removing, files.count == 1, files.first?.id == present?.id { present = nil }
            // Merging a folder into an existing one is done object by object.
            let hasFolder = files.contains(where: \.isFolder)
            guard !hasFolder || files.count == 1 && present == nil else { return nil }
            let isInside = !hasFolder && (present?.isFolder == true || isPlace)
            for file in files {
                if !removing, !isInside, file.id == present?.id {
                    throw .copyOntoItself(file.remotePath)
                }
                let target = isInside ? "\(folder)/\(file.name)" : folder
                if !removing {
                    try await drives.copy(file, to: target)
                } else {
                    try await drives.move(file, to: target)
                }
            }
            if !options.flag("quiet") {
                let what = hasFolder ? "folder" : "file"
                Terminal.write("\(verb) \(TransferText.counted(files.count, what))\n", to: .errors)
            }
        } catch { throw .transfer(error) }
        return ExitStatus.success
    }

    static func run(
        _ options: ParsedOptions, _ environment: RealEnvironment, verb: String, removing: Bool
    ) async throws(CommandError) -> Int32 {
        let client = try await ClientCommand.client(options, environment)
        let filter = try ClientCommand.filter(options)
        let destination = try await ClientCommand.path(options.operands.last ?? "", client)
        let sources = try await ClientCommand.paths(options.operands.dropLast(), client)
        let plans = sources.map { CopyPlan(from: $0, to: destination) }
        guard plans.count == 1 || destination.isBucket || destination.isFolder else {
            throw .usage("\(destination) must end in / when there is more than one SRC")
        }
        let isFiltered = ClientCommand.filterOptions.contains(where: options.isGiven)
        if !isFiltered,
            let status = try await Self.transferInDrives(
                options, sources, to: destination, client, verb: verb, removing: removing)
        {
            return status
        }
        let progress = TransferProgress(searches: plans.count)
        let display = ProgressDisplay(verb, progress, isQuiet: options.flag("quiet"), environment)
        try await ClientCommand.runTransfer(client, environment, display) {
            () async throws(FileClientError) in
            for plan in plans {
                try await client.copy(
                    plan, removing: removing, filter: filter, progress: progress,
                    report: display.report)
            }
        }
        return display.exitStatus
    }
}
