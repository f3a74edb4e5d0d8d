import Backup
import Catalog
import FileClient
import Formats
import IORuntime
import Node
import Primitives
import Settings

/// `holdfast backup`: creates, lists, verifies, prunes and restores the backups of a cluster.
enum BackupCommand {
    static let subcommand = Subcommand(
        name: "backup", summary: "back up and restore; export plain files",
        help: """
            \(Self.verbs.usage(of: "backup"))

            Keep complete, incremental and encrypted backups in PLACE: a directory, or
            s3://BUCKET/PREFIX with AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and
            AWS_ENDPOINT_URL. Only the cluster's master.keys opens them: keep a copy.
            PLACE defaults to HOLDFAST_BACKUP_TO. For a schedule: holdfast help node-backup.

            \(Self.verbs.summaries)

              --dir DIR           the cluster's or the server's directory
              --as-of TIME        read a versioned bucket as it was at TIME
              --master-keys FILE  the master keys (default: those in DIR)

            """,
        verbs: Self.verbs, shared: ["dir"])

    /// How long a busy leader may take to commit a hold, or to pin a view.
    private static let leaderTimeout = Duration.seconds(5)

    private static let verbs: [Verb] = [
        Verb(
            "create", "[--to PLACE] [--repair] [--adopt]", also: "[--master-keys FILE]",
            help: "back up the running cluster; --repair checks all of PLACE first, "
                + "and --adopt accepts a clone, a weaker lock or an emptied PLACE", run: Self.create
        ),
        Verb(
            "list", "[--from PLACE]", also: "[--master-keys FILE] [--as-of TIME]",
            help: "list the backups, oldest first", run: Self.list),
        Verb(
            "verify", "[--from PLACE] [NAME]", also: "[--master-keys FILE] [--as-of TIME]",
            help: "read and decrypt all of a backup, by default the newest", run: Self.verify),
        Verb(
            "prune", "[--from PLACE] --keep N",
            also: "[--master-keys FILE] [--hourly N] [--daily N] [--weekly N] [--monthly N]",
            help: "keep N, and --hourly, --daily, --weekly or --monthly N more", run: Self.prune),
        Verb(
            "restore", "[--from PLACE] --master-keys FILE [NAME]", also: "[--as-of TIME]",
            help: "fill a new, running cluster; if interrupted, run it again", run: Self.restore),
        Verb(
            "restore-files", "[--from PLACE] DRIVE/PATH DRIVE/NEW [NAME]",
            also: "[--master-keys FILE] [--as-of TIME]",
            help: "copy a drive, folder or file into a new folder", run: Self.restoreFiles),
    ]

    private static func create(_ call: Invocation) async throws {
        var run = try await Self.run(at: "to", call)
        run.adoptsForeign = call.options.flag("adopt")
        if call.options.flag("repair") { run.verifiedShare = 1 }
        let created = try await run.create()
        for line in created.damage { ErrorLine.note("warning: \(line)") }
        if let name = created.foreign {
            ErrorLine.note("warning: \(BackupError.foreignBackup(name: name))")
        }
        Results.write(
            "created backup \(created.backup.name): \(Self.details(of: created.backup)), "
                + "\(TransferText.size(created.writtenBytes)) written",
            json: Self.object(created.backup, writtenBytes: created.writtenBytes))
        guard created.backup.missingCount > 0 else { return }
        try await run.reading(created.backup) { reader in
            try await reader.lackingFiles { Self.show($0) }
        }
        throw CommandError.failed(
            "the backup lacks these files, which no store could supply; see 'holdfast status'")
    }

    /// Users choose the keys of objects, which may have control characters.
    private static func show(_ file: DamagedFile) {
        Results.write(TransferText.printable("\(file)"), json: DamageCommand.object(file))
    }

    private static func object(_ backup: BackupRecord, writtenBytes: UInt64? = nil)
        -> JSONLine.Object
    {
        let lock: String? = backup.lockedUntil.map { ISOTime.text($0) }
        return [
            "backup": backup.name, "time": ISOTime.text(backup.time), "sizeBytes": backup.sizeBytes,
            "missingChunks": backup.missingCount, "lockedUntil": lock, "writtenBytes": writtenBytes,
        ]
    }

    private static func details(of backup: BackupRecord) -> String {
        let lock =
            backup.lockedUntil.map { ", locked until \(ListTime.exact(ISOTime.textInSeconds($0)))" }
            ?? ""
        let chunks = TransferText.counted(backup.missingCount, "chunk")
        let missing = backup.missingCount == 0 ? "" : ", without \(chunks)"
        return TransferText.size(backup.sizeBytes) + missing + lock
    }

