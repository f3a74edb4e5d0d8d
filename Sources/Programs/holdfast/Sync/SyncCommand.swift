import FileClient
import IORuntime
import Primitives
import Settings
import SyncAgent
import SyncPlan

/// `holdfast sync`: keeps local folders in sync with drives.
///
/// Each folder is synced by one `SyncProcess`. The other forms of the command change its settings
/// in the `SyncRegistry`, and reach it through `SyncControl`.
struct SyncCommand {
    static let subcommand = Subcommand(
        name: "sync", summary: "keep a local folder in sync with a drive",
        help: """
            Usage: holdfast sync FOLDER [PATH] [--once] [--quiet] [SETTINGS]
                   holdfast sync COMMAND [FOLDER]

            Keep FOLDER and a folder in a drive equal, in both directions, until stopped.
            PATH and SETTINGS are remembered. See also holdfast help syncing.

              --once             make one pass; exit with 0 only if both sides are equal
              --quiet            print only warnings and errors

            \(Self.verbs.summaries)

            Connection options: holdfast help connection

            """,
        verbs: Self.verbs, shared: ClientSettings.optionNames, isForOperators: false, loopCount: 2)

    static let verbs: [Verb] = [
        Verb("", "FOLDER [PATH] [--once] [--quiet]", also: Self.settings) {
            try await Self($0).sync()
        },
        Verb(
            "install", "FOLDER [PATH]", also: Self.settings,
            help: "FOLDER [PATH] [SETTINGS]: sync as a systemd user service"
        ) { try await Self($0).install() },
        Verb(
            "status", "[PATH] [--json]",
            help: "show the state of each folder, or of a file (accepts --json)"
        ) { try await Self($0).showStatus(asTable: false) },
        Verb("list", "[FOLDER] [--json]", help: "the same, with one line per folder") {
            try await Self($0).showStatus(asTable: true)
        },
        Verb(
            "set", "[FOLDER]", also: Self.settings,
            help: "change SETTINGS: --exclude PATH, --include PATH, --upload-limit RATE, "
                + "--download-limit RATE, --shares on|off"
        ) { try await Self($0).set() },
        Verb("pause", "[FOLDER]", help: "suspend syncing, until sync resume") {
            try await Self($0).setPaused(true)
        },
        Verb("resume", "[FOLDER]") { try await Self($0).setPaused(false) },
        Verb(
            "confirm", "[ID|PATH] [--upload] [--quiet]",
            help: "let one question's changes through; --upload PATH if once ignored"
        ) { try await Self($0).confirm() },
        Verb(
            "restore", "[ID|FOLDER] [--quiet]",
            help: "undo held deletions or a move; sync dismiss removes notices"
        ) {
            try await Self($0).answer(.restore)
        },
        Verb("dismiss", "[FOLDER] [--quiet]") { try await Self($0).dismiss() },
        Verb(
            "verify", "[FOLDER] [--quiet]",
            help: "read every file, to find any that the disk has corrupted"
        ) { try await Self($0).verify() },
        Verb("undo", "ID", help: "ID: undo a mass deletion or rewrite from the server") {
            try await Self($0).undo()
        },
        Verb(
            "trash [list]", "[PATH] [--json]",
            help: "list or restore what sync has deleted or replaced here"
        ) { try await Self($0).runTrash(.list) },
        Verb("trash restore", "PATH|ID [--to FOLDER]") { try await Self($0).runTrash(.restore) },
        Verb("trash empty", "[PATH] [--yes]") { try await Self($0).runTrash(.empty) },
        Verb(
            "resolve", "PATH --keep current|copy",
            help: "PATH --keep current|copy: resolve the conflicts of a file or folder"
        ) { try await Self($0).resolve() },
        Verb("remove", "FOLDER", help: "stop syncing FOLDER, and keep the files on both sides") {
            try await Self($0).remove()
        },
    ]

    static let topic = """
        Settings of sync, sync install and sync set are saved, and apply at once:
          --exclude PATH         keep PATH, relative to FOLDER, only on the server. The
                                 local copy goes once uploaded; a whole share stays
          --include PATH         sync an excluded path again, or one inside it
          --upload-limit RATE, --download-limit RATE   bytes per second (500K), or off
          --shares on|off        sync shared folders and team drives at the top, too
        A folder's .holdfastignore lists files that aren't synced, in gitignore syntax.

        If two devices edit a file, the later edit keeps the name, and the other becomes
        a copy such as "plan (conflict, bob on pc, 2026-12-26 1402).odt". sync resolve
        deletes the copy (--keep current), or renames it over the file (--keep copy).

        A mass deletion or a risky move waits for sync confirm ID or sync restore ID.
        sync status shows each question, and notices, which sync dismiss removes.

        What sync deletes or replaces on this device is kept for 7 days:
          sync trash [list] [PATH] [--json]  list time, size, ID and path
          sync trash restore PATH|ID         put files back, or --to another FOLDER
          sync trash empty [PATH] --yes      delete them permanently

        sync status --json prints one line per folder: {"folder", "remote", "state",
        "verified", "files", "sizeBytes", "pendingItems", "pendingBytes", "transfers",
        "problems", "conflicts", "heldDeletions", "questions", …}. The state is
        up-to-date, scanning, syncing, incomplete, error, paused or not-running.

        """

