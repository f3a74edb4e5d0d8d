import Catalog
import DriveAccess
import FileClient
import IORuntime
import Node
import Primitives
import Settings

/// `holdfast user`: manages users. Needs the cluster's certificate authority.
struct UserCommand {
    static let subcommand = Subcommand(
        name: "user", summary: UserCommand.summary,
        help: """
            Usage: holdfast user add NAME [--administrator] [--quota BYTES] [--adopt]
                   holdfast user list [--json]
                   holdfast user promote|demote|disable|enable|invite|reset NAME
                   holdfast user allow-buckets|deny-buckets NAME   (creation of S3 buckets)
                   holdfast user quota NAME --quota BYTES|none
                   holdfast user remove NAME --heir OTHER | --heir nobody --yes

            Manage the users of a running cluster. Requires --dir DIR or HOLDFAST_DIR.

              add      create a user and their drive; NAME is 3 to 40 of a-z, 0-9 and -
              promote  make a user an administrator, who can manage other users
              demote   remove the administrator role, except from the last administrator
              disable  suspend a user's sign-in, sessions, access keys and links
              reset    set a new password, and revoke all sessions and access keys
              invite   like reset, but print a link where the user sets their own password
              remove   delete a user permanently; their drive goes to OTHER, or is deleted

              --password-file FILE  read the password from the first line of FILE (default:
                                    generate a password and print it)
              --administrator       make the user an administrator
              --quota BYTES         storage quota for files, buckets and unfinished uploads
              --adopt               take over the existing access keys and buckets of NAME

            """,
        verbs: UserCommand.verbs,
        parser: OptionParser(
            flags: ["administrator", "adopt", "json", "yes"],
            values: ["dir", "password-file", "quota", "heir"],
            operands: 1...2, operandName: UserCommand.verbs.joined(separator: "|") + " NAME"),
        run: { options, environment async throws(CommandError) in
            try await UserCommand(options).run(in: environment)
            return 0
        })

    /// The summary of `user`, `team` and `audit`, which share a row in the command list.
    static let summary = "manage users and teams, and show the audit log"

    static let verbs = [
        "add", "list", "promote", "demote", "disable", "enable", "invite", "reset", "quota",
        "remove", "allow-buckets", "deny-buckets",
    ]

    private enum Verb {
        case list
        case add(Accounts.NewUser)
        case change(UserName, UserChanges)
        case invite(UserName)
        case reset(UserName)
        case quota(UserName, bytes: UInt64?)
        case remove(UserName, heir: UserName?)
    }

    private let verb: Verb
    private let directory: String
    private let passwordFile: String?
    private let isJSON: Bool

    init(_ options: ParsedOptions) throws(CommandError) {
        let name = options.operands[0]
        self.directory = try options.clusterDirectory()
        self.isJSON = options.flag("json")
        self.passwordFile = options.value("password-file")
        for (option, verbs) in [
            ("json", ["list"]), ("administrator", ["add"]), ("adopt", ["add"]),
            ("quota", ["add", "quota"]),
            ("password-file", ["add", "reset"]), ("heir", ["remove"]), ("yes", ["remove"]),
        ] where options.isGiven(option) && !verbs.contains(name) {
            throw .option(option, requires: verbs.joined(separator: " or "))
        }
        switch name {
        case "list":
            guard options.operands.count == 1 else { throw .usage("user list takes no arguments") }
            self.verb = .list
        case "add":
            var user = Accounts.NewUser(try Self.user(options))
            user.isAdministrator = options.flag("administrator")
            user.quotaBytes = try Self.quota(options)
            user.adoptsOwner = options.flag("adopt")
            self.verb = .add(user)
        case "promote", "demote":
            var changes = UserChanges()
            changes.isAdministrator = name == "promote"
            self.verb = .change(try Self.user(options), changes)
        case "disable", "enable":
            var changes = UserChanges()
            changes.isDisabled = name == "disable"
            self.verb = .change(try Self.user(options), changes)
        case "allow-buckets", "deny-buckets":
            var changes = UserChanges()
            changes.mayCreateBuckets = name == "allow-buckets"
            self.verb = .change(try Self.user(options), changes)
        case "invite": self.verb = .invite(try Self.user(options))
        case "reset": self.verb = .reset(try Self.user(options))
        case "quota":
            guard options.isGiven("quota") else { throw .usage("missing option '--quota'") }
            self.verb = .quota(try Self.user(options), bytes: try Self.quota(options))
        case "remove":
            let user = try Self.user(options)
            let heir = try Self.heir(options, of: "user remove")
            guard heir.map({ UserName($0) != nil }) ?? true else { throw Self.badName }
            self.verb = .remove(user, heir: heir.flatMap { UserName($0) })
        default: throw .unknownCommand(name, of: "user", Self.verbs)
        }
    }

    /// Returns the new owner of the drives, or `nil` if the operator has confirmed their deletion.
    static func heir(_ options: ParsedOptions, of command: String) throws(CommandError) -> String? {
        guard let heir = options.value("heir") else {
            throw .usage("\(command) requires --heir: the new owner of the drives, or nobody")
        }
        guard heir == "nobody" else { return heir }
        guard options.flag("yes") else {
            throw .usage(
                "--heir nobody permanently deletes every drive of \(options.operands[1]), with "
                    + "its trash and versions; add --yes to confirm")
        }
        return nil
    }