    private static func list(_ call: Invocation) async throws {
        let repository = try await BackupOptions.repository(call.options, call.environment)
        Results.beginList()
        for name in try await repository.backupNames() {
            do {
                let backup = try await repository.backup(named: name)
                Results.write("\(name)  \(Self.details(of: backup))", json: Self.object(backup))
            } catch BackupError.damaged {
                Results.write("\(name)  damaged", json: ["backup": name, "damaged": true])
            }
        }
    }

    private static func verify(_ call: Invocation) async throws {
        let reader = try await Self.reader(call)
        let status = call.options.isGiven("as-of") ? nil : await Self.status(call)
        let result = try await BackupVerification(
            of: reader, against: status, report: { ErrorLine.note($0) })
        Results.write(json: [
            "backup": reader.backup.name, "rows": result.rowCount, "chunks": result.chunkCount,
            "problems": result.problemCount, "details": result.problems,
        ])
        for problem in result.problems { OutputLine.write(problem) }
        if !result.damagedChunks.isEmpty {
            try await reader.files(using: result.damagedChunks) { Self.show($0) }
        }
        guard result.problemCount == 0 else {
            throw CommandError.failed(
                "backup \(reader.backup.name) has "
                    + "\(TransferText.counted(result.problemCount, "problem")); "
                    + "'holdfast backup create --repair' repairs what the cluster still has")
        }
        OutputLine.write(
            "backup \(reader.backup.name) is intact: \(result.rowCount) rows, "
                + TransferText.counted(result.chunkCount, "chunk"))
    }

    /// Returns the cluster's record of its backups, or says that it can't.
    private static func status(_ call: Invocation) async -> BackupStatus? {
        do {
            let admin = try await call.cluster()
            return try await BackupStatus.read(
                from: admin.cluster, by: call.environment.now + Self.leaderTimeout)
        } catch {
            ErrorLine.note(
                "warning: without the running cluster's --dir, a repository that was rolled back "
                    + "looks intact; check the date of its newest backup")
            return nil
        }
    }

    private static func prune(_ call: Invocation) async throws {
        guard let count = call.options.value("keep").flatMap({ Int($0) }), count > 0 else {
            throw CommandError.usage("prune requires --keep with a number of backups, at least 1")
        }
        func periods(_ name: String) throws -> Int {
            guard let count = UInt16(call.options.value(name) ?? "0") else {
                throw CommandError.usage("--\(name): expected a number of backups")
            }
            return Int(count)
        }
        let retention = try BackupRetention(
            newest: count, hourly: periods("hourly"), daily: periods("daily"),
            weekly: periods("weekly"), monthly: periods("monthly"))
        let summary = try await Self.run(at: "from", call).prune(keeping: retention)
        for name in summary.damagedBackups { ErrorLine.note("warning: \(name) has lost some data") }
        for name in summary.deletedBackups { OutputLine.write("deleted backup \(name)") }
        Results.write(
            "freed \(TransferText.size(summary.freedBytes))",
            json: [
                "deleted": summary.deletedBackups, "damaged": summary.damagedBackups,
                "freedBytes": summary.freedBytes,
            ])
    }

    /// Opens the backup that the operand names, by default the newest.
    static func reader(_ call: Invocation) async throws -> BackupReader {
        let repository = try await BackupOptions.repository(call.options, call.environment)
        return try await repository.reader(of: call.operands.first)
    }

    /// Connects to the cluster as its operator, with the storage that `option` names.
    private static func run(at option: String, _ call: Invocation) async throws -> BackupRun {
        let storage = try await BackupOptions.storage(option, call.options, call.environment)
        let keys = try await BackupOptions.masterKeys(call.options, call.environment)
        let identity = try await call.identity()
        let admin = try ClusterOperator(
            identity, attemptTimeout: Self.leaderTimeout, in: call.environment)
        var run = BackupRun(
            cluster: admin.cluster, id: identity.configuration.cluster, storage: storage,
            masterKeys: keys, environment: call.environment)
        ProgramEnvironment.keepNewFilesPrivate()
        if storage is DirectoryStorage {
            // Looking up the owner of a hung mount would block without a message.
            try await run.probe()
            try ProgramEnvironment.becomeOwner(of: storage.location)
        }
        run.report = { ErrorLine.note($0) }
        run.indexPlace = BackupOptions.indexPlace(caching: storage.location)
        return run
    }
}
