import APIDocuments
import FileClient
import Formats
import IORuntime
import Settings

/// `holdfast mail`: shows and changes which email the signed-in user gets.
enum MailCommand {
    static let subcommand = Subcommand(
        name: "mail", summary: LoginCommand.subcommand.summary,
        help: """
            Usage: holdfast mail [OPTIONS] [--json]

            Show or choose which email you get at your confirmed address. Changes to your
            password, address, keys and two-factor authentication are always sent.

              --shares on|off    shares and team drives that you haven't seen yet
              --files on|off     files that arrived through your file requests
              --sign-ins on|off  new sign-ins to your account
              --health on|off    failing health checks, for administrators

            To set up the mail server: holdfast config list mail
            Connection options: holdfast help connection

            """,
        parser: ClientCommand.parser(
            flags: ["json"], values: Self.topics, operands: 0...0, operandName: ""),
        run: { options, environment in
            let given = SettingSources(options: options)
            let changes = try Requests.MailPreferences(
                shares: given.isOn("shares"), files: given.isOn("files"),
                signIns: given.isOn("sign-ins"), health: given.isOn("health"))
            let drives = try await ClientCommand.drives(options, environment, for: "mail")
            let subject = "your email preferences"
            let found = try await drives.fetch(
                changes.json == [:]
                    ? API.getMailPreferences(about: subject)
                    : API.changeMailPreferences(body: changes, about: subject))
            if !found.available { ErrorLine.note("this server isn't set up to send email") }
            let rows = zip(Self.topics, [found.shares, found.files, found.signIns, found.health])
                .map { [$0, $1 ? "on" : "off"] }
            let line: JSONLine.Object = [
                "available": found.available, "shares": found.shares, "files": found.files,
                "signIns": found.signIns, "health": found.health,
            ]
            let text = options.flag("json") ? JSONLine.text(line) : ListedRows.text(rows)
            return ExitStatus.writing(text)
        })

    private static let topics = ["shares", "files", "sign-ins", "health"]
}
