import APIDocuments
import FileClient
import IORuntime
import Settings

enum CopyCommand {
    static let copy = Subcommand(
        name: "cp", summary: "copy, move and rename files and folders",
        help: """
            Usage: holdfast cp SRC… DST

            Copy files and folders on the server. As with cp -r, they go into DST if it is a
            folder; otherwise DST is the name of the copy. SRC/. means a folder's contents.
            Missing folders are created. See also holdfast help paths.

            In buckets, copy the object SRC and everything in the folder SRC/. An object
            becomes DST, or DST/NAME if DST is a bucket or ends in /. Objects in SRC/ keep
            their paths below DST. An access key creates the bucket if necessary. A copy
            within a bucket uses no extra space.

              --include PATTERN  copy only matching objects; see holdfast help patterns
              --exclude PATTERN  skip matching objects
              --quiet            print only errors
            \(ClientCommand.optionsHelp)

            """,
        parser: ClientCommand.parser(
            flags: ["quiet", "recursive"], shortFlags: ClientCommand.recursiveFlags,
            lists: ClientCommand.filterOptions, operands: 2...Int.max, operandName: "SRC… DST"),
        run: { options, environment in
            try await CopyCommand.run(options, environment, verb: "copied", removing: false)
        })

    static let move = Subcommand(
        name: "mv", summary: "copy, move and rename files and folders",
        help: """
            Usage: holdfast mv SRC… DST

            Move files and folders into the folder DST, or rename SRC to DST. In buckets,
            each object is copied as by holdfast cp and then deleted, unless it has changed
            in the meantime, so concurrent writes aren't lost. After an interruption, each
            object is in at least one of the two places; run the command again to resume.

            A file that is moved over another becomes its new version. Any other file that
            is moved to another drive keeps its versions. Its links and shares are revoked,
            even if the move then fails in its last step. Such a move continues on the
            server if you interrupt it; see holdfast jobs.

              --include PATTERN  move only matching objects; see holdfast help patterns
              --exclude PATTERN  skip matching objects
              --quiet            print only errors
            \(ClientCommand.optionsHelp)

            """,
        parser: ClientCommand.parser(
            flags: ["quiet"], lists: ClientCommand.filterOptions, operands: 2...Int.max,
            operandName: "SRC… DST"),
        run: { options, environment in
            try await CopyCommand.run(options, environment, verb: "moved", removing: true)
        })

    static func run(
        _ options: ParsedOptions, _ environment: RealEnvironment, verb: String, removing: Bool
    ) async throws -> Int32 {
        let client = try await ClientCommand.client(options, environment)
        let filter = try ClientCommand.filter(options)
        let paths = try await ClientCommand.paths(options.operands, client)
        let (sources, destination) = (paths.dropLast(), paths[paths.count - 1])
        var plans: [CopyPlan] = []
        var status = ExitStatus.success
        var failed = 0
        if let drives = client.drives, paths.allSatisfy({ $0.home != .bucket }) {
            var copy = try await DriveCopy(
                drives, to: destination, sourceCount: sources.count, removing: removing,
                isFiltered: !filter.choosesAll)
            var (lookup, accepted) = (try await DriveLookup(Array(sources), drives), 0)
            status = try await ClientCommand.forEach(zip(options.operands, sources)) { source in
                if copy.hasTransferred { lookup.forget() }
                let item = try await lookup.operand(source.1, typedAs: source.0)
                if let plan = try await copy.run(item) { plans.append(plan) }
                accepted += 1
            }
            let earlier = try await ClientCommand.forEach(copy.failures) { throw $0 }
            let selected = try await ClientCommand.forEach([()]) { try await copy.finish() }
            let others = try await ClientCommand.forEach(copy.rest) { try await copy.transfer($0) }
            status = [status, earlier, selected].first { $0 != ExitStatus.success } ?? others
            failed = sources.count - accepted
            guard !plans.isEmpty else { return status }
        } else {
            guard sources.count == 1 || destination.isBucket || destination.isFolder else {
                throw CommandError.usage(
                    "\(destination) must end in / when there is more than one SRC")
            }
            plans = sources.map { CopyPlan(from: $0, to: destination) }
        }
        let progress = TransferProgress(searches: plans.count, failedSources: failed)
        let display = ProgressDisplay(verb, progress, isQuiet: options.flag("quiet"), environment)
        try await ClientCommand.runTransfer(client, environment, display) {
            let copied = try await ClientCommand.forEach(plans) { plan in
                try await progress.countingSource {
                    try await client.copy(
                        plan, removing: removing, filter: filter, progress: progress,
                        report: display.report)
                }
            }
            if status == ExitStatus.success { status = copied }
        }
        return status == ExitStatus.success ? display.exitStatus : status
    }
}
