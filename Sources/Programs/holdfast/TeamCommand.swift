import APIDocuments
import FileClient
import IORuntime
import Settings

/// `holdfast team`: manages teams and their drives.
enum TeamCommand {
    static let subcommand = Subcommand(
        name: "team", summary: UserCommand.summary,
        help: """
            \(Self.verbs.usage(of: "team"))

            A team has a drive of the same name, which its members see in holdfast ls /. Its
            managers manage the members. Only administrators can create and delete teams.

            \(Self.verbs.summaries)

              --quota SIZE       the drive's storage quota

            To share a folder with a team: holdfast share PATH TEAM
            Connection options: holdfast help connection

            """,
        verbs: Self.verbs, shared: ClientSettings.optionNames)

    private static let verbs: [Verb] = [
        Verb("list") { call in
            let teams = try await call.drives().list(
                API.listTeams(about: "list of teams"), \.elements)
            try call.list(teams, json: Self.line, cells: Self.cells)
        },
        Verb("members", "TEAM") { call in
            let members = try await Self.team(call).members
            let line = { (member: TeamDocument.Member) in
                ["user": member.username, "role": member.role]
            }
            try call.list(members, json: line) { [$0.username, $0.role] }
        },
        Verb(
            "add", "TEAM USER [--role viewer|uploader|editor|manager]",
            help: "add a member, or change their role (default: editor)"
        ) { call in
            let (team, user) = (call.operands[0], call.operands[1])
            let role = try ShareCommand.role(call.options, default: .editor)
            try await call.drives().send(
                API.setMember(
                    team, user, body: .init(role: role.rawValue),
                    about: "\(user) in the team \(team)"))
            try OutputLine.report("\(user) now has the \(role) role in \(team)")
        },
        Verb("remove", "TEAM USER", help: "remove a member. Anyone can remove themselves") { call in
            let (team, user) = (call.operands[0], call.operands[1])
            try await call.drives().send(
                API.removeMember(team, user, about: "\(user) in the team \(team)"))
            try OutputLine.report("\(user) is no longer a member of \(team)")
        },
        Verb("create", "TEAM [--quota SIZE]") { call in
            let (team, quota) = (call.operands[0], try UserCommand.quota(call.options))
            try await call.drives().send(
                API.createTeam(body: .init(name: team, quotaBytes: quota), about: "team \(team)"))
            try OutputLine.report(
                "created team \(team) and its drive; add members with holdfast team add \(team) "
                    + "USER")
        }.unless(.alreadyExists) { call in
            try await Self.exists(call)
        },
        Verb("rename", "TEAM DISPLAY-NAME") { call in
            let (team, name) = (call.operands[0], call.operands[1])
            try await call.drives().send(
                API.changeTeam(team, body: .init(displayName: name), about: "team \(team)"))
            try OutputLine.report("changed the display name of \(team)")
        },
        Verb("links", "TEAM on|off", help: "let editors create links; off suspends their links") {
            call in
            let team = call.operands[0]
            guard let isOn = ["on": true, "off": false][call.operands[1]] else {
                throw CommandError.usage("expected on or off, not '\(call.operands[1])'")
            }
            try await call.drives().send(
                API.changeTeam(team, body: .init(memberLinks: isOn), about: "team \(team)"))
            try OutputLine.report(
                "\(isOn ? "editors and" : "only") managers of \(team) can create links")
        },
        Verb("drive", "TEAM NAME [--quota SIZE]", help: "create an additional drive for the team") {
            call in
            let (team, name) = (call.operands[0], call.operands[1])
            let drive = Requests.NewDrive(
                name: name, quotaBytes: try UserCommand.quota(call.options))
            try await call.drives().send(API.createDrive(team, body: drive, about: "drive \(name)"))
            try OutputLine.report("created drive \(name) for team \(team)")
        }.unless(.alreadyExists) { call in
            let team = call.operands[0]
            let drives = API.listDrives(query: [("owner", team)], about: "drives of \(team)")
            return try await call.drives().list(drives, \.elements).map(\.name).contains(
                call.operands[1])
        },
        Verb(
            "delete", "TEAM --transfer-to NAME|nobody [--yes]",
            help: "delete the team permanently; its drives go to NAME, or are deleted"
        ) { call in
            let (team, newOwner) = (call.operands[0], try UserCommand.newOwner(call))
            try await call.drives().send(
                API.deleteTeam(
                    team, query: [("new_owner", newOwner ?? "nobody")], about: "team \(team)"))
            let drives = newOwner.map { "transferred its drives to \($0)" } ?? "its drives"
            try OutputLine.report("deleted team \(team) and \(drives)")
        }.unless(.alreadyAbsent) { call in
            try await !Self.exists(call)
        },
    ]

    private static func team(_ call: Invocation) async throws -> TeamDocument {
        try await call.drives().fetch(
            API.getTeam(call.operands[0], about: "team \(call.operands[0])"))
    }

    /// Returns whether `team list` would show the team.
    private static func exists(_ call: Invocation) async throws -> Bool {
        do { _ = try await Self.team(call) } catch FileClientError.refused(let refusal, _)
            where refusal.code == "no-such-team"
        {
            return false
        }
        return true
    }

    // MARK: - Lists

    private static func line(_ team: TeamDocument) -> JSONLine.Object {
        [
            "team": team.name, "displayName": team.displayName, "created": team.createdAt,
            "members": team.members.count,
        ]
    }

    private static func cells(_ team: TeamDocument) -> [String] {
        let title = team.displayName == team.name ? "" : " (\(team.displayName))"
        return [team.name + title, team.members.map(\.username).joined(separator: ", ")]
    }
}