    private static let settings =
        "[--exclude PATH]… [--include PATH]… [--upload-limit RATE] [--download-limit RATE] "
        + "[--shares on|off]"
    private static let statusTimeout: Duration = .seconds(5)
    /// How often a process that is busy again after a pass is asked whether it has become idle.
    private static let maxPollsAfterPass = 30

    let options: ParsedOptions
    let registry: SyncRegistry
    /// The operands after the verb.
    let operands: [String]

    private init(_ call: Invocation) throws {
        self.options = call.options
        self.registry = try SyncRegistry(call.environment)
        self.operands = call.operands
    }

    private func sync() async throws {
        guard self.options.flag("once") else {
            let folder = try await self.setUp(mayBeRunning: false)
            let process = SyncProcess(folder, pass: nil, self.options, self.registry)
            return try ExitStatus.check(await process.run())
        }
        do {
            try await self.pass(.verify, self.setUp(mayBeRunning: true))
        } catch let error as FileClientError { throw CommandError.failed(error.description) }
    }

    private func verify() async throws {
        try await self.pass(.compareContents, self.selectedFolder())
    }

    private func install() async throws {
        let folder = try await self.setUp(mayBeRunning: true)
        try await SyncUnit(folder, self.registry).install(self.options)
    }

    private func set() async throws {
        guard VerbSyntax(Self.settings).options.map(\.name).contains(where: self.options.isGiven)
        else {
            throw CommandError.usage("sync set requires a setting; see holdfast help syncing")
        }
        try await self.update(self.selectedFolder()) {
            $0 = try await self.applyingSettings(to: $0)
        }
    }

    private func setPaused(_ isPaused: Bool) async throws {
        let folders = try await self.selectedFolders()
        guard !folders.isEmpty else { throw CommandError.usage(Self.noFolders) }
        for folder in folders {
            let isRunning = try await self.update(folder) { $0.isPaused = isPaused }
            let word = isPaused ? "paused" : "resumed"
            OutputLine.write("\(word) \(TransferText.printable(folder.path))")
            if !isRunning, !isPaused {
                ErrorLine.note("no process is syncing it; start one with holdfast sync FOLDER")
            }
        }
    }

    /// Has the folder's process carry out a request, and waits until it is done. If there is no
    /// such process, makes a pass in this one.
    func pass(_ request: SyncControl.Request, _ folder: SyncedFolder) async throws {
        let (control, environment) = (SyncControl(folder, self.registry), self.registry.environment)
        guard var report = try await control.send(request) else {
            let process = SyncProcess(folder, pass: request, self.options, self.registry)
            return try ExitStatus.check(await process.run())
        }
        let display = SyncDisplay(isQuiet: self.options.flag("quiet"), environment)
        defer { display.end() }
        var pollsLeft = Self.maxPollsAfterPass
        while report.state.isBusy, pollsLeft > 0 {
            if report.reply?.isPassComplete == true { pollsLeft -= 1 }
            display.show(report)
            do { try await environment.loops[0].sleep(for: .milliseconds(100)) } catch {}
            report = try await control.send(.status) ?? report.withoutAgent(isPaused: false)
        }
        try ExitStatus.check(Self.finish(request, with: report, display))
    }

    /// Shows the result of a pass, and returns the exit status.
    static func finish(
        _ request: SyncControl.Request, with report: SyncReport, _ display: SyncDisplay
    ) -> Int32 {
        display.show(report, isLast: true)
        if report.state.isBusy {
            ErrorLine.note("not up to date: the folder kept changing, or the pass was interrupted")
        }
        if request == .compareContents, report.hasHiddenChanges { return ExitStatus.failure }
        return report.state == .upToDate ? ExitStatus.success : ExitStatus.failure
    }

    private func showStatus(asTable: Bool) async throws {
        if !asTable, try await self.showFileState() { return }
        var all: [(folder: SyncedFolder, report: SyncReport)] = []
        for folder in try await self.selectedFolders() {
            all.append((folder, try await self.report(of: folder)))
        }
        let isJSON = self.options.flag("json")
        if all.isEmpty, !isJSON { ErrorLine.note(Self.noFolders) }
        let status: Int32
        if asTable || isJSON {
            status = ListedRows.write(all, self.options, json: \.report) {
                [$0.folder.path, $0.folder.remotePath, $0.report.state.rawValue]
            }
        } else {
            let text = all.map { $0.report.text($0.folder) }.joined(separator: "\n")
            status = ExitStatus.writing(text)
        }
        try ExitStatus.check(status)
    }

