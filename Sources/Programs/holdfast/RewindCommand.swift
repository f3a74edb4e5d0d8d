import APIDocuments
import FileClient
import Formats
import IORuntime
import Primitives
import Settings

/// `holdfast rewind`: returns a folder or a drive to an earlier time.
enum RewindCommand {
    static let subcommand = Subcommand(
        name: "rewind", summary: TrashCommand.subcommand.summary,
        help: """
            \(Self.verbs.usage(of: "rewind"))

            Return a folder, or your whole drive, to a time whose versions are kept. Deleted
            files come back, moves, renames and edits are reversed, and newer files go to
            the trash. Nothing is deleted permanently, and a rewind prints the command that
            undoes it.

            Without --to, list the recent activity: for each burst of changes, the time just
            before it, the number of changes, and who made them from which device.
            Without --yes, show what would change and what can't be restored.

              --to TIME          a time from that list, '2026-12-24 18:00',
                                 yesterday (at 00:00), 'yesterday 18:00',
                                 2026-12-24T18:00:00+01:00, or an age such as 90m or 2d
              --yes              rewind. It continues on the server if you interrupt it

            Connection options: holdfast help connection

            """,
        verbs: Self.verbs, shared: ClientSettings.optionNames, isForOperators: false)

    private static let verbs: [Verb] = [
        Verb("", "[PATH]", run: Self.run), Verb("", "[PATH] --to TIME [--yes]", run: Self.run),
    ]

    private static func run(_ call: Invocation) async throws {
        let (options, now) = (call.options, call.environment.wallClock)
        let time = try options.pastTime("to", now: now).map { ISOTime.text($0) }
        if let time, let text = options.value("to"), text != ListTime.exact(time) {
            ErrorLine.note("'\(text)' is \(ListTime.exact(time))")
        }
        let drives = try await call.drives()
        let folder = try await drives.file(named: call.operands.first ?? ".")
        guard let time else {
            return Self.show(
                try await drives.fetch(API.getRewindActivity(folder.id, about: folder.path)))
        }
        guard options.flag("yes") else {
            let query = [("to", time), ("limit", "1000")]
            return Self.show(
                try await drives.fetch(
                    API.previewRewind(folder.id, query: query, about: folder.path)))
        }
        let job = try await drives.fetch(
            API.rewind(folder.id, body: .init(to: time), about: folder.path))
        guard let undoTime = job.undoTo else {
            throw FileClientError.malformedResponse(subject: folder.path)
        }
        let isChanged = job.totalItems > 0
        if isChanged {
            ErrorLine.note(
                "to undo: holdfast rewind \(folder.id) --to \(ListTime.exact(undoTime)) --yes")
        }
        try await drives.finish(job, about: folder.path)
        let path = TransferText.printable(folder.path)
        OutputLine.write(
            isChanged ? "rewound \(path) to \(ListTime.exact(time))" : "nothing to rewind")
    }

    private static func show(_ recent: RewindActivityDocument) {
        let rows = recent.activity.map { burst in
            let first = (ISOTime.nanoseconds(of: burst.firstAt) ?? 0) / 1_000_000
            let actions = burst.actions.map { action -> String in
                let device = action.device.isEmpty ? "" : " (\(action.device))"
                let items = action.count == 1 ? action.name : "\(action.count) items"
                return "\(action.username)\(device) \(action.action) \(items)"
            }
            let before = ListTime.exact(ISOTime.text(Timestamp(milliseconds: first - 1)))
            return [before, "\(burst.changes)", actions.joined(separator: ", ")]
        }
        Terminal.write(ListedRows.text(rows), to: .output)
    }

    private static let problems = [
        "purged": "permanently deleted", "moved_out": "moved out of this folder",
        "moved_in": "came from elsewhere, and stays", "version_missing": "version not available",
        "older_version": "gets an earlier version",
    ]

    private static func show(_ plan: RewindDocument) {
        let rows = plan.changes.map { change -> [String] in
            let (now, then) = (change.path ?? "", change.pastPath ?? change.path ?? "")
            if let problem = Self.problems[change.action] {
                return ["warning", "\(then): \(problem)"]
            }
            return change.action == "move" ? ["move", "\(now) -> \(then)"] : [change.action, then]
        }
        Terminal.write(ListedRows.text(rows), to: .output)
        if plan.total > rows.count { OutputLine.write("and \(plan.total - rows.count) more") }
        if plan.mayEvictHistory {
            ErrorLine.note("trash and versions are nearly full, so older ones may be evicted")
        }
        ErrorLine.note(rows.isEmpty ? "nothing has changed since then" : "add --yes to rewind")
    }
}
