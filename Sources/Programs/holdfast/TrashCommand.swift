import FileClient
import IORuntime
import Settings

enum TrashCommand {
    static let subcommand = Subcommand(
        name: "trash", summary: "show and restore what was deleted or overwritten",
        help: """
            holdfast trash [PATH] [--json]
            holdfast trash restore PATH|ID [--name NAME]
            holdfast trash purge PATH|ID --yes
            holdfast trash empty --yes

            Shows what was deleted in your drive, or below PATH, in the last 30 days, the
            latest first: time (UTC), user, size in bytes, ID and path.

            restore  moves a file or folder back to where it was. PATH names the latest
                     deleted one that had this path, also one in a deleted folder. For an
                     older one, give its ID
            purge    deletes it permanently, which gives its space back to the drive
            empty    deletes everything in the trash permanently

              --name NAME        restore it under another name
              --yes              do delete it permanently
              --json             print one JSON object per line; see holdfast help json
            Edges and other settings: holdfast help connection

            """,
        verbs: ["restore", "purge", "empty"],
        parser: ClientCommand.parser(
            flags: ["yes", "json"], values: ["name"], operands: 0...2, operandName: "PATH"),
        run: { options, environment async throws(CommandError) in
            let action = try Action(options)
            let drives = try await ClientCommand.drives(options, environment, for: "trash")
            do throws(FileClientError) {
                switch action {
                case .list(let path):
                    return try await TrashCommand.list(path, drives, isJSON: options.flag("json"))
                case .restore(let name):
                    let file = try await drives.restore(
                        try await drives.deleted(name), name: options.value("name"))
                    Terminal.write("restored \(TransferText.printable(file.path))\n", to: .output)
                    return ExitStatus.done
                case .purge(let name):
                    return try await TrashCommand.purge(
                        try await drives.deleted(name), drives, isCertain: options.flag("yes"))
                case .empty:
                    guard options.flag("yes") else {
                        ErrorLine.write(
                            "everything in the trash would be deleted permanently, and nobody could "
                                + "restore it; add --yes to do that")
                        return ExitStatus.notUnderstood
                    }
                    try await drives.emptyTrash()
                    return ExitStatus.done
                }
            } catch { throw .transfer(error) }
        })

    private enum Action {
        case list(DrivePath?)
        case restore(String)
        case purge(String)
        case empty

        init(_ options: ParsedOptions) throws(CommandError) {
            let words = options.operands
            var option: String?
            switch words.first {
            case "restore", "purge":
                guard words.count == 2 else {
                    throw .usage("trash \(words[0]) needs the PATH or ID of what was deleted")
                }
                let isPurge = words[0] == "purge"
                self = isPurge ? .purge(words[1]) : .restore(words[1])
                option = isPurge ? "yes" : "name"
            case "empty":
                guard words.count == 1 else { throw .usage("trash empty takes no PATH") }
                self = .empty
                option = "yes"
            case let path:
                guard words.count < 2 else { throw .usage("\(words[1]) is one word too many") }
                self = .list(path.map { DrivePath($0) })
                option = "json"
            }
            for name in ["json", "name", "yes"] where options.isGiven(name) && name != option {
                throw .usage("--\(name) does not belong to this use of trash")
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
        _ path: DrivePath?, _ drives: DriveClient, isJSON: Bool
    ) async throws(FileClientError) -> Int32 {
        var isWritten = true
        try await drives.trash(below: path) { trashed in
            isWritten = Terminal.write(
                isJSON ? Self.json(trashed) : Self.text(trashed), to: .output)
            return isWritten
        }
        return isWritten ? ExitStatus.done : ExitStatus.failed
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
        _ file: DriveFile, _ drives: DriveClient, isCertain: Bool
    ) async throws(FileClientError) -> Int32 {
        let path = TransferText.printable(file.path)
        guard isCertain else {
            ErrorLine.write(
                "\(path) (\(TransferText.size(file.sizeBytes))) would be deleted permanently, and "
                    + "nobody could restore it; add --yes to do that")
            return ExitStatus.notUnderstood
        }
        try await drives.purge(file)
        Terminal.write("deleted \(path) permanently\n", to: .output)
        return ExitStatus.done
    }
}

/// Rows of a listing with aligned columns.
enum ListedRows {
    static func text(_ rows: [[String]]) -> String {
        TextTable.lines(rows.map { $0.map(TransferText.printable) }).map { $0 + "\n" }.joined()
    }
}
