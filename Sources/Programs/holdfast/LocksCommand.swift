import APIDocuments
import FileClient
import IORuntime
import Settings

/// `holdfast locks`: lists and breaks the locks that WebDAV clients hold.
enum LocksCommand {
    static let subcommand = Subcommand(
        name: "locks", summary: StatCommand.subcommand.summary,
        help: """
            \(Self.verbs.usage(of: "locks"))

            List the locks on a file or folder in a drive, and on everything in it: expiry,
            user and path. Office applications lock the files that they open over
            WebDAV. Nobody else can change, move or delete a locked file.

              --break            release these locks. Their holders may be unable to save.
                                 Requires the manager role for other users' locks
              --json             print one JSON object per line, with the fields id, path,
                                 user and expires

            Connection options: holdfast help connection

            """,
        verbs: Self.verbs, shared: ClientSettings.optionNames, isForOperators: false)

    private static let verbs: [Verb] = [
        Verb("", "PATH [--json]", run: Self.run), Verb("", "PATH --break", run: Self.run),
    ]

    private struct Line: Encodable {
        let id: String
        let path: String
        let user: String
        let expires: String
    }

    private static func run(_ call: Invocation) async throws {
        let (options, drives) = (call.options, try await call.drives())
        var lines: [Line] = []
        let file = try await drives.file(named: call.operands[0])
        for lock in try await drives.fetch(API.listLocks(file.id, about: file.path)).elements {
            let path = try await drives.existing(lock.fileID).path
            if options.flag("break") {
                do throws {
                    try await drives.send(API.deleteLock(lock.fileID, lock.id, about: path))
                } catch FileClientError.refused(let refusal, _) where refusal.code == "no-such-lock"
                {}
                // Report each at once, because a later one may be refused.
                try OutputLine.report("unlocked \(path) (\(lock.lockedBy))")
            }
            lines.append(
                Line(id: lock.id, path: path, user: lock.lockedBy, expires: lock.expiresAt))
        }
        guard options.flag("break") else {
            return try call.list(lines, json: \.self) {
                [ListTime.text($0.expires), $0.user, $0.path]
            }
        }
        if lines.isEmpty { ErrorLine.note("nothing is locked") }
    }
}
