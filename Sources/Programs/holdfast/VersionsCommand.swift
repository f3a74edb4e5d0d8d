import APIDocuments
import FileClient
import IORuntime
import Settings

enum VersionsCommand {
    static let subcommand = Subcommand(
        name: "versions", summary: "list and restore old versions and deleted files",
        help: """
            \(Self.verbs.usage(of: "versions"))

            \(Self.verbs.summaries)

            Drives always keep versions; see holdfast links rules and holdfast trash.
            In buckets, holdfast cat --version ID reads a version, and holdfast rm
            --recursive --versions deletes versions permanently.

            Connection options: holdfast help connection

            """,
        verbs: Self.verbs, shared: ClientSettings.optionNames, isForOperators: false)

    private static let verbs: [Verb] = [
        Verb(
            "[list]", "PATH [--json]",
            help: "list versions, newest first: time, size, ID and key; * marks current "
                + "versions. PATH is a file in a drive or synced folder, or BUCKET[/PREFIX]",
            run: Self.list),
        Verb(
            "restore", "PATH [--version ID]",
            help: "make a version current, keeping the one that it replaces. Without "
                + "--version, undelete an object in a bucket", run: Self.restore),
        Verb(
            "delete", "PATH [--version ID] [--all]",
            help: "permanently delete one or all old versions of a file in a drive. Requires "
                + "the manager role and a login within the last ten minutes", run: Self.delete),
        Verb(
            "enable", "BUCKET [--days N]",
            help: "enable versioning: keep overwritten and deleted objects forever, or for N "
                + "days, after which they are deleted within a day. Other lifecycle rules stay"
        ) { call in
            let days = try call.settings.number("days", in: Self.days)
            let (bucket, client) = try await Self.bucket(call, for: "enable")
            try await client.versions.enable(in: bucket, days: days)
        },
        Verb(
            "suspend", "BUCKET",
            help: "stop keeping new versions; existing ones keep their retention period"
        ) { call in
            let (bucket, client) = try await Self.bucket(call, for: "suspend")
            try await client.versions.suspend(in: bucket)
        },
    ]

    /// Up to a hundred years.
    private static let days = 1...36_500

    private enum Target {
        case inDrive(FileDocument, DriveClient)
        case inBucket(RemotePath, FileClient)
    }

    private static func target(_ call: Invocation, isReadOnly: Bool) async throws -> Target {
        let client = try await call.fileClient()
        let synced = try await SyncedOperand.file(
            named: call.operands[0], isReadOnly: isReadOnly, client, call.environment)
        if let synced, let drives = client.drives { return .inDrive(synced, drives) }
        let path = try await ClientCommand.path(call.operands[0], client)
        guard let drives = client.drives, path.home != .bucket else {
            return .inBucket(path, client)
        }
        return .inDrive(try await drives.existing(path.description), drives)
    }

    /// Resolves the operand, which in a drive must be a file outside the trash.
    private static func file(_ call: Invocation, isReadOnly: Bool = false) async throws -> Target {
        let target = try await Self.target(call, isReadOnly: isReadOnly)
        let place = call.operands[0]
        guard case .inDrive(let file, _) = target else { return target }
        guard !file.isFolder else {
            throw CommandError.usage("\(place) is a folder; in a drive, versions requires a file")
        }
        guard !file.isDeleted else {
            throw CommandError.failed(
                "\(place) is in the trash; restore it first: holdfast trash restore \(place)")
        }
        return target
    }

    private static func bucket(
        _ call: Invocation, for verb: String
    ) async throws -> (RemotePath, FileClient) {
        let place = call.operands[0]
        let target = try await Self.target(call, isReadOnly: true)
        guard case .inBucket(let path, let client) = target else {
            throw CommandError.usage(
                "\(place): drives always keep versions; \(verb) only works on buckets")
        }
        guard path.isBucket else {
            throw CommandError.usage(
                "\(place) is not a bucket; versioning applies to a whole bucket")
        }
        return (path, client)
    }

    private static func restore(_ call: Invocation) async throws {
        let (place, version) = (call.operands[0], call.options.value("version"))
        let restored: String
        switch try await Self.file(call) {
        case .inDrive(let file, let drives):
            guard let version else { throw FileClientError.notDeleted(file.remotePath) }
            try await drives.restore(version: version, of: file)
            restored = version
        case .inBucket(let path, let client):
            guard !path.isBucket else {
                throw CommandError.usage("\(place) is a bucket; expected BUCKET/KEY")
            }
            restored = try await client.versions.restore(path, version: version)
        }
        OutputLine.write(TransferText.printable("restored version \(restored) of \(place)"))
    }

    private static func delete(_ call: Invocation) async throws {
        let version = call.options.value("version")
        guard (version == nil) == call.options.flag("all") else {
            throw CommandError.usage("versions delete requires either --version ID or --all")
        }
        guard case .inDrive(let file, let drives) = try await Self.file(call) else {
            throw CommandError.usage(
                "versions delete only works in drives; in a bucket, use holdfast rm --versions")
        }
        try await drives.delete(version: version, of: file)
        let what = version.map { "version \($0)" } ?? "all old versions"
        OutputLine.write(TransferText.printable("deleted \(what) of \(call.operands[0])"))
    }

    private static func list(_ call: Invocation) async throws {
        let isJSON = call.options.flag("json")
        let isWritten =
            switch try await Self.file(call, isReadOnly: true) {
            case .inDrive(let file, let drives):
                Self.write(try await drives.versions(of: file), isJSON: isJSON)
            case .inBucket(let path, let client): try await Self.list(path, client, isJSON: isJSON)
            }
        try ExitStatus.check(isWritten ? ExitStatus.success : ExitStatus.failure)
    }

    private static func list(
        _ path: RemotePath, _ client: FileClient, isJSON: Bool
    ) async throws -> Bool {
        var page = try await client.versions.list(path)
        if page.versions.isEmpty, client.accessKey != nil {
            ErrorLine.note(
                "no versions found in \(path). If it is a drive, run holdfast login and unset "
                    + "HOLDFAST_KEY")
        }
        if page.versions.isEmpty, page.next == nil, !path.isBucket {
            throw FileClientError.noSuchObject(path)
        }
        while true {
            guard Self.write(page.versions, isJSON: isJSON) else { return false }
            guard let place = page.next else { return true }
            page = try await client.versions.list(path, after: place)
        }
    }

    // MARK: - Output

    private static func write(_ versions: [RemoteVersion], isJSON: Bool) -> Bool {
        let lines = versions.map { isJSON ? Self.json($0) : Self.text($0) }
        return Terminal.write(lines.joined(), to: .output)
    }

    private static func json(_ version: RemoteVersion) -> String {
        JSONLine.object([
            "key": version.key, "version": version.version, "isLatest": version.isLatest,
            "isDeleted": version.isDeleted,
            "sizeBytes": version.isDeleted ? nil : version.sizeBytes,
            "lastModified": version.lastModified,
        ])
    }

    private static let sizeColumns = 12
    /// The typical length of a version ID in a cluster's first years.
    private static let versionColumns = 28

    private static func text(_ version: RemoteVersion) -> String {
        let size = version.isDeleted ? "deleted" : "\(version.sizeBytes)"
        let name = TransferText.printable(version.version)
        return "\(version.isLatest ? "*" : " ") \(ListTime.text(version.lastModified))  "
            + size.rightAligned(in: Self.sizeColumns) + "  "
            + name.leftAligned(in: Self.versionColumns)
            + "  \(TransferText.printable(version.key))\n"
    }
}