    /// Returns the quota in bytes, or `nil` if it is unlimited.
    static func quota(_ options: ParsedOptions) throws(CommandError) -> UInt64? {
        guard let text = options.value("quota"), text != "none" else { return nil }
        guard let bytes = UInt64(text) else {
            throw .usage("--quota: invalid value '\(text)': expected a number of bytes, or none")
        }
        return bytes
    }

    private static let badName = CommandError.usage(
        "invalid username: expected 3 to 40 characters from a-z, 0-9 and -")

    private static func user(_ options: ParsedOptions) throws(CommandError) -> UserName {
        guard options.operands.count == 2 else {
            throw .usage("user \(options.operands[0]) requires exactly one NAME")
        }
        guard let name = UserName(options.operands[1]) else { throw Self.badName }
        return name
    }

    func run(in environment: RealEnvironment) async throws(CommandError) {
        try await ClusterOperator.run(clusterDirectory: self.directory, in: environment) {
            cluster, _ throws(OperatorError) in
            try await self.execute(on: cluster, in: environment)
        }
    }

    private func execute(
        on cluster: ClusterOperator, in environment: RealEnvironment
    ) async throws(OperatorError) {
        var password = ""
        switch self.verb {
        case .add, .reset: password = try await self.password(environment)
        default: break
        }
        let chosen = password
        var edge = ""
        if case .invite = self.verb {
            edge = try await cluster.edgeURL() ?? ""
        }
        let address = edge
        try await cluster.withAccounts { (accounts, deadline) async throws(AccountError) in
            switch self.verb {
            case .list: self.write(try await accounts.users(deadline: deadline))
            case .add(var user):
                user.password = chosen
                try await accounts.create(user, by: .clusterOperator, deadline: deadline)
                self.write(chosen)
            case .reset(let name):
                try await accounts.setPassword(
                    chosen, of: name, by: .clusterOperator, deadline: deadline)
                self.write(chosen)
            case .invite(let name):
                let secret = try await accounts.invite(
                    name, by: .clusterOperator, deadline: deadline)
                Terminal.write(Self.invitation(of: name, secret, at: address), to: .output)
            case .change(let name, let changes):
                try await accounts.change(name, changes, by: .clusterOperator, deadline: deadline)
            case .quota(let name, let bytes):
                try await accounts.setQuota(
                    bytes, of: name, by: .clusterOperator, deadline: deadline)
            case .remove(let name, let heir):
                try await accounts.remove(
                    name, heir: heir, by: .clusterOperator, deadline: deadline)
            }
        }
    }

    /// Returns the line with the invitation link that the administrator sends to the user.
    static func invitation(
        of name: UserName, _ secret: BearerToken, at edge: String
    ) -> String {
        "\(edge)/ui/#/invitation/\(name)/\(secret.text)\n"
    }

    private func password(_ environment: RealEnvironment) async throws(OperatorError) -> String {
        guard let file = self.passwordFile else {
            return PasswordHashing(environment).generatePassword()
        }
        let files = environment.files
        let bytes: [UInt8]
        do throws(FileError) {
            bytes = try await environment.blocking(.disk) { () throws(FileError) in
                try files.contents(of: file)
            }
        } catch { throw .unreadable(path: file, "\(error)") }
        let line = bytes.prefix { $0 != UInt8(ascii: "\n") && $0 != UInt8(ascii: "\r") }
        guard Accounts.passwordBytes.contains(line.count),
            let password = String(validating: line, as: UTF8.self)
        else {
            throw .unreadable(path: file, "the first line must be a password of 8 to 1,024 bytes")
        }
        return password
    }

    /// Prints the password if it was generated.
    private func write(_ password: String) {
        guard self.passwordFile == nil else { return }
        Terminal.write(password + "\n", to: .output)
    }

    private struct Line: Encodable {
        let name: String
        let displayName: String
        let email: String
        let administrator: Bool
        let disabled: Bool
        let mayCreateBuckets: Bool

        init(_ user: User) {
            self.name = user.name.text
            self.displayName = user.displayName
            self.email = user.email
            self.administrator = user.isAdministrator
            self.disabled = user.isDisabled
            self.mayCreateBuckets = user.mayCreateBuckets
        }
    }

    private func write(_ users: [User]) {
        for user in users {
            let line =
                self.isJSON ? JSONLine.text(Line(user)) : Self.line(of: user) + "\n"
            Terminal.write(line, to: .output)
        }
    }

    private static func line(of user: User) -> String {
        // Users control these fields, so they must be escaped.
        let labels = [user.displayName, user.email].map(TransferText.printable)
        let words =
            [
                user.name.text, user.isAdministrator ? "administrator" : "",
                user.isDisabled ? "disabled" : "", user.mayCreateBuckets ? "buckets" : "",
            ] + labels
        return words.filter { !$0.isEmpty }.joined(separator: "  ")
    }
}
