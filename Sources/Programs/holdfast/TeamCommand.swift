import FileClient
import IORuntime
import Settings

/// `holdfast team`: manages teams and their drives.
struct TeamCommand {
    static let subcommand = Subcommand(
        name: "team", summary: UserCommand.summary,
        help: """
            Usage: holdfast team list [--json]
                   holdfast team members TEAM [--json]
                   holdfast team add TEAM USER [--role viewer|uploader|editor|manager]
                   holdfast team remove TEAM USER
                   holdfast team create TEAM [--quota SIZE]
                   holdfast team rename TEAM DISPLAY-NAME
                   holdfast team drive TEAM NAME [--quota SIZE]
                   holdfast team delete TEAM --transfer-to NAME|nobody [--yes]

            A team has a drive of the same name, which its members see in holdfast ls. Team
            managers manage the members. Only administrators can create and delete teams.

              add      add a member, or change their role (default: editor)
              remove   remove a member. Anyone can remove themselves
              drive    create an additional drive for the team
              delete   delete the team permanently; its drives go to NAME, or are deleted

              --quota SIZE       the drive's storage quota
              --json             print one JSON object per line; see holdfast help json

            To share a folder with a team: holdfast share PATH --with TEAM
            Connection options: holdfast help connection

            """,
        verbs: TeamCommand.verbs,
        parser: ClientCommand.parser(
            flags: ["json", "yes"], values: ["role", "quota", "transfer-to"], operands: 1...3,
            operandName: TeamCommand.verbs.joined(separator: "|")),
        run: { options, environment in
            let command = try TeamCommand(options)
            let drives = try await ClientCommand.drives(options, environment, for: "team")
            return try await command.run(drives)
        })

    static let verbs = ["list", "members", "add", "remove", "create", "rename", "drive", "delete"]

    private enum Verb {
        case list
        case members(of: String)
        case add(String, to: String, ShareRole)
        case remove(String, from: String)
        case create(String, quotaBytes: UInt64?)
        case rename(String, to: String)
        case drive(String, of: String, quotaBytes: UInt64?)
        /// If `heir` is `nil`, the drives are deleted.
        case delete(String, heir: String?)
    }

    private let verb: Verb
    private let isJSON: Bool

    init(_ options: ParsedOptions) throws {
        let name = options.operands[0]
        let names = options.operands.dropFirst()
        guard Self.verbs.contains(name) else {
            throw CommandError.unknownCommand(name, of: "team", Self.verbs)
        }
        for (option, verbs) in [
            ("json", ["list", "members"]), ("role", ["add"]), ("quota", ["create", "drive"]),
            ("transfer-to", ["delete"]), ("yes", ["delete"]),
        ] where options.isGiven(option) && !verbs.contains(name) {
            throw CommandError.option(option, requires: verbs.joined(separator: " or "))
        }
        let wanted =
            switch name {
            case "list": ""
            case "add", "remove": "TEAM USER"
            case "drive": "TEAM NAME"
            case "rename": "TEAM DISPLAY-NAME"
            default: "TEAM"
            }
        guard names.count == wanted.split(separator: " ").count else {
            throw CommandError.usage("usage: holdfast team \(name) \(wanted)")
        }
        let team = names.first ?? ""
        let other = names.last ?? ""
        self.isJSON = options.flag("json")
        switch name {
        case "members": self.verb = .members(of: team)
        case "add":
            self.verb = .add(other, to: team, try ShareCommand.role(options, default: .editor))
        case "remove": self.verb = .remove(other, from: team)
        case "create": self.verb = .create(team, quotaBytes: try UserCommand.quota(options))
        case "rename": self.verb = .rename(team, to: other)
        case "drive":
            self.verb = .drive(other, of: team, quotaBytes: try UserCommand.quota(options))
        case "delete":
            self.verb = .delete(team, heir: try UserCommand.heir(options, of: "team delete"))
        default: self.verb = .list
        }
    }

    private func run(_ drives: DriveClient) async throws(FileClientError) -> Int32 {
        switch self.verb {
        case .list: return self.write(try await drives.teams())
        case .members(let team): return self.write(try await drives.team(team).members)
        case .add(let user, let team, let role):
            try await drives.setRole(role, of: user, inTeam: team)
            return ShareCommand.say("\(user) now has the \(role) role in \(team)")
        case .remove(let user, let team):
            try await drives.removeMember(user, ofTeam: team)
            return ShareCommand.say("\(user) is no longer a member of \(team)")
        case .create(let team, let quota):
            try await drives.createTeam(team, quotaBytes: quota)
            return ShareCommand.say(
                "created team \(team) and its drive; add members with holdfast team add \(team) "
                    + "USER")
        case .rename(let team, let title):
            try await drives.renameTeam(team, to: title)
            return ShareCommand.say("changed the display name of \(team)")
        case .drive(let name, let team, let quota):
            try await drives.createDrive(name, ofTeam: team, quotaBytes: quota)
            return ShareCommand.say("created drive \(name) for team \(team)")
        case .delete(let team, let heir):
            try await drives.removeTeam(team, heir: heir)
            return ShareCommand.say(
                "deleted team \(team) and "
                    + (heir.map { "transferred its drives to \($0)" } ?? "its drives"))
        }
    }

    // MARK: - Lists

    private struct Line: Encodable {
        let team: String
        let displayName: String
        let created: String
        let members: Int
    }

    private struct MemberLine: Encodable {
        let user: String
        let role: String
    }

    private func write(_ teams: [TeamDetails]) -> Int32 {
        let text =
            self.isJSON
            ? teams.map {
                JSONLine.text(
                    Line(
                        team: $0.name, displayName: $0.displayName, created: $0.created,
                        members: $0.members.count))
            }.joined()
            : ListedRows.text(
                teams.map { team in
                    let title = team.displayName == team.name ? "" : " (\(team.displayName))"
                    return [team.name + title, team.members.map(\.user).joined(separator: ", ")]
                })
        return Terminal.write(text, to: .output) ? ExitStatus.success : ExitStatus.failure
    }

    private func write(_ members: [TeamDetails.Member]) -> Int32 {
        let text =
            self.isJSON
            ? members.map { JSONLine.text(MemberLine(user: $0.user, role: $0.role)) }.joined()
            : ListedRows.text(members.map { [$0.user, $0.role] })
        return Terminal.write(text, to: .output) ? ExitStatus.success : ExitStatus.failure
    }
}
