import APIDocuments
import FileClient
import IORuntime
import Primitives
import Settings

struct ShareCommand {
    static let subcommand = Subcommand(
        name: "share", summary: "share files with others, and see who locks them",
        help: """
            Usage: holdfast share PATH [--json]
                   holdfast share PATH --with NAME [--role ROLE] [--expires DURATION]
                   holdfast share PATH --revoke NAME
                   holdfast share --with-me|--by-me [--json]
                   holdfast share accept|decline NAME|ID

            Without options, list who has access to a file or folder: user, role, time of
            the grant (UTC), and the folder that grants it. A role on a folder applies to
            everything in it. To share without an account, see holdfast link --help.
            What others share with you appears in your sync clients once you accept it.

              --with NAME        grant a role to a user or team, or change their role:
                                   viewer    can read (default)
                                   uploader  can add files to a folder, but not see it
                                   editor    can read, write, delete and restore
                                   manager   can also share and delete permanently
              --expires DURATION revoke the role after a time, such as 12h or 30d, or never
              --revoke NAME      remove the role of a user or team
              --with-me          list what is shared with you
              --by-me            list what you have shared
              --json             print one JSON object per line; see holdfast help json

            Connection options: holdfast help connection

            """,
        parser: ClientCommand.parser(
            flags: ["with-me", "by-me", "json"], values: ["with", "role", "expires", "revoke"],
            operands: 0...2, operandName: "PATH"),
        run: { options, environment in
            let command = try ShareCommand(options, now: environment.wallClock)
            let drives = try await ClientCommand.drives(options, environment, for: "share")
            return try await command.run(drives)
        })

    private enum Action {
        case withMe
        case byMe
        case show(String)
        case share(String, with: String, ShareRole, expires: Timestamp??)
        case answer(String, isAccepted: Bool)
        case revoke(String, from: String)
    }

    private let action: Action
    private let options: ParsedOptions

    private static let expiresSecondsRange: ClosedRange<Int64> = 1...(3_650 * 86_400)

    init(_ options: ParsedOptions, now: Timestamp) throws {
        self.options = options
        let given = ["with", "revoke", "with-me", "by-me"].filter { options.isGiven($0) }
        guard given.count < 2 else {
            throw CommandError.usage(
                "options '--\(given[0])' and '--\(given[1])' cannot be used together")
        }
        for option in ["role", "expires"] where options.isGiven(option) && given != ["with"] {
            throw CommandError.option(option, requires: "--with")
        }
        if options.operands.count == 2 {
            let (verb, name) = (options.operands[0], options.operands[1])
            guard ["accept", "decline"].contains(verb), given.isEmpty else {
                throw CommandError.usage("unexpected argument '\(name)'")
            }
            self.action = .answer(name, isAccepted: verb == "accept")
            return
        }
        if let list = given.first, list.hasSuffix("-me") {
            guard options.operands.isEmpty else {
                throw CommandError.usage("--\(list) takes no PATH")
            }
            self.action = list == "by-me" ? .byMe : .withMe
            return
        }
        guard let path = options.operands.first else {
            throw CommandError.usage("missing argument PATH; or pass --with-me or --by-me")
        }
        if options.flag("json"), let option = given.first {
            throw CommandError.usage("option '--json' cannot be used with --\(option)")
        }
        if let user = options.value("with") {
            self.action = .share(
                path, with: user, try Self.role(options, default: .viewer),
                expires: try Self.expiry(options, now: now))
        } else if let user = options.value("revoke") {
            self.action = .revoke(path, from: user)
        } else {
            self.action = .show(path)
        }
    }

    private static func expiry(_ options: ParsedOptions, now: Timestamp) throws -> Timestamp?? {
        guard options.value("expires") != "never" else { return .some(nil) }
        let sources = SettingSources(options: options)
        guard let seconds = try sources.seconds("expires", in: Self.expiresSecondsRange) else {
            return nil
        }
        return now + .seconds(seconds)
    }

