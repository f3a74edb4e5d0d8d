import Catalog
import DriveAccess
import FileClient
import Formats
import IORuntime
import Node
import Primitives
import Settings

/// `holdfast user`: manages users. Needs the cluster's certificate authority.
struct UserCommand {
    static let subcommand = Subcommand(
        name: "user", summary: UserCommand.summary,
        help: """
            Usage: holdfast user add NAME [--administrator] [--quota SIZE] [--adopt]
                   holdfast user add|edit NAME [--display-name TEXT] [--email ADDRESS]
                   holdfast user list [--json]
                   holdfast user promote|demote|disable|enable|invite|reset NAME
                   holdfast user reset-two-factor|allow-buckets|deny-buckets NAME
                   holdfast user quota NAME --quota SIZE|none
                   holdfast user remove NAME --transfer-to OTHER|nobody [--yes]
                   holdfast user policy [--directory on|off] [--require-two-factor on|off]

            Manage the users of a running cluster. Requires --dir DIR or HOLDFAST_DIR.

              add      create a user and their drive; NAME is 3 to 40 of a-z, 0-9, . and -
              promote  make a user an administrator, who can manage other users
              disable  suspend a user's sign-in, sessions, access keys and links
              reset    set a new password, and revoke all sessions and access keys
              invite   like reset, but print a link where the user sets their own password
              remove   delete a user permanently; their drive goes to OTHER, or is deleted
              policy   show or change the rules for all users

              --password-file FILE  read the password from FILE (default: generate one)
              --email ADDRESS       an address with which the user can sign in and be found
              --quota SIZE          storage quota for files, buckets and unfinished uploads
              --adopt               take over the existing access keys and buckets of NAME

            """,
        verbs: UserCommand.verbs,
        parser: OptionParser(
            flags: ["administrator", "adopt", "json", "yes"],
            values: [
                "dir", "password-file", "quota", "transfer-to", "display-name", "email",
                "directory",
                "require-two-factor",
            ],
            operands: 1...2, operandName: UserCommand.verbs.joined(separator: "|") + " NAME"),
        run: { options, environment in
            try await UserCommand(options).run(in: environment)
            return 0
        })

    /// The summary of `user`, `team` and `audit`, which share a row in the command list.
    static let summary = "manage users and teams, and show the audit log"

    static let verbs = [
        "add", "list", "promote", "demote", "disable", "enable", "invite", "reset", "quota",
        "remove", "allow-buckets", "deny-buckets", "edit", "reset-two-factor", "policy",
    ]

    private enum Verb {
        case list
        case add(Accounts.NewUser)
        case change(UserName, UserChanges)
        case invite(UserName)
        case reset(UserName)
        case resetTwoFactor(UserName)
        case policy(ChangeAccountPolicy)
        case quota(UserName, bytes: UInt64?)
        case remove(UserName, heir: UserName?)
    }

    private let verb: Verb
    private let directory: String
    private let passwordFile: String?
    private let isJSON: Bool

    init(_ options: ParsedOptions) throws {
        let name = options.operands[0]
        self.directory = try options.clusterDirectory()
        self.isJSON = options.flag("json")
        self.passwordFile = options.value("password-file")
        for (option, verbs) in [
            ("json", ["list"]), ("administrator", ["add"]), ("adopt", ["add"]),
            ("quota", ["add", "quota"]),
            ("password-file", ["add", "reset"]), ("transfer-to", ["remove"]), ("yes", ["remove"]),
            ("display-name", ["add", "edit"]), ("email", ["add", "edit"]),
            ("directory", ["policy"]), ("require-two-factor", ["policy"]),
        ] where options.isGiven(option) && !verbs.contains(name) {
            throw CommandError.option(option, requires: verbs.joined(separator: " or "))
        }
        self.verb = try Self.verb(name, options)
    }

    private static func verb(_ name: String, _ options: ParsedOptions) throws -> Verb {
        if ["list", "policy"].contains(name), options.operands.count > 1 {
            throw CommandError.usage("user \(name) takes no arguments")
        }
        switch name {
        case "list": return .list
        case "policy":
            return .policy(
                ChangeAccountPolicy(
                    hasDirectory: try Self.isOn("directory", options),
                    requiresTwoFactor: try Self.isOn("require-two-factor", options)))
        case "edit":
            let changes = try Self.profile(options)
            guard changes != UserChanges() else {
                throw CommandError.usage("user edit requires --display-name or --email")
            }
            return .change(try Self.user(options), changes)
        case "reset-two-factor": return .resetTwoFactor(try Self.user(options))
        case "add":
            var user = Accounts.NewUser(try Self.user(options))
            user.isAdministrator = options.flag("administrator")
            user.quotaBytes = try Self.quota(options)
            user.adoptsOwner = options.flag("adopt")
            user.changes = try Self.profile(options)
            return .add(user)
        case "promote", "demote":
            var changes = UserChanges()
            changes.isAdministrator = name == "promote"
            return .change(try Self.user(options), changes)
        case "disable", "enable":
            var changes = UserChanges()
            changes.isDisabled = name == "disable"
            return .change(try Self.user(options), changes)
        case "allow-buckets", "deny-buckets":
            var changes = UserChanges()
            changes.mayCreateBuckets = name == "allow-buckets"
            return .change(try Self.user(options), changes)
        case "invite": return .invite(try Self.user(options))
        case "reset": return .reset(try Self.user(options))
        case "quota":
            guard options.isGiven("quota") else {
                throw CommandError.usage("missing option '--quota'")
            }
            return .quota(try Self.user(options), bytes: try Self.quota(options))
        case "remove":
            let user = try Self.user(options)
            let heir = try Self.heir(options, of: "user remove")
            guard heir.map({ UserName($0) != nil }) ?? true else { throw Self.badName }
            return .remove(user, heir: heir.flatMap { UserName($0) })
        default: throw CommandError.unknownCommand(name, of: "user", Self.verbs)
        }
    }