    /// Shows the state of the operand. Returns `false` unless it is inside a synced folder.
    private func showFileState() async throws -> Bool {
        guard let operand = self.operands.first else { return false }
        let folders = try await self.registry.folders()
        var path = await self.registry.resolve(operand)
        // A symbolic link in a synced folder is synced itself, wherever it points.
        var names = InitCommand.absolute(operand).splitBytes(separator: "/")
        if let name = names.popLast(), name != ".", name != ".." {
            let parent = await self.registry.resolve("/" + names.joined(separator: "/"))
            if folders.contains(where: { $0.contains(parent) }) { path = "\(parent)/\(name)" }
        }
        guard let folder = folders.first(where: { $0.contains(path) }), folder.path != path else {
            return false
        }
        let report = try await self.report(of: folder, .state(folder.relativePath(path)))
        let file = report.reply?.file ?? FileState(.unknown, reason: report.headline)
        guard file.state != .missing else { throw FileClientError.noSuchFile(path: path) }
        let status = ListedRows.write([file], self.options, json: \.self) {
            ["\(path): \($0.state.rawValue)" + ($0.reason.map { ": " + $0 } ?? "")]
        }
        try ExitStatus.check(status)
        return true
    }

    func report(of folder: SyncedFolder, _ request: SyncControl.Request = .status)
        async throws -> SyncReport
    {
        var last = (try await self.registry.lastReport(of: folder) ?? SyncReport(folder))
            .withoutAgent(isPaused: folder.isPaused)
        do {
            let control = SyncControl(folder, self.registry)
            var report = try await control.send(request, timeout: Self.statusTimeout) ?? last
            if request == .status { report.reply = nil }
            return report
        } catch {
            last.state = .error
            last.error = "\(error)"
            return last
        }
    }

    private func resolve() async throws {
        guard let choice = self.options.value("keep").flatMap(ConflictCopy.Choice.init) else {
            throw CommandError.usage("sync resolve requires --keep current or --keep copy")
        }
        let folder = try await self.selectedFolder()
        let path = await self.registry.resolve(self.operands[0])
        let copies = try await self.registry.withFiles { files in
            try ConflictCopy.all(at: path, in: folder, files)
        }
        if copies.isEmpty {
            let kind = try await self.registry.withFiles { try $0.kind(path) }
            guard kind != nil else { throw FileClientError.noSuchFile(path: path) }
            ErrorLine.note("no conflicts in \(path)")
        }
        let byOriginal = Dictionary(grouping: copies, by: \.original)
        var status = ExitStatus.success
        for copy in copies {
            let isOnlyCopy = byOriginal[copy.original]?.count == 1
            let obstacle = try await self.registry.withFiles { files in
                try copy.resolve(keeping: choice, isOnlyCopy: isOnlyCopy, in: folder, files)
            }
            if let obstacle {
                ErrorLine.write("\(copy.path): \(obstacle)")
                status = ExitStatus.failure
            } else {
                let text = choice == .copy ? "replaced \(copy.original)" : "deleted \(copy.path)"
                OutputLine.write(TransferText.printable(text))
            }
        }
        try ExitStatus.check(status)
    }

    private func remove() async throws {
        let folder = try await self.selectedFolder()
        guard await self.registry.resolve(self.operands[0]) == folder.path else {
            throw CommandError.usage(
                "the synced folder is \(folder.path); to omit a part of it, use --exclude")
        }
        try await SyncUnit(folder, self.registry).uninstall()
        // The process has closed the agent's state by the time it responds.
        try await self.registry.removeSettings(of: folder)
        _ = try await SyncControl(folder, self.registry).send(.reload)
        await self.registry.signOut(folder, self.options)
        let isPresent = try await self.registry.withFiles { [registry] files in
            try files.removeTree(registry.directory(of: folder))
            return try files.exists(folder.path)
        }
        let shares =
            isPresent
            ? try await self.withTree(at: folder.path) { try ShareFolders($0).markedNames() } : []
        for path in shares.map({ "\(folder.path)/\($0)" }) + [folder.path] {
            let part = SyncedFolder(path: path, remotePath: folder.remotePath)
            guard try await self.registry.withFiles({ try part.removeState($0) }) else { continue }
            ErrorLine.note("the local trash stays in \(part.statePath); you may delete it")
        }
        OutputLine.write("stopped syncing \(TransferText.printable(folder.path)); files are kept")
    }
}
