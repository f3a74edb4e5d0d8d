import APIDocuments
import FileClient
import IORuntime
import Primitives
import Settings

struct ShareCommand {
    static let subcommand = Subcommand(
        name: "share", summary: LinkCommand.subcommand.summary,
        help: """
            Usage: holdfast share PATH [--json]
                   holdfast share PATH [--with] NAME [--role ROLE] [--expires TIME]
                   holdfast unshare PATH NAME
                   holdfast share --with-me|--by-me [--json]
                   holdfast share accept|decline NAME|ID

            With only PATH, list who has access to a file or folder: user or link, role,
            time (UTC), and the folder that grants it. A role on a folder applies to
            everything in it. To share without an account, see holdfast help drives.
            What others share with you appears in your sync clients once you accept it.

              --role ROLE        the role that the user or team NAME gets:
                                   viewer    can read (default)
                                   uploader  can add files to a folder, but not see it
                                   editor    can read, write, delete and restore
                                   manager   can also share and delete permanently
              --expires TIME     revoke after 12h, 1w, the day 2027-01-31 (UTC), or never
              --with-me          list what is shared with you
              --by-me            list what you have shared
              --json             print one JSON object per line; see holdfast help json

            Connection options: holdfast help connection

            """,
        parser: ClientCommand.parser(
            flags: ["with-me", "by-me", "json"], values: ["with", "role", "expires"],
            operands: 0...2, operandName: "PATH"),
        run: { options, environment in
            let command = try ShareCommand(options, now: environment.wallClock)
            let drives = try await ClientCommand.drives(options, environment, for: "share")
            return try await command.run(drives)
        })

    static let unshare = Subcommand(
        name: "unshare", summary: LinkCommand.subcommand.summary,
        help: """
            Usage: holdfast unshare PATH NAME

            Remove the role of a user or team on a file or folder. Fails if they still
            have a role on a folder above it. They keep any access that they have through
            a team or a link. For links, see holdfast help drives.

            Connection options: holdfast help connection

            """,
        parser: ClientCommand.parser(operands: 2...2, operandName: "PATH or NAME"),
        run: { options, environment in
            let drives = try await ClientCommand.drives(options, environment, for: "unshare")
            let file = try await drives.file(named: options.operands[0])
            let user = options.operands[1]
            guard let other = try await drives.unshare(file, from: user).first else {
                return Self.say(
                    "\(user) has no role of their own on \(file.path); to see who has access: "
                        + "holdfast share \(ClientCommand.operand(file.path, id: file.id))")
            }
            let folder = ClientCommand.operand(other.through.path, id: other.through.id)
            throw CommandError.failed(
                "\(user) still has access to \(file.path) as \(other.role) of "
                    + "\(other.through.path): holdfast unshare \(folder) \(user)")
        })

    private enum Action {
        case withMe
        case byMe
        case show(String)
        case share(String, with: String, ShareRole, expires: Timestamp??)
        case answer(String, isAccepted: Bool)
    }

    private let action: Action
    private let options: ParsedOptions

    private static let expiresSecondsRange: ClosedRange<Int64> = 1...(3_650 * 86_400)

