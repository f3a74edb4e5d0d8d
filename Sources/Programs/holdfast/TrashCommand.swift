import APIDocuments
import FileClient
import HTTPSyntax
import IORuntime
import Settings

enum TrashCommand {
    static let subcommand = Subcommand(
        name: "trash", summary: "list and restore old versions and deleted files",
        help: """
            \(Self.verbs.usage(of: "trash"))

            List what was deleted from your drive, or from PATH, and is still kept, newest
            first: time, user, size in bytes, ID and path.

            \(Self.verbs.summaries)

              --name NAME        restore under a different name
              --yes              confirm permanent deletion
              --json             print one JSON object per line; see holdfast help json

            Connection options: holdfast help connection

            """,
        verbs: Self.verbs, shared: ClientSettings.optionNames, isForOperators: false)

    private static let verbs: [Verb] = [
        Verb("[list]", "[PATH] [--json]", run: Self.list),
        Verb(
            "restore", "PATH|ID [--name NAME]",
            help: "restore a file or folder to its original location. PATH selects the most "
                + "recent deletion at that path, even inside a deleted folder; use the ID for "
                + "an earlier one"
        ) { call in
            let drives = try await call.drives()
            let deleted = try await drives.deleted(drives.resolve(call.operands[0]).description)
            let file = try await drives.restore(deleted, name: call.options.value("name"))
            OutputLine.write("restored \(TransferText.printable(file.path))")
        },
        Verb(
            "purge", "PATH|ID [--yes]",
            help: "delete a file or folder permanently, freeing its space", run: Self.purge),
        Verb("empty", "[--yes]", help: "permanently delete everything in your own drive's trash") {
            call in
            let drives = try await call.drives()
            try Self.confirm("everything in your own drive's trash", call.options)
            try await drives.send(API.emptyTrash(about: "trash"))
            OutputLine.write("emptied your own drive's trash")
        },
    ]

    private static func list(_ call: Invocation) async throws {
        let (text, drives) = (call.operands.first, try await call.drives())
        var path: DrivePath?
        if let text { path = DrivePath(try await drives.resolve(text).description) }
        var (status, isEmpty) = (ExitStatus.success, true)
        try await drives.trash(below: path) { trashed in
            isEmpty = isEmpty && trashed.isEmpty
            status = ListedRows.write(trashed, call.options, json: Self.line, cells: Self.cells)
            return status == ExitStatus.success
        }
        if isEmpty, let text {
            do throws(FileClientError) {
                _ = try await drives.file(named: text)
            } catch {
                guard error.isNotFound else { throw error }
                // It may be a mistyped verb, or inside a deleted folder.
                let file = try await drives.deleted(drives.resolve(text).description)
                ErrorLine.note("\(text) was deleted with its folder; its ID is \(file.id)")
                return
            }
        }
        if isEmpty { ErrorLine.note("nothing from \(text ?? "your own drive") is in the trash") }
        if text == nil, !call.options.flag("json") {
            ErrorLine.note("for a team drive or a shared folder, run holdfast trash list PATH")
        }
        try ExitStatus.check(status)
    }

    private static func line(_ item: FileDocument) -> JSONLine.Object {
        [
            "id": item.id, "path": item.path, "isFolder": item.isFolder,
            "sizeBytes": item.sizeBytes, "deleted": item[.deletedAt], "deletedBy": item[.deletedBy],
        ]
    }

    private static func cells(_ item: FileDocument) -> [String] {
        [
            ListTime.text(item[.deletedAt] ?? ""), item[.deletedBy] ?? "", "\(item.sizeBytes)",
            item.id, item.path + (item.isFolder ? "/" : ""),
        ]
    }

    private static func purge(_ call: Invocation) async throws {
        let drives = try await call.drives()
        let file = try await drives.deleted(drives.resolve(call.operands[0]).description)
        try Self.confirm("\(file.path) (\(TransferText.size(file.sizeBytes)))", call.options)
        // A retry after a lost response finds the item already gone.
        try await drives.send(API.purgeFile(file.id, about: file.path), accepting: [.notFound])
        OutputLine.write("deleted \(TransferText.printable(file.path)) permanently")
    }

    /// Throws unless `--yes` confirms that `what` is to be deleted.
    static func confirm(_ what: String, _ options: ParsedOptions) throws {
        guard options.flag("yes") else {
            throw CommandError.usage("this would permanently delete \(what); add --yes to confirm")
        }
    }
}
