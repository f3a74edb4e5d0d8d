import Backup
import FileClient
import Formats
import IORuntime
import Node
import Primitives
import Settings

/// `holdfast backup`: creates, lists, verifies, prunes and restores the backups of a cluster.
struct BackupCommand {
    static let subcommand = Subcommand(
        name: "backup", summary: "back up and restore the cluster; export plain files",
        help: """
            Usage: holdfast backup create --to PLACE
                   holdfast backup list --from PLACE
                   holdfast backup verify --from PLACE [NAME]
                   holdfast backup prune --from PLACE --keep N
                   holdfast backup restore --from PLACE --master-keys FILE [NAME]

            Keep complete, incremental and encrypted backups in PLACE: a directory, or
            s3://BUCKET/PREFIX with AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and
            AWS_ENDPOINT_URL. Only the cluster's master.keys opens them: keep a copy.
            For a schedule, see holdfast help node-backup.

              create   back up the running cluster; if it fails, run it again
              list     list the backups, oldest first
              verify   read and decrypt all of a backup, by default the newest
              prune    delete all but the newest N backups of the running cluster
              restore  fill a new, running cluster from a backup, by default the newest;
                       if it is interrupted, run it again

              --dir DIR           the cluster's or the server's directory
              --master-keys FILE  the master keys (default: those in DIR)
              --skip-damaged      restore even if some chunks in the backup are damaged

            """,
        verbs: Self.verbs,
        parser: OptionParser(
            flags: ["skip-damaged"], values: BackupOptions.values + ["to", "keep"],
            operands: 1...2, operandName: Self.verbs.joined(separator: "|")),
        run: { options, environment in
            let command = BackupCommand(options: options, environment: environment)
            switch options.operands[0] {
            case "create": try await command.create()
            case "list": try await command.list()
            case "verify": try await command.verify()
            case "prune": try await command.prune()
            case "restore": try await command.restore()
            case let other: throw CommandError.unknownCommand(other, of: "backup", Self.verbs)
            }
            return ExitStatus.success
        })

    private static let verbs = ["create", "list", "verify", "prune", "restore"]

    let options: ParsedOptions
    let environment: RealEnvironment

    private func create() async throws {
        try self.refuse(["from", "keep", "skip-damaged"])
        try await self.withRun("to") { run in
            let created = try await run.create()
            OutputLine.write(
                "created backup \(created.backup.name): "
                    + "\(TransferText.size(created.backup.sizeBytes)), "
                    + "\(TransferText.size(created.writtenBytes)) written")
        }
    }

    private func list() async throws {
        try self.refuse(["to", "keep", "skip-damaged"])
        let repository = try await BackupOptions.repository(self.options, self.environment)
        for name in try await repository.backupNames() {
            do throws(BackupError) {
                let backup = try await repository.backup(named: name)
                // Names keep ascending after a clock that was ahead is corrected.
                let note =
                    backup.time == backup.position
                    ? "" : "  made at \(ISOTime.textInSeconds(backup.time))"
                OutputLine.write("\(name)  \(TransferText.size(backup.sizeBytes))\(note)")
            } catch {
                guard case .damaged = error else { throw error }
                OutputLine.write("\(name)  damaged")
            }
        }
    }

    private func verify() async throws {
        try self.refuse(["to", "keep", "skip-damaged"], operands: 2)
        let reader = try await self.reader()
        let result = try await BackupVerification(of: reader, report: { ErrorLine.note($0) })
        for problem in result.problems { OutputLine.write(problem) }
        guard result.problemCount == 0 else {
            throw CommandError.failed(
                "backup \(reader.backup.name) has \(result.problemCount) problem(s); move any "
                    + "corrupt packs out of the repository, and create a new backup")
        }
        OutputLine.write(
            "backup \(reader.backup.name) is intact: \(result.rowCount) rows, "
                + "\(result.chunkCount) chunks")
    }

    private func prune() async throws {
        try self.refuse(["to", "skip-damaged"])
        guard let count = self.options.value("keep").flatMap({ Int($0) }), count > 0 else {
            throw CommandError.usage("prune requires --keep with a number of backups, at least 1")
        }
        try await self.withRun("from") { run in
            let summary = try await run.prune(keeping: count)
            for name in summary.deletedBackups { OutputLine.write("deleted backup \(name)") }
            OutputLine.write("freed \(TransferText.size(summary.freedBytes))")
        }
    }

    /// Opens the backup that the second operand names, by default the newest.
    func reader() async throws -> BackupReader {
        let repository = try await BackupOptions.repository(self.options, self.environment)
        return try await repository.reader(of: self.options.operands.dropFirst().first)
    }

    /// Connects to the cluster as its operator, with the storage that `option` names.
    private func withRun(_ option: String, _ body: (BackupRun) async throws -> Void) async throws {
        let storage = try await BackupOptions.storage(option, self.options, self.environment)
        let directory = try self.options.clusterDirectory()
        let keys = try await BackupOptions.masterKeys(self.options, self.environment)
        try await ClusterOperator.run(clusterDirectory: directory, in: self.environment) {
            admin, identity in
            ProgramEnvironment.keepNewFilesPrivate()
            if let storage = storage as? DirectoryStorage {
                try ProgramEnvironment.becomeOwner(of: storage.location)
            }
            var run = BackupRun(
                cluster: admin.cluster, id: identity.configuration.cluster, storage: storage,
                masterKeys: keys, environment: self.environment)
            run.report = { ErrorLine.note($0) }
            try await body(run)
        }
    }

    func refuse(_ others: [String], operands: Int = 1) throws {
        for other in others where self.options.isGiven(other) {
            throw CommandError.usage(
                "option '--\(other)' cannot be used with \(self.options.operands[0])")
        }
        if let extra = self.options.operands.dropFirst(operands).first {
            throw CommandError.usage("unexpected argument '\(extra)'")
        }
    }
}
