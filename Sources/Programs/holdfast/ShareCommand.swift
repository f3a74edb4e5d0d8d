import FileClient
import IORuntime
import Settings

struct ShareCommand {
    static let subcommand = Subcommand(
        name: "share", summary: "share files with others, and see who locks them",
        help: """
            Usage: holdfast share PATH [--json]
                   holdfast share PATH --with NAME [--role viewer|uploader|editor|manager]
                   holdfast share PATH --revoke NAME
                   holdfast share --with-me|--by-me [--json]

            Without options, list who has access to a file or folder: user, role, time of
            the grant (UTC), and the folder that grants it. A role on a folder applies to
            everything in it. To share without an account, see holdfast link --help.

              --with NAME        grant a role to a user or team, or change their role:
                                   viewer    can read (default)
                                   uploader  can add files to a folder, but not see it
                                   editor    can read, write, delete and restore
                                   manager   can also share and delete permanently
              --revoke NAME      remove the role of a user or team
              --with-me          list what is shared with you
              --by-me            list what you have shared
              --json             print one JSON object per line; see holdfast help json

            Connection options: holdfast help connection

            """,
        parser: ClientCommand.parser(
            flags: ["with-me", "by-me", "json"], values: ["with", "role", "revoke"],
            operands: 0...1, operandName: "PATH"),
        run: { options, environment async throws(CommandError) in
            let command = try ShareCommand(options)
            let drives = try await ClientCommand.drives(options, environment, for: "share")
            return try await command.run(drives)
        })

    private enum Action {
        case withMe
        case byMe
        case show(String)
        case share(String, with: String, ShareRole)
        case revoke(String, from: String)
    }

    private let action: Action
    private let isJSON: Bool

    init(_ options: ParsedOptions) throws(CommandError) {
        self.isJSON = options.flag("json")
        let given = ["with", "revoke", "with-me", "by-me"].filter { options.isGiven($0) }
        guard given.count < 2 else {
            throw .usage("options '--\(given[0])' and '--\(given[1])' cannot be used together")
        }
        guard !options.isGiven("role") || options.isGiven("with") else {
            throw .option("role", requires: "--with")
        }
        if let list = given.first, list.hasSuffix("-me") {
            guard options.operands.isEmpty else { throw .usage("--\(list) takes no PATH") }
            self.action = list == "by-me" ? .byMe : .withMe
            return
        }
        guard let path = options.operands.first else {
            throw .usage("missing argument PATH; or pass --with-me or --by-me")
        }
        if self.isJSON, let option = given.first {
            throw .usage("option '--json' cannot be used with --\(option)")
        }
        if let user = options.value("with") {
            self.action = .share(path, with: user, try Self.role(options, default: .viewer))
        } else if let user = options.value("revoke") {
            self.action = .revoke(path, from: user)
        } else {
            self.action = .show(path)
        }
    }

    /// Parses `--role`, or returns `fallback` if the option is absent.
    static func role(
        _ options: ParsedOptions, default fallback: ShareRole
    ) throws(CommandError) -> ShareRole {
        guard let text = options.value("role") else { return fallback }
        guard let role = ShareRole(rawValue: text) else {
            throw .usage(
                "--role: invalid value '\(text)': expected viewer, uploader, editor or manager")
        }
        return role
    }

    func run(_ drives: DriveClient) async throws(CommandError) -> Int32 {
        do throws(FileClientError) {
            switch self.action {
            case .withMe: return self.write(try await drives.sharedWithMe())
            case .byMe: return self.write(try await drives.sharedByMe(), owner: nil)
            case .show(let path):
                let file = try await drives.existing(path)
                return self.write(try await drives.grants(on: file), owner: file.owner)
            case .share(let path, let user, let role):
                let file = try await drives.existing(path)
                try await drives.share(file, with: user, as: role)
                return Self.say("\(user) now has the \(role) role on \(file.path)")
            case .revoke(let path, let user):
                let file = try await drives.existing(path)
                let left = try await drives.unshare(file, from: user)
                guard let other = left.first else {
                    return Self.say("\(user) has no access to \(file.path)")
                }
                ErrorLine.write(
                    "\(user) still has access to \(file.path) as \(other.role) of "
                        + "\(other.shared.path): holdfast share \(other.shared.path) --revoke "
                        + user)
                return ExitStatus.failure
            }
        } catch { throw .transfer(error) }
    }

    static func say(_ text: String) -> Int32 {
        Terminal.write(TransferText.printable(text) + "\n", to: .output)
            ? ExitStatus.success : ExitStatus.failure
    }

    // MARK: - Lists

    private struct GrantLine: Encodable {
        let user: String
        let role: String
        let path: String?
        let granted: String?
        let grantedBy: String?
    }

    /// - Parameter owner: The owner to list before the grants, if any.
    private func write(_ grants: [FileGrant], owner: String?) -> Int32 {
        var lines =
            owner.map {
                [GrantLine(user: $0, role: "owner", path: nil, granted: nil, grantedBy: nil)]
            } ?? []
        lines += grants.map {
            GrantLine(
                user: $0.user, role: $0.role, path: $0.shared.path, granted: $0.granted,
                grantedBy: $0.grantedBy)
        }
        return self.write(lines) { line in
            guard let path = line.path, let granted = line.granted else {
                return [line.user, line.role]
            }
            return [line.user, line.role, ListTime.text(granted), path]
        }
    }

    private struct ShareLine: Encodable {
        let id: String
        let path: String
        let name: String
        let isFolder: Bool
        let role: String
        let shared: String
        let sharedBy: String
        let team: String?
        let isHidden: Bool
    }

    private func write(_ shares: [ReceivedShare]) -> Int32 {
        let lines = shares.map {
            ShareLine(
                id: $0.file.id, path: $0.file.path, name: $0.file.name,
                isFolder: $0.file.isFolder, role: $0.role, shared: $0.shared,
                sharedBy: $0.sharedBy, team: $0.team, isHidden: $0.isHidden)
        }
        return self.write(lines) { line in
            [
                line.sharedBy, line.role, ListTime.text(line.shared), line.path,
                line.name + (line.isFolder ? "/" : "")
                    + (line.team.map { " (with \($0))" } ?? "")
                    + (line.isHidden ? " (hidden)" : ""),
            ]
        }
    }

    private func write<Line: Encodable>(_ lines: [Line], _ cells: (Line) -> [String]) -> Int32 {
        let text =
            self.isJSON
            ? lines.map { JSONLine.text($0) }.joined() : ListedRows.text(lines.map(cells))
        return Terminal.write(text, to: .output) ? ExitStatus.success : ExitStatus.failure
    }
}
