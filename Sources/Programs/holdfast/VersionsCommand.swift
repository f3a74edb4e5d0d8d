import FileClient
import IORuntime
import Settings

struct VersionsCommand {
    static let subcommand = Subcommand(
        name: "versions", summary: "show and restore what was deleted or overwritten",
        help: """
            holdfast versions [list] PATH [--json]
            holdfast versions restore PATH --version ID
            holdfast versions delete PATH (--version ID | --all)
            holdfast versions keep BUCKET [--days N]
            holdfast versions suspend BUCKET

            list     shows every version, newest first: time (UTC), size, ID and key; *
                     marks the current ones. PATH is a file in a drive, or
                     BUCKET[/PREFIX]
            restore  makes a version the current one. The version it replaces is kept too.
                     Without --version, restores a deleted object of a bucket
            delete   permanently deletes one or all old versions of a file in a drive. Needs
                     the manager role, and a holdfast login within the last ten minutes
            keep     keeps objects that are overwritten or deleted from now on, forever or
                     for N days. Older versions are then deleted within hours
            suspend  stops keeping new versions. Existing ones stay as long as keep said

            Drives always keep versions for 30 days, and what was deleted is in holdfast
            trash. Of buckets, holdfast cat --version ID reads a version, and holdfast rm
            --recursive --versions deletes them permanently.

            \(ClientCommand.optionsHelp)
            """,
        verbs: VersionsCommand.Verb.allCases.map(\.rawValue),
        parser: ClientCommand.parser(
            flags: ["json", "all"], values: ["version", "days"], operands: 1...2,
            operandName: "PATH"),
        run: { options, environment async throws(CommandError) in
            try await VersionsCommand(options).run(options, in: environment)
        })

    enum Verb: String, CaseIterable {
        case keep
        case suspend
        case list
        case restore
        case delete

        /// The options that belong to it.
        var options: [String] {
            switch self {
            case .suspend: []
            case .list: ["json"]
            case .keep: ["days"]
            case .restore: ["version"]
            case .delete: ["version", "all"]
            }
        }
    }

    /// Up to a hundred years.
    private static let days = 1...36_500

    private let verb: Verb
    private let place: String

    init(_ options: ParsedOptions) throws(CommandError) {
        let words = options.operands
        let verb = Verb(rawValue: words[0])
        guard words.count == 2 || verb == nil else {
            throw .usage("versions \(words[0]) needs a PATH or BUCKET")
        }
        guard words.count == 1 || verb != nil else {
            throw .usage("versions \(words[0]): there are keep, suspend, list, restore and delete")
        }
        self.verb = verb ?? .list
        self.place = words[words.count - 1]
        for option in ["version", "days", "json", "all"]
        where options.isGiven(option) && !self.verb.options.contains(option) {
            throw .usage("--\(option) does not belong to versions \(self.verb.rawValue)")
        }
        guard self.verb != .delete || options.isGiven("version") != options.isGiven("all") else {
            throw .usage("versions delete needs either --version ID or --all")
        }
    }

    func run(
        _ options: ParsedOptions, in environment: RealEnvironment
    ) async throws(CommandError) -> Int32 {
        let client = try await ClientCommand.client(options, environment)
        if let drives = client.drives,
            let file = try await ClientCommand.driveFile(self.place, client)
        {
            return try await self.run(on: file, drives, options)
        }
        return try await self.run(onBucketOf: client, options)
    }

    // MARK: - Drives

