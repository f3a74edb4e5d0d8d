import FileClient
import IORuntime
import Settings

enum TrashCommand {
    static let subcommand = Subcommand(
        name: "trash", summary: "list and restore old versions and deleted files",
        help: """
            Usage: holdfast trash [list] [PATH] [--json]
                   holdfast trash restore PATH|ID [--name NAME]
                   holdfast trash purge PATH|ID --yes
                   holdfast trash empty --yes

            List what was deleted from your drive, or from PATH, in the last 30 days, newest
            first: time (UTC), user, size in bytes, ID and path.

              restore  restore a file or folder to its original location. PATH selects the
                       most recent deletion at that path, even inside a deleted folder; use
                       the ID for an earlier one
              purge    delete a file or folder permanently, freeing its space
              empty    delete everything in the trash permanently

              --name NAME        restore under a different name
              --yes              confirm permanent deletion
              --json             print one JSON object per line; see holdfast help json

            Connection options: holdfast help connection

            """,
        verbs: ["list", "restore", "purge", "empty"],
        parser: ClientCommand.parser(
            flags: ["yes", "json"], values: ["name"], operands: 0...2, operandName: "PATH"),
        run: { options, environment in
            let action = try Action(options)
            let drives = try await ClientCommand.drives(options, environment, for: "trash")
            switch action {
            case .list(let path):
                return try await TrashCommand.list(path, drives, isJSON: options.flag("json"))
            case .restore(let name):
                let file = try await drives.restore(
                    try await drives.deleted(drives.resolve(name).description),
                    name: options.value("name"))
                Terminal.write("restored \(TransferText.printable(file.path))\n", to: .output)
                return ExitStatus.success
            case .purge(let name):
                return try await TrashCommand.purge(
                    try await drives.deleted(drives.resolve(name).description), drives,
                    isConfirmed: options.flag("yes"))
            case .empty:
                guard options.flag("yes") else {
                    ErrorLine.write(
                        "this would permanently delete everything in the trash; add --yes to "
                            + "confirm")
                    return ExitStatus.usage
                }
                try await drives.emptyTrash()
                return ExitStatus.success
            }
        })

    private enum Action {
        case list(String?)
        case restore(String)
        case purge(String)
        case empty

        init(_ options: ParsedOptions) throws {
            let words = options.operands
            var option: String?
            switch words.first {
            case "restore", "purge":
                guard words.count == 2 else {
                    throw CommandError.usage("trash \(words[0]) requires a PATH or ID")
                }
                let isPurge = words[0] == "purge"
                self = isPurge ? .purge(words[1]) : .restore(words[1])
                option = isPurge ? "yes" : "name"
            case "empty":
                guard words.count == 1 else {
                    throw CommandError.usage("trash empty takes no PATH")
                }
                self = .empty
                option = "yes"
            case "list":
                self = .list(words.dropFirst().first)
                option = "json"
            case let path:
                guard words.count < 2 else {
                    throw CommandError.unknownCommand(
                        words[0], of: "trash", TrashCommand.subcommand.verbs)
                }
                self = .list(path)
                option = "json"
            }
            for name in ["json", "name", "yes"] where options.isGiven(name) && name != option {
                throw CommandError.usage(
                    "option '--\(name)' cannot be used with this form of trash")
            }
        }
    }

    private struct Line: Encodable {
        let id: String
        let path: String
        let isFolder: Bool
        let sizeBytes: UInt64
        let deleted: String
        let deletedBy: String
    }

    private static func list(
        _ text: String?, _ drives: DriveClient, isJSON: Bool
    ) async throws(FileClientError) -> Int32 {
        var path: DrivePath?
        if let text { path = DrivePath(try await drives.resolve(text).description) }
        var (isWritten, isEmpty) = (true, true)
        try await drives.trash(below: path) { trashed in
            isEmpty = isEmpty && trashed.isEmpty
            isWritten = Terminal.write(
                isJSON ? Self.json(trashed) : Self.text(trashed), to: .output)
            return isWritten
        }
        if isEmpty, let text {
            do throws(FileClientError) { _ = try await drives.file(named: text) } catch {
                guard error.isNotFound else { throw error }
                // It may be a mistyped verb, or inside a deleted folder.
                let file = try await drives.deleted(drives.resolve(text).description)
                ErrorLine.note("\(text) was deleted with its folder; its ID is \(file.id)")
                return ExitStatus.success
            }
        }
        if isEmpty { ErrorLine.note("nothing from \(text ?? "your own drive") is in the trash") }
        if text == nil, !isJSON {
            ErrorLine.note("for a team drive or a shared folder, run holdfast trash list PATH")
        }
        return isWritten ? ExitStatus.success : ExitStatus.failure
    }

    private static func json(_ trashed: [TrashedFile]) -> String {
        trashed.map {
            JSONLine.text(
                Line(
                    id: $0.file.id, path: $0.file.path, isFolder: $0.file.isFolder,
                    sizeBytes: $0.file.sizeBytes, deleted: $0.deleted, deletedBy: $0.deletedBy))
        }.joined()
    }

    private static func text(_ trashed: [TrashedFile]) -> String {
        ListedRows.text(
            trashed.map {
                [
                    ListTime.text($0.deleted), $0.deletedBy, "\($0.file.sizeBytes)", $0.file.id,
                    $0.file.path + ($0.file.isFolder ? "/" : ""),
                ]
            })
    }

    private static func purge(
        _ file: DriveFile, _ drives: DriveClient, isConfirmed: Bool
    ) async throws(FileClientError) -> Int32 {
        let path = TransferText.printable(file.path)
        guard isConfirmed else {
            ErrorLine.write(
                "this would permanently delete \(path) (\(TransferText.size(file.sizeBytes))); "
                    + "add --yes to confirm")
            return ExitStatus.usage
        }
        try await drives.purge(file)
        Terminal.write("deleted \(path) permanently\n", to: .output)
        return ExitStatus.success
    }
}

/// Formats a listing with aligned columns.
enum ListedRows {
    static func text(_ rows: [[String]]) -> String {
        TextTable.lines(rows.map { $0.map(TransferText.printable) }).map { $0 + "\n" }.joined()
    }
}
