import FileClient
import IORuntime
import Settings

struct VersionsCommand {
    static let subcommand = Subcommand(
        name: "versions", summary: "list and restore old versions and deleted files",
        help: """
            Usage: holdfast versions [list] PATH [--json]
                   holdfast versions restore PATH --version ID
                   holdfast versions delete PATH (--version ID | --all)
                   holdfast versions enable BUCKET [--days N]
                   holdfast versions suspend BUCKET

              list     list versions, newest first: time (UTC), size, ID and key; * marks
                       current versions. PATH is a file in a drive, or BUCKET[/PREFIX]
              restore  make a version current, keeping the one that it replaces. Without
                       --version, undelete an object in a bucket
              delete   permanently delete one or all old versions of a file in a drive.
                       Requires the manager role and a login within the last ten minutes
              enable   enable versioning: keep overwritten and deleted objects forever, or
                       for N days, after which they are deleted within hours
              suspend  stop keeping new versions; existing ones keep their retention period

            Drives always keep versions for 30 days; for deleted files, see holdfast trash.
            In buckets, holdfast cat --version ID reads a version, and holdfast rm
            --recursive --versions deletes versions permanently.

            Connection options: holdfast help connection

            """,
        verbs: VersionsCommand.Verb.allCases.map(\.rawValue),
        parser: ClientCommand.parser(
            flags: ["json", "all"], values: ["version", "days"], operands: 1...2,
            operandName: "PATH"),
        run: { options, environment in
            try await VersionsCommand(options).run(options, in: environment)
        })

    enum Verb: String, CaseIterable {
        case enable
        case suspend
        case list
        case restore
        case delete

        /// The options that the verb accepts.
        var options: [String] {
            switch self {
            case .suspend: []
            case .list: ["json"]
            case .enable: ["days"]
            case .restore: ["version"]
            case .delete: ["version", "all"]
            }
        }
    }

    /// Up to a hundred years.
    private static let days = 1...36_500

    private let verb: Verb
    private let place: String

    init(_ options: ParsedOptions) throws {
        let words = options.operands
        let verb = Verb(rawValue: words[0])
        guard words.count == 2 || verb == nil else {
            throw CommandError.usage("versions \(words[0]) requires a PATH or BUCKET")
        }
        guard words.count == 1 || verb != nil else {
            throw CommandError.unknownCommand(words[0], of: "versions", Self.subcommand.verbs)
        }
        self.verb = verb ?? .list
        self.place = words[words.count - 1]
        for option in ["version", "days", "json", "all"]
        where options.isGiven(option) && !self.verb.options.contains(option) {
            throw CommandError.usage(
                "option '--\(option)' cannot be used with \(self.verb.rawValue)")
        }
        guard self.verb != .delete || options.isGiven("version") != options.isGiven("all") else {
            throw CommandError.usage("versions delete requires either --version ID or --all")
        }
    }

    func run(_ options: ParsedOptions, in environment: RealEnvironment) async throws -> Int32 {
        let client = try await ClientCommand.client(options, environment)
        let path = try await ClientCommand.path(self.place, client)
        guard let drives = client.drives, path.home != .bucket else {
            return try await self.run(inBucket: path, client, options)
        }
        let file = try await drives.existing(path.description)
        return try await self.run(on: file, drives, options)
    }

    // MARK: - Drives