    private func run(
        on file: DriveFile, _ drives: DriveClient, _ options: ParsedOptions
    ) async throws(CommandError) -> Int32 {
        switch self.verb {
        case .keep, .suspend:
            throw .usage(
                "\(self.place) is in a drive, and drives always keep versions for 30 days; "
                    + "\(self.verb.rawValue) is for buckets")
        case .list, .restore, .delete: break
        }
        guard !file.isFolder else {
            throw .usage("\(self.place) is a folder; of drives, versions takes one file at a time")
        }
        guard !file.isDeleted else {
            throw .failed("\(self.place) was deleted; first: holdfast trash restore \(self.place)")
        }
        do throws(FileClientError) {
            if self.verb == .delete {
                let version = options.value("version")
                try await drives.delete(version: version, of: file)
                let what = version.map { "version \($0)" } ?? "all old versions"
                Terminal.write(
                    TransferText.printable("deleted \(what) of \(self.place)") + "\n", to: .output)
                return ExitStatus.done
            }
            guard self.verb == .restore else {
                let versions = try await drives.versions(of: file)
                return Self.write(versions, isJSON: options.flag("json"))
                    ? ExitStatus.done : ExitStatus.failed
            }
            guard let version = options.value("version") else { throw .notDeleted(file.remotePath) }
            try await drives.restore(version: version, of: file)
            self.sayRestored(version)
            return ExitStatus.done
        } catch { throw .transfer(error) }
    }

    private func sayRestored(_ version: String) {
        let text = "\(self.place): version \(version) is current again"
        Terminal.write(TransferText.printable(text) + "\n", to: .output)
    }

    // MARK: - Buckets

    private func run(
        onBucketOf client: FileClient, _ options: ParsedOptions
    ) async throws(CommandError) -> Int32 {
        guard self.verb != .delete else {
            throw .usage("versions delete is for drives; in a bucket, use holdfast rm --versions")
        }
        let path =
            self.verb == .restore
            ? try ClientCommand.object(self.place) : try ClientCommand.path(self.place)
        guard ![.keep, .suspend].contains(self.verb) || path.isBucket else {
            throw .usage("\(self.place): a whole bucket keeps versions, or none of it does")
        }
        let days: Int?
        do throws(SettingsError) {
            days = try SettingSources(options: options).number("days", in: Self.days)
        } catch { throw .settings(error) }
        do throws(FileClientError) {
            switch self.verb {
            case .delete: break
            case .keep: try await client.versions.keep(in: path, days: days)
            case .suspend: try await client.versions.suspend(in: path)
            case .list:
                let isWritten = try await Self.list(path, client, isJSON: options.flag("json"))
                return isWritten ? ExitStatus.done : ExitStatus.failed
            case .restore:
                self.sayRestored(
                    try await client.versions.restore(path, version: options.value("version")))
            }
            return ExitStatus.done
        } catch { throw .transfer(error) }
    }

    private static func list(
        _ path: RemotePath, _ client: FileClient, isJSON: Bool
    ) async throws(FileClientError) -> Bool {
        var page = try await client.versions.list(path)
        if page.versions.isEmpty, client.accessKey != nil {
            ErrorLine.note(
                "\(path) has no versions. Those of a drive need the session of holdfast login, and "
                    + "no access key (HOLDFAST_KEY)")
        }
        while true {
            guard Self.write(page.versions, isJSON: isJSON) else { return false }
            guard let place = page.next else { return true }
            page = try await client.versions.list(path, after: place)
        }
    }

    // MARK: - Output

    private static func write(_ versions: [ListedVersion], isJSON: Bool) -> Bool {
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

    private static func json(_ version: ListedVersion) -> String {
        JSONLine.text(
            Line(
                key: version.key, version: version.version, isLatest: version.isLatest,
                isDeleted: version.isDeleted,
                sizeBytes: version.isDeleted ? nil : version.sizeBytes,
                lastModified: version.lastModified))
    }

    private static let sizeColumns = 12
    /// The length of an ID in the first years of a cluster.
    private static let versionColumns = 12

    private static func text(_ version: ListedVersion) -> String {
        func blanks(_ text: String, _ columns: Int) -> String {
            String(repeating: " ", count: max(0, columns - text.count))
        }
        let size = version.isDeleted ? "deleted" : "\(version.sizeBytes)"
        let name = TransferText.printable(version.version)
        return "\(version.isLatest ? "*" : " ") \(ListTime.text(version.lastModified))  "
            + "\(blanks(size, Self.sizeColumns))\(size)  \(name)\(blanks(name, Self.versionColumns))"
            + "  \(TransferText.printable(version.key))\n"
    }
}