    /// Parses `--role`, or returns `fallback` if the option is absent.
    static func role(_ options: ParsedOptions, default fallback: ShareRole) throws -> ShareRole {
        guard let text = options.value("role") else { return fallback }
        guard let role = ShareRole(rawValue: text) else {
            throw CommandError.usage(
                "--role: invalid value '\(text)': expected viewer, uploader, editor or manager")
        }
        return role
    }

    func run(_ drives: DriveClient) async throws -> Int32 {
        switch self.action {
        case .withMe: return self.write(try await drives.sharedWithMe())
        case .byMe: return self.write(try await drives.sharedByMe(), owner: nil)
        case .show(let path):
            let file = try await drives.file(named: path)
            return self.write(try await drives.grants(on: file), owner: file.owner)
        case .share(let path, let user, let role, let expires):
            let file = try await drives.file(named: path)
            try await drives.share(file, with: user, as: role, expires: expires)
            return Self.say("\(user) now has the \(role) role on \(file.path)")
        case .answer(let name, let isAccepted):
            return try await Self.answer(name, isAccepted: isAccepted, drives)
        case .revoke(let path, let user):
            let file = try await drives.file(named: path)
            let left = try await drives.unshare(file, from: user)
            guard let other = left.first else {
                return Self.say("\(user) has no access to \(file.path)")
            }
            ErrorLine.write(
                "\(user) still has access to \(file.path) as \(other.role) of "
                    + "\(other.through.path): holdfast share \(other.through.path) --revoke "
                    + user)
            return ExitStatus.failure
        }
    }

    private static func answer(
        _ name: String, isAccepted: Bool, _ drives: DriveClient
    ) async throws(FileClientError) -> Int32 {
        let files = try await drives.sharedWithMe().map(\.file).filter {
            [$0.id, $0.path, $0.name, $0.name + "/"].contains(name)
        }
        guard let file = files.first, files.allSatisfy({ $0.id == file.id }) else {
            ErrorLine.write(
                (files.isEmpty ? "no share is named" : "several shares are named")
                    + " '\(name)'; holdfast share --with-me lists their IDs")
            return ExitStatus.failure
        }
        try await drives.answerShare(of: file.id, isAccepted: isAccepted)
        return Self.say("\(isAccepted ? "Accepted" : "Declined") \(file.name)")
    }

    private static func say(_ text: String) -> Int32 {
        Terminal.write(TransferText.printable(text) + "\n", to: .output)
            ? ExitStatus.success : ExitStatus.failure
    }

    // MARK: - Lists

    private typealias Row = (json: JSONLine.Object, cells: [String])

    /// - Parameter owner: The owner to list before the grants, if any.
    private func write(_ grants: [GrantDocument], owner: String?) -> Int32 {
        var rows = grants.map { grant -> Row in
            let (user, path) = (grant.username, grant.through.path)
            let json: JSONLine.Object = [
                "user": user, "role": grant.role, "path": path, "granted": grant.grantedAt,
                "grantedBy": grant.grantedBy, "expires": grant.expiresAt,
            ]
            let until = grant.expiresAt.map { " (until \(ListTime.text($0)))" } ?? ""
            return (json, [user, grant.role, ListTime.text(grant.grantedAt), path + until])
        }
        if let owner { rows.insert((["user": owner, "role": "owner"], [owner, "owner"]), at: 0) }
        return ListedRows.write(rows, self.options, json: \.json, cells: \.cells)
    }

    private func write(_ shares: [ShareDocument]) -> Int32 {
        let rows = shares.map { share -> Row in
            let (file, role) = (share.file, share.file[.role] ?? "")
            let json: JSONLine.Object = [
                "id": file.id, "path": file.path, "name": file.name, "isFolder": file.isFolder,
                "role": role, "shared": share.sharedAt, "sharedBy": share.sharedBy,
                "team": share.team, "state": share.state,
            ]
            var name = file.name + (file.isFolder ? "/" : "")
            if let team = share.team { name += " (with \(team))" }
            if share.state != "accepted" { name += " (\(share.state))" }
            return (json, [share.sharedBy, role, ListTime.text(share.sharedAt), file.path, name])
        }
        return ListedRows.write(rows, self.options, json: \.json, cells: \.cells)
    }
}