    private static func isOn(_ name: String, _ options: ParsedOptions) throws -> Bool? {
        guard let text = options.value(name) else { return nil }
        guard text == "on" || text == "off" else {
            throw CommandError.usage("--\(name): invalid value '\(text)': expected on or off")
        }
        return text == "on"
    }

    private static func profile(_ options: ParsedOptions) throws -> UserChanges {
        let limit = CatalogLimits.userLabelBytes
        for name in ["display-name", "email"] where options.value(name)?.utf8.count ?? 0 > limit {
            throw CommandError.usage("--\(name): the value has more than \(limit) bytes")
        }
        var changes = UserChanges()
        changes.displayName = options.value("display-name")
        changes.email = options.value("email")
        changes.confirmsEmail = changes.email != nil
        return changes
    }

    /// Returns the new owner of the drives, or `nil` if the operator has confirmed their deletion.
    static func heir(_ options: ParsedOptions, of command: String) throws -> String? {
        guard let heir = options.value("transfer-to") else {
            throw CommandError.usage(
                "\(command) requires --transfer-to: the new owner of the drives, or nobody")
        }
        guard heir == "nobody" else { return heir }
        guard options.flag("yes") else {
            throw CommandError.usage(
                "--transfer-to nobody permanently deletes every drive of \(options.operands[1]), "
                    + "with its trash and versions; add --yes to confirm")
        }
        return nil
    }

    /// Returns the quota in bytes, or `nil` if it is unlimited.
    static func quota(_ options: ParsedOptions) throws -> UInt64? {
        guard let text = options.value("quota"), text != "none" else { return nil }
        guard let bytes = SizeText.parse(text) else {
            throw CommandError.usage(
                "--quota: invalid value '\(text)': expected a size such as 5GB, or none")
        }
        return bytes
    }

    private static let badName = CommandError.usage("invalid username: expected \(UserName.rule)")

    private static func user(_ options: ParsedOptions) throws -> UserName {
        guard options.operands.count == 2 else {
            throw CommandError.usage("user \(options.operands[0]) requires exactly one NAME")
        }
        guard let name = UserName(options.operands[1]) else { throw Self.badName }
        return name
    }

    func run(in environment: RealEnvironment) async throws {
        try await ClusterOperator.run(clusterDirectory: self.directory, in: environment) {
            cluster, _ in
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
            case .resetTwoFactor(let name):
                try await accounts.removeTwoFactor(
                    of: name, by: .clusterOperator, deadline: deadline)
            case .policy(let change):
                if change.hasDirectory != nil || change.requiresTwoFactor != nil {
                    try await accounts.changePolicy(
                        change, by: .clusterOperator, deadline: deadline)
                }
                self.write(try await accounts.policy(deadline: deadline))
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
        let emailConfirmed: Bool
        let twoFactor: Bool
        let usedBytes: UInt64
        let quotaBytes: UInt64?
        let lastSignIn: String?

        init(_ listed: ListedUser) {
            let user = listed.user
            self.emailConfirmed = user.isEmailConfirmed
            self.twoFactor = listed.hasTwoFactor
            self.usedBytes = listed.usedBytes
            self.quotaBytes = listed.quotaBytes
            self.lastSignIn = user.lastSignIn.map { ISOTime.text($0) }
            self.name = user.name.text
            self.displayName = user.displayName
            self.email = user.email
            self.administrator = user.isAdministrator
            self.disabled = user.isDisabled
            self.mayCreateBuckets = user.mayCreateBuckets
        }
    }

    private func write(_ users: [ListedUser]) {
        let header = ["NAME", "USED", "LAST SIGN-IN", "FLAGS", "DISPLAY NAME", "EMAIL"]
        let text =
            self.isJSON
            ? users.map { JSONLine.text(Line($0)) }.joined()
            : ListedRows.text([header] + users.map(Self.row))
        Terminal.write(text, to: .output)
    }

    private static func row(of listed: ListedUser) -> [String] {
        let user = listed.user
        let flags = [
            user.isAdministrator ? "administrator" : nil, user.isDisabled ? "disabled" : nil,
            user.mayCreateBuckets ? "buckets" : nil, listed.hasTwoFactor ? "two-factor" : nil,
        ].compactMap { $0 }
        let quota = listed.quotaBytes.map { " of \(TransferText.size($0))" } ?? ""
        let isUnconfirmed = !user.email.isEmpty && !user.isEmailConfirmed
        return [
            user.name.text, TransferText.size(listed.usedBytes) + quota,
            user.lastSignIn.map { String(ISOTime.text($0).prefix(10)) } ?? "-",
            flags.isEmpty ? "-" : flags.joined(separator: ","), user.displayName,
            user.email + (isUnconfirmed ? " (unconfirmed)" : ""),
        ]
    }

    private func write(_ policy: AccountPolicy) {
        let rules = [
            ["directory", policy.hasDirectory ? "on" : "off"],
            ["require-two-factor", policy.requiresTwoFactor ? "on" : "off"],
        ]
        Terminal.write(ListedRows.text(rules), to: .output)
    }
}