    private func run(
        on file: DriveFile, _ drives: DriveClient, _ options: ParsedOptions
    ) async throws -> Int32 {
        switch self.verb {
        case .enable, .suspend:
            throw CommandError.usage(
                "\(self.place): drives always keep versions for 30 days; "
                    + "\(self.verb.rawValue) only works on buckets")
        case .list, .restore, .delete: break
        }
        guard !file.isFolder else {
            throw CommandError.usage(
                "\(self.place) is a folder; in a drive, versions requires a file")
        }
        guard !file.isDeleted else {
            throw CommandError.failed(
                "\(self.place) is in the trash; restore it first: holdfast trash restore "
                    + "\(self.place)")
        }
        if self.verb == .delete {
            let version = options.value("version")
            try await drives.delete(version: version, of: file)
            let what = version.map { "version \($0)" } ?? "all old versions"
            Terminal.write(
                TransferText.printable("deleted \(what) of \(self.place)") + "\n", to: .output)
            return ExitStatus.success
        }
        guard self.verb == .restore else {
            let versions = try await drives.versions(of: file)
            return Self.write(versions, isJSON: options.flag("json"))
                ? ExitStatus.success : ExitStatus.failure
        }
        guard let version = options.value("version") else {
            throw FileClientError.notDeleted(file.remotePath)
        }
        try await drives.restore(version: version, of: file)
        self.reportRestored(version)
        return ExitStatus.success
    }

    private func reportRestored(_ version: String) {
        let text = "restored version \(version) of \(self.place)"
        Terminal.write(TransferText.printable(text) + "\n", to: .output)
    }

    // MARK: - Buckets

    private func run(
        inBucket path: RemotePath, _ client: FileClient, _ options: ParsedOptions
    ) async throws -> Int32 {
        guard self.verb != .delete else {
            throw CommandError.usage(
                "versions delete only works in drives; in a bucket, use holdfast rm --versions")
        }
        guard self.verb != .restore || !path.isBucket else {
            throw CommandError.usage("\(self.place) is a bucket; expected BUCKET/KEY")
        }
        guard ![.enable, .suspend].contains(self.verb) || path.isBucket else {
            throw CommandError.usage(
                "\(self.place) is not a bucket; versioning applies to a whole bucket")
        }
        let days = try SettingSources(options: options).number("days", in: Self.days)
        switch self.verb {
        case .delete: break
        case .enable: try await client.versions.enable(in: path, days: days)
        case .suspend: try await client.versions.suspend(in: path)
        case .list:
            let isWritten = try await Self.list(path, client, isJSON: options.flag("json"))
            return isWritten ? ExitStatus.success : ExitStatus.failure
        case .restore:
            self.reportRestored(
                try await client.versions.restore(path, version: options.value("version")))
        }
        return ExitStatus.success
    }

    private static func list(
        _ path: RemotePath, _ client: FileClient, isJSON: Bool
    ) async throws(FileClientError) -> Bool {
        var page = try await client.versions.list(path)
        if page.versions.isEmpty, client.accessKey != nil {
            ErrorLine.note(
                "no versions found in \(path). If it is a drive, run holdfast login and unset "
                    + "HOLDFAST_KEY")
        }
        if page.versions.isEmpty, page.next == nil, !path.isBucket { throw .noSuchObject(path) }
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

    private struct Line: Encodable {
        let key: String
        let version: String
        let isLatest: Bool
        let isDeleted: Bool
        let sizeBytes: UInt64?
        let lastModified: String
    }

    private static func json(_ version: RemoteVersion) -> String {
        JSONLine.text(
            Line(
                key: version.key, version: version.version, isLatest: version.isLatest,
                isDeleted: version.isDeleted,
                sizeBytes: version.isDeleted ? nil : version.sizeBytes,
                lastModified: version.lastModified))
    }

    private static let sizeColumns = 12
    /// The typical length of a version ID in a cluster's first years.
    private static let versionColumns = 28

    private static func text(_ version: RemoteVersion) -> String {
        func blanks(_ text: String, _ columns: Int) -> String {
            String(repeating: " ", count: max(0, columns - text.count))
        }
        let size = version.isDeleted ? "deleted" : "\(version.sizeBytes)"
        let name = TransferText.printable(version.version)
        return "\(version.isLatest ? "*" : " ") \(ListTime.text(version.lastModified))  "
            + "\(blanks(size, Self.sizeColumns))\(size)  \(name)"
            + blanks(name, Self.versionColumns)
            + "  \(TransferText.printable(version.key))\n"
    }
}
