import FileClient
import IORuntime
import Settings

enum CatCommand {
    static let subcommand = Subcommand(
        name: "cat", summary: "write objects to standard output",
        help: """
            holdfast cat BUCKET/KEY…

            Writes objects to standard output, one after the other. If an edge fails in the
            middle, the next one continues where it stopped. The command verifies each
            object's checksum at its end. If it fails, do not use what was written.

              --version ID       read that version; see holdfast versions --help

              holdfast cat logs/today.gz | zcat | grep error

            \(ClientCommand.optionsHelp)
            """,
        parser: ClientCommand.parser(
            values: ["version"], operands: 1...Int.max, operandName: "BUCKET/KEY"),
        run: { options, environment async throws(CommandError) in
            let client = try await ClientCommand.client(options, environment)
            let paths = try await ClientCommand.paths(options.operands, client)
            // The id of a shared file is a whole path.
            if let bucket = paths.first(where: { $0.isBucket && $0.home != .sharedDrive }) {
                throw .usage("\(bucket) is a bucket; BUCKET/KEY is wanted")
            }
            let version = options.value("version")
            guard version == nil || paths.count == 1 else {
                throw .usage("--version is one object's")
            }
            if let version,
                let file = try await ClientCommand.driveFile(options.operands[0], client)
            {
                throw CommandError.failed(
                    "\(file.path): cat reads older versions of buckets only. To read one of a drive, "
                        + "make it current: holdfast versions restore \(file.path) --version "
                        + "\(version). The present one is kept")
            }
            do throws(FileClientError) {
                for path in paths {
                    let isTaken = try await client.objects.stream(path, version: version) { bytes in
                        // A pipe may be slow, and the loop must not wait for it.
                        await environment.blocking(.disk) { Terminal.write(bytes, to: .output) }
                    }
                    guard isTaken else { return ExitStatus.failed }
                }
                return ExitStatus.done
            } catch {
                throw CommandError.transfer(error)
            }
        })
}
