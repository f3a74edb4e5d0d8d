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
            first: time (UTC), user, what they did, IP address and session. Repeated reads
            of a file within 10 seconds are shown once, with a count. Requires the
            manager role on the whole drive.

              --last N           show only the N most recent entries
              --json             print one JSON object per line; see holdfast help json

            Connection options: holdfast help connection

            """,
        parser: ClientCommand.parser(
            flags: ["json"], values: ["last"], operands: 0...1, operandName: "DRIVE"),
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
            do {
                try await drives.audit(of: drive) { actions in
                    let shown = actions.prefix(left)
                    left -= shown.count
                    status = ListedRows.write(shown, options, json: Line.init, cells: Self.cells)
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

    private struct Line: Encodable {
        let time: String
        let user: String
        let action: String
        let name: String
        let description: String
        let details: [String: String]
        let id: String?
        let count: Int
        let address: String
        let session: String

        init(_ action: AuditedAction) {
            self.time = action.time
            self.user = action.user
            self.action = action.action
            self.name = action.name
            self.description = action.description
            self.details = action.details
            self.id = action.fileID
            self.count = action.count
            self.address = action.address
            self.session = action.session
        }
    }

    private static func cells(_ action: AuditedAction) -> [String] {
        [
            ListTime.text(action.time), action.user, action.description, action.address,
            action.session,
        ]
    }
}