    init(_ options: ParsedOptions, now: Timestamp) throws {
        self.options = options
        let given = ["with", "with-me", "by-me"].filter { options.isGiven($0) }
        guard given.count < 2 else {
            throw CommandError.usage(
                "options '--\(given[0])' and '--\(given[1])' cannot be used together")
        }
        let second = options.operands.dropFirst().first
        if let second, !given.isEmpty {
            throw CommandError.usage("unexpected argument '\(second)'")
        }
        let isAnswer = second != nil && ["accept", "decline"].contains(options.operands[0])
        let user = isAnswer ? nil : second ?? options.value("with")
        for option in ["role", "expires"] where options.isGiven(option) && user == nil {
            throw CommandError.option(option, requires: "a user or team")
        }
        if isAnswer, let second {
            self.action = .answer(second, isAccepted: options.operands[0] == "accept")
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
        if let user {
            if options.flag("json") { throw CommandError.option("json", requires: "a listing") }
            self.action = .share(
                path, with: user, try Self.role(options, default: .viewer),
                expires: try Self.expiry(options, now: now))
        } else {
            self.action = .show(path)
        }
    }

    private static func expiry(_ options: ParsedOptions, now: Timestamp) throws -> Timestamp?? {
        guard options.value("expires") != "never" else { return .some(nil) }
        guard let seconds = try options.lifetime(in: Self.expiresSecondsRange, from: now) else {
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
        case .byMe:
            let grants = try await drives.sharedByMe()
            return self.write(rows: grants.map { Self.row(of: $0) })
        case .show(let path):
            let file = try await drives.file(named: path)
            return self.write(try await drives.accessList(of: file), of: file)
        case .share(let path, let user, let role, let expires):
            let file = try await drives.file(named: path)
            try await drives.share(file, with: user, as: role, expires: expires)
            // The recipient may not see the folders above the item, so their path differs.
            return Self.say(
                "\(user) now has the \(role) role on \(file.path), and finds it with "
                    + "holdfast share --with-me")
        case .answer(let name, let isAccepted):
            return try await Self.answer(name, isAccepted: isAccepted, drives)
        }
    }

    private static func answer(
        _ name: String, isAccepted: Bool, _ drives: DriveClient
    ) async throws(FileClientError) -> Int32 {
        let files = try await drives.sharedWithMe().map(\.file).filter {
            [$0.id, "/\($0.id)", $0.path, "/\($0.path)", $0.name, "\($0.name)/"].contains(name)
        }
        guard let file = files.first, files.allSatisfy({ $0.id == file.id }) else {
            ErrorLine.write(
                (files.isEmpty ? "no share is named" : "several shares are named")
                    + " '\(name)'; holdfast share --with-me lists their IDs")
            return ExitStatus.failure
        }
        try await drives.answerShare(of: file.id, isAccepted: isAccepted)
        return Self.say(
            isAccepted
                ? "accepted '\(file.name)'; your path to it is /\(file.path)"
                : "declined '\(file.name)'")
    }

    private static func say(_ text: String) -> Int32 {
        ExitStatus.writing(TransferText.printable(text) + "\n")
    }

    // MARK: - Lists

    private typealias Row = (json: JSONLine.Object, cells: [String])

    private func write(_ access: AccessListDocument, of file: FileDocument) -> Int32 {
        let owner: JSONLine.Object = ["user": access.owner, "role": "owner"]
        var rows: [Row] = [(json: owner, cells: [access.owner, "owner"])]
        rows += access.grants.map { Self.row(of: $0) }
        for linked in access.linkedFolders.reversed() {
            rows += Self.rows(of: linked.links, at: linked.folder.path)
        }
        rows += Self.rows(of: access.links, at: file.path)
        if !access.complete {
            ErrorLine.note(
                "your role is \(access.role); there may be shares or links that you can't see")
        }
        return self.write(rows: rows)
    }

    private static func row(of grant: GrantDocument) -> Row {
        let (user, path) = (grant.username, grant.through.path)
        let json: JSONLine.Object = [
            "user": user, "role": grant.role, "path": path, "granted": grant.grantedAt,
            "grantedBy": grant.grantedBy, "expires": grant.expiresAt,
        ]
        let until = grant.expiresAt.map { " (until \(ListTime.text($0)))" } ?? ""
        return (json, [user, grant.role, ListTime.text(grant.grantedAt), path + until])
    }

    /// Leaves out inactive links, which give nobody access.
    private static func rows(of links: [ShareLinkDocument], at path: String) -> [Row] {
        links.filter { $0.status == "active" }.map { listed -> Row in
            let link = listed.settings
            let json: JSONLine.Object = [
                "link": link.id, "role": link.role, "path": path, "granted": link.createdAt,
                "grantedBy": link.createdBy, "expires": link.expiresAt,
            ]
            let who = link.password ? "(link with password)" : "(anyone with the link)"
            let until = link.expiresAt.map { " (until \(ListTime.text($0)))" } ?? ""
            return (json, [who, link.role, ListTime.text(link.createdAt), path + until])
        }
    }

    private func write(rows: [Row]) -> Int32 {
        ListedRows.write(rows, self.options, json: \.json, cells: \.cells)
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
            // Without the slash, the name of a drive is refused until its share is accepted.
            let path = "/\(file.path)"
            return (json, [share.sharedBy, role, ListTime.text(share.sharedAt), path, name])
        }
        return self.write(rows: rows)
    }
}
