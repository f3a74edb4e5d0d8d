import APIDocuments
import FileClient
import IORuntime
import Primitives
import Settings

/// `holdfast audit`: shows a drive's audit log.
enum AuditCommand {
    static let subcommand = Subcommand(
        name: "audit", summary: UserCommand.summary,
        help: """
            Usage: holdfast audit [DRIVE] [--last N] [--json]

            Show the audit log of your drive, or of DRIVE, for the last 90 days, newest
            first: time, user, what they did, IP address and session. Repeated reads
            of a file within 10 seconds are shown once, with a count. Requires the
            manager role on the whole drive.

              --last N           show only the N most recent entries
              --json             print one JSON object per line; see holdfast help json

            Connection options: holdfast help connection

            """,
        parser: ClientCommand.parser(
            flags: ["json"], values: ["last"], operands: 0...1, operandName: "DRIVE"),
        isForOperators: true,
        run: { options, environment in
            let drive = options.operands.first
            if let drive, drive.containsByte("/") || drive.contains(":") {
                throw CommandError.usage(
                    "invalid drive name '\(drive)': the audit log covers a whole drive, not a "
                        + "path")
            }
            let last = try SettingSources(options: options).number("last", in: 1...Int.max)
            let drives = try await ClientCommand.drives(options, environment, for: "audit")
            var left = last ?? .max
            var status = ExitStatus.success
            let log = API.listAudit(
                query: drive.map { [("drive", $0)] } ?? [],
                about: drive.map { "audit log of \($0)" } ?? "audit log")
            do {
                try await drives.pages(of: log) { page in
                    let shown = page.entries.prefix(left)
                    left -= shown.count
                    status = ListedRows.write(shown, options, json: Self.line, cells: Self.cells)
                    return status == ExitStatus.success && left > 0
                }
            } catch FileClientError.refused(let refusal, let subject)
                where refusal.code == "no-such-file"
            {
                let refusal = EdgeRefusal(
                    status: refusal.status, code: "no-such-drive",
                    message: "This drive doesn't exist, or you don't have access to it")
                throw FileClientError.refused(refusal, subject: subject)
            }
            return status
        })

    private static func line(_ entry: AuditDocument.Entry) -> JSONLine.Object {
        [
            "time": entry.time, "user": entry.username, "action": entry.action, "name": entry.name,
            "description": entry.description, "details": Dictionary(entry.details.pairs) { $1 },
            "id": entry.fileID, "count": entry.count, "address": entry.address,
            "session": entry.session,
        ]
    }

    private static func cells(_ entry: AuditDocument.Entry) -> [String] {
        [
            ListTime.text(entry.time), entry.username, entry.description, entry.address,
            entry.session,
        ]
    }
}
