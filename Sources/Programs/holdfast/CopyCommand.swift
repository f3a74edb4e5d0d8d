import FileClient
import IORuntime
import Primitives
import Settings

enum CopyCommand {
    static let copy = Subcommand(
        name: "cp", summary: "copy, move and rename objects and folders",
        help: """
            holdfast cp SRC… DST         SRC: BUCKET[/PREFIX]   DST: BUCKET[/PREFIX]

            Copies the object SRC and everything in the folder SRC/, within a bucket or to
            another, which is created if necessary. The cluster copies the data by itself;
            within a bucket a copy uses no space. An object becomes DST, or DST/NAME if DST
            is a bucket or ends in /. Objects in SRC/ keep their paths below DST.

              --include PATTERN  only objects that match; see holdfast help patterns
              --exclude PATTERN  skip objects that match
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
            holdfast mv SRC… DST         SRC: BUCKET[/PREFIX]   DST: BUCKET[/PREFIX]

            Renames in a drive. In and between buckets it copies like holdfast cp, then
            deletes each source, but only if it is still the version that was copied, so
            concurrent writes are not lost. After an interruption, each object is in one of
            the two places or in both. Repeat the command to continue.

            A file that is moved over another becomes its new version. In a move to another
            drive, old versions travel along; links are revoked and shares stay behind.

              --include PATTERN  only objects that match; see holdfast help patterns
              --exclude PATTERN  skip objects that match
              --quiet            print only errors
            \(ClientCommand.optionsHelp)
            """,
        parser: ClientCommand.parser(
            flags: ["quiet"], lists: ClientCommand.filterOptions, operands: 2...Int.max,
            operandName: "SRC… DST"),
        run: { options, environment async throws(CommandError) in
            try await CopyCommand.run(options, environment, verb: "moved", removing: true)
        })

    /// Copies or moves files and folders of drives as a whole. A move in a drive moves no bytes, and keeps versions
    /// and shares. Nil for anything else, which must be copied object by object.
    private static func transferInDrives(
        _ options: ParsedOptions, _ sources: [RemotePath], to destination: RemotePath,
        _ client: FileClient, verb: String, removing: Bool
    ) async throws(CommandError) -> Int32? {
        guard let drives = client.drives, destination.home != .bucket,
            sources.allSatisfy({ $0.home != .bucket }),
            // The contents of a folder, not the folder.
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
            // Only the letters of the name change.
            if removing, files.count == 1, files.first?.id == present?.id { present = nil }
            // What a folder has goes to those that are there already.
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
        return ExitStatus.done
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
        try await ClientCommand.running(client, environment, display) {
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
