import APIDocuments
import FileClient
import IORuntime
import Settings

enum WhoAmICommand {
    static let subcommand = Subcommand(
        name: "whoami", summary: LoginCommand.subcommand.summary,
        help: """
            Usage: holdfast whoami [--json]

            Show who is signed in, at which server, and how much space they use.

              --json             print one JSON object with the fields user, name, email,
                                 isAdministrator, usedBytes and quotaBytes

            Connection options: holdfast help connection

            """,
        parser: ClientCommand.parser(flags: ["json"], operands: 0...0, operandName: ""),
        run: { options, environment in
            let (client, drives) = try await ClientCommand.signedIn(
                options, environment, for: "whoami")
            let account = try await drives.fetch(API.getAccount(about: "your account"))
            let (user, drive) = (account.user, account.drive)
            let usedBytes = drive.map { $0.fileBytes &+ $0.uploadBytes &+ $0.bucketBytes } ?? 0
            let quota = drive?.quotaBytes.map { " of \(TransferText.size($0))" } ?? ""
            let rows = [
                ["user", user.username + (user.administrator ? " (administrator)" : "")],
                ["name", user.displayName], ["email", user.email],
                ["server", client.options.edges.map(\.description).joined(separator: ", ")],
                ["used", TransferText.size(usedBytes) + quota],
            ]
            let line: JSONLine.Object = [
                "user": user.username, "name": user.displayName, "email": user.email,
                "isAdministrator": user.administrator, "usedBytes": usedBytes,
                "quotaBytes": drive?.quotaBytes,
            ]
            let text =
                options.flag("json")
                ? JSONLine.text(line) : ListedRows.text(rows.filter { !$0[1].isEmpty })
            return ExitStatus.writing(text)
        })
}
