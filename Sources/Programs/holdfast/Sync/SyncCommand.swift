import FileClient
import IORuntime
import Primitives
import Settings
import SyncAgent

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

              install            sync in the background, as a systemd user service; takes
                                 the same FOLDER, PATH and SETTINGS
              status, list       show the state of each folder (accept --json)
              set                change SETTINGS: --exclude PATH, --include PATH,
                                 --upload-limit RATE, --download-limit RATE
              pause, resume      suspend or continue syncing
              confirm, restore   let held changes through, or undo held deletions
              confirm --upload PATH
                                 upload formerly ignored files at or below PATH
              trash              list or restore what sync has deleted or replaced here
              resolve PATH --keep current|copy
                                 resolve the conflicts of a file, or all in a folder
              remove             stop syncing FOLDER, and keep the files on both sides

            Connection options: holdfast help connection

            """,
        verbs: Verb.allCases.map(\.rawValue),
        parser: ClientCommand.parser(
            flags: ["once", "quiet", "json", "yes", "upload"], values: ["keep"],
            lists: ["exclude", "include"], operands: 1...3, operandName: "FOLDER or COMMAND"),
        loopCount: { _ in 2 },
        run: { options, environment in
            try await SyncCommand(options, environment).run()
        })

    static let topic = """
        Settings of sync, sync install and sync set are saved, and apply at once:
          --exclude PATH         keep PATH, relative to FOLDER, only on the server. The
                                 local copy is deleted once it has been uploaded
          --include PATH         sync an excluded path again
          --upload-limit RATE, --download-limit RATE   bytes per second (500K), or off

        FOLDER/.holdfastignore lists files that are never synced, in gitignore syntax.

        If two devices edit a file, the later edit keeps the name, and the other becomes
        a copy such as "plan (conflict, bob, 2026-12-26 1402).odt". sync resolve deletes
        the copy (--keep current), or renames it over the file (--keep copy).

        Deleting more than 1,000 items, or more than half of the folder, is held until
        you run sync confirm or sync restore.

        What sync deletes or replaces on this device is kept for 7 days:
          sync trash [list] [PATH] [--json]  list time (UTC), size, ID and path
          sync trash restore PATH|ID         put files back, without overwriting any
          sync trash empty [PATH] --yes      delete them permanently

        sync status --json prints one line per folder: {"folder", "remote", "state",
        "verified", "files", "sizeBytes", "pendingItems", "pendingBytes", "transfers",
        "problems", "conflicts", "heldDeletions", …}. The state is up-to-date, scanning,
        syncing, incomplete, error (see "error"), paused or not-running.

        """

    private enum Verb: String, CaseIterable {
        case install, status, list, set, pause, resume, confirm, restore, trash, resolve, remove
    }

    static let verbList = Verb.allCases.map(\.rawValue).joined(separator: ", ")
    private static let settingNames = ["exclude", "include", "upload-limit", "download-limit"]
    private static let statusTimeout: Duration = .seconds(5)

    let options: ParsedOptions
    let registry: SyncRegistry
    /// The operands after the verb.
    let operands: [String]
    private let verb: Verb?
    /// The second verb of `sync trash`.
    private let action: String?

    private init(_ options: ParsedOptions, _ environment: RealEnvironment) throws {
        self.options = options
        self.registry = try SyncRegistry(environment)
        self.verb = Verb(rawValue: options.operands[0])
        let words = options.operands.dropFirst(self.verb == nil ? 0 : 1)
        self.action = (self.verb == .trash ? ["list", "restore", "empty"] : []).first {
            $0 == words.first
        }
        self.operands = Array(words.dropFirst(self.action == nil ? 0 : 1))

        let (allowed, counts): ([String], ClosedRange<Int>) =
            switch self.verb {
            case nil: (Self.settingNames + ["once", "quiet"], 1...2)
            case .install: (Self.settingNames, 1...2)
            case .set: (Self.settingNames, 0...1)
            case .trash where self.action == "restore": ([], 1...1)
            case .trash where self.action == "empty": (["yes"], 0...1)
            case .status, .list, .trash: (["json"], 0...1)
            case .pause, .resume: ([], 0...1)
            case .confirm where options.flag("upload"): (["quiet", "upload"], 1...1)
            case .confirm, .restore: (["quiet"], 0...1)
            case .resolve: (["keep"], 1...1)
            case .remove: ([], 1...1)
            }
        let form = "sync \(self.verb?.rawValue ?? "FOLDER")"
        for name in Self.settingNames + ["once", "quiet", "json", "keep", "yes", "upload"]
        where options.isGiven(name) && !allowed.contains(name) {
            throw CommandError.usage("option '--\(name)' cannot be used with \(form)")
        }
        if self.verb == nil, self.operands.count > counts.upperBound {
            throw CommandError.usage(
                "expected FOLDER [PATH], or one of the commands \(Self.verbList)")
        }
        if self.operands.count > counts.upperBound {
            throw CommandError.usage("unexpected argument '\(self.operands[counts.upperBound])'")
        }
        if self.operands.count < counts.lowerBound {
            throw CommandError.usage("\(form) requires a path")
        }
    }

    private func run() async throws -> Int32 {
        switch self.verb {
        case nil where self.options.flag("once"):
            do {
                return try await self.pass(.verify, try await self.setUp(mayBeRunning: true))
            } catch let error as FileClientError { throw CommandError.failed(error.description) }
        case nil:
            let folder = try await self.setUp(mayBeRunning: false)
            return try await SyncProcess(folder, pass: nil, self.options, self.registry).run()
        case .install:
            let folder = try await self.setUp(mayBeRunning: true)
            try await SyncUnit(folder, self.registry).install(self.options)
        case .status, .list: return try await self.showStatus()
        case .set:
            guard Self.settingNames.contains(where: self.options.isGiven) else {
                throw CommandError.usage("sync set requires a setting; see holdfast help syncing")
            }
            try await self.save(self.applyingSettings(to: try await self.selectedFolder()))
        case .pause, .resume:
            let folders = try await self.selectedFolders()
            guard !folders.isEmpty else { throw CommandError.usage(Self.noFolders) }
            for var folder in folders {
                folder.isPaused = self.verb == .pause
                let isRunning = try await self.save(folder)
                let word = folder.isPaused ? "paused" : "resumed"
                OutputLine.write("\(word) \(TransferText.printable(folder.path))")
                if !isRunning, !folder.isPaused {
                    ErrorLine.note("no process is syncing it; start one with holdfast sync FOLDER")
                }
            }
        case .confirm where self.options.flag("upload"):
            let folder = try await self.selectedFolder()
            let names = await self.registry.resolve(self.operands[0]).splitBytes(separator: "/")
            let inner = names.dropFirst(folder.path.splitBytes(separator: "/").count)
            return try await self.pass(.upload(inner.joined(separator: "/")), folder)
        case .confirm: return try await self.pass(.confirm, try await self.holdingFolder())
        case .restore: return try await self.pass(.restore, try await self.holdingFolder())
        case .trash: return try await self.runTrash(self.action ?? "list")
        case .resolve: return try await self.resolve()
        case .remove: try await self.remove()
        }
        return ExitStatus.success
    }

    /// Has the folder's process carry out a request, and waits until it is idle. If there is no
    /// such process, makes a pass in this one.
    private func pass(
        _ request: SyncControl.Request, _ folder: SyncedFolder
    ) async throws -> Int32 {
        let (control, environment) = (SyncControl(folder, self.registry), self.registry.environment)
        guard var report = try await control.send(request) else {
            return try await SyncProcess(folder, pass: request, self.options, self.registry).run()
        }
        let display = SyncDisplay(isQuiet: self.options.flag("quiet"), environment)
        defer { display.end() }
        while report.state.isBusy {
            display.show(report)
            do { try await environment.loops[0].sleep(for: .milliseconds(100)) } catch {}
            report = try await control.send(.status) ?? report.withoutAgent(isPaused: false)
        }
        return Self.finish(report, display)
    }

    /// Shows the result of a pass, and returns the exit status.
    static func finish(_ report: SyncReport, _ display: SyncDisplay) -> Int32 {
        display.show(report, isLast: true)
        return report.state == .upToDate ? ExitStatus.success : ExitStatus.failure
    }

    private func showStatus() async throws -> Int32 {
        var (texts, rows): ([String], [[String]]) = ([], [])
        let isJSON = self.options.flag("json")
        for folder in try await self.selectedFolders() {
            let report = try await self.report(of: folder)
            texts.append(isJSON ? JSONLine.text(report) : report.text(folder))
            rows.append([folder.path, folder.remotePath, report.state.rawValue])
        }
        if rows.isEmpty, !isJSON { ErrorLine.note(Self.noFolders) }
        let isTable = self.verb == .list && !isJSON
        let text = isTable ? ListedRows.text(rows) : texts.joined(separator: isJSON ? "" : "\n")
        return Terminal.write(text, to: .output) ? ExitStatus.success : ExitStatus.failure
    }

    private func report(of folder: SyncedFolder) async throws -> SyncReport {
        var last = (try await self.registry.lastReport(of: folder) ?? SyncReport(folder))
            .withoutAgent(isPaused: folder.isPaused)
        do {
            let control = SyncControl(folder, self.registry)
            return try await control.send(.status, timeout: Self.statusTimeout) ?? last
        } catch {
            (last.state, last.error) = (.error, "\(error)")
            return last
        }
    }

    /// Returns the selected folder, or among several the only one with held changes.
    private func holdingFolder() async throws -> SyncedFolder {
        var holding: [SyncedFolder] = []
        for folder in try await self.selectedFolders()
        where try await self.report(of: folder).awaitsConfirmation {
            holding.append(folder)
        }
        return holding.count == 1 ? holding[0] : try await self.selectedFolder()
    }

    private func resolve() async throws -> Int32 {
        guard let choice = self.options.value("keep").flatMap(ConflictCopy.Choice.init) else {
            throw CommandError.usage("sync resolve requires --keep current or --keep copy")
        }
        let folder = try await self.selectedFolder()
        let path = await self.registry.resolve(self.operands[0])
        let copies = try await self.registry.withFiles { files in
            try ConflictCopy.all(at: path, in: folder, files)
        }
        if copies.isEmpty {
            let kind = try await self.registry.withFiles { files in
                try files.kind(path)
            }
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
        return status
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
        let hasTrash = try await self.registry.withFiles { [registry] files in
            try files.removeTree(registry.directory(of: folder))
            return try folder.removeState(files)
        }
        if hasTrash {
            ErrorLine.note("the local trash stays in \(folder.statePath); you may delete it")
        }
        OutputLine.write("stopped syncing \(TransferText.printable(folder.path)); files are kept")
    }
}
