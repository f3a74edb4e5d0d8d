import Catalog
import DriveAccess
import FileClient
import IORuntime
import Node
import Primitives
import Settings

/// `holdfast person`: people and their drives. Needs the cluster's authority.
struct PersonCommand {
    static let subcommand = Subcommand(
        name: "person", summary: PersonCommand.summary,
        help: """
            holdfast person add NAME [--administrator] [--quota BYTES] [--adopt]
            holdfast person list [--json]
            holdfast person promote|demote|disable|enable|invite|reset NAME
            holdfast person allow-buckets|deny-buckets NAME    (may create S3 buckets)
            holdfast person quota NAME --quota BYTES|none
            holdfast person remove NAME --heir OTHER | --heir nobody --yes

            Manages the users of a running cluster. Each needs --dir DIR, or HOLDFAST_DIR.

            add      creates a person and a drive of the same name: 3 to 40 of a-z, 0-9, -
            promote  makes a person an administrator, who may manage other people
            demote   takes that away again. The last administrator stays one
            disable  suspends a user's sign-in, sessions, access keys and links until enable
            invite   is like reset, but prints a link at which the user chooses the password
            reset    sets a new password, and revokes all sessions and access keys
            remove   removes a person for good. The drive goes to OTHER, or is deleted

              --password-file FILE  the first line of FILE is the password. Without it the
                                    command makes a password and prints it
              --administrator       the person may manage other people
              --quota BYTES         the limit for files, buckets and unfinished uploads
              --adopt               NAME owns access keys already; the person gets them, and
                                    the buckets that they open

            """,
        verbs: PersonCommand.verbs,
        parser: OptionParser(
            flags: ["administrator", "adopt", "json", "yes"],
            values: ["dir", "password-file", "quota", "heir"],
            operands: 1...2, operandName: PersonCommand.verbs.joined(separator: "|") + " NAME"),
        run: { options, environment async throws(CommandFault) in
            try await PersonCommand(options).run(in: environment)
            return 0
        })

    /// Shared by the commands that are one row in the list of commands.
    static let summary = "manage people and teams, and show what they did"

    static let verbs = [
        "add", "list", "promote", "demote", "disable", "enable", "invite", "reset", "quota",
        "remove", "allow-buckets", "deny-buckets",
    ]

    private enum Verb {
        case list
        case add(Accounts.NewPerson)
        case change(PersonName, PersonChanges)
        case invite(PersonName)
        case reset(PersonName)
        case quota(PersonName, bytes: UInt64?)
        case remove(PersonName, heir: PersonName?)
    }

    private let verb: Verb
    private let directory: String
    private let passwordFile: String?
    private let isJSON: Bool

    init(_ options: ParsedOptions) throws(CommandFault) {
        let name = options.operands[0]
        do throws(SettingsFault) {
            let sources = SettingSources(
                options: options, variables: ProgramEnvironment.variables)
            self.directory = try sources.require("dir").value
        } catch { throw .settings(error) }
        self.isJSON = options.flag("json")
        self.passwordFile = options.value("password-file")
        for (option, verbs) in [
            ("json", ["list"]), ("administrator", ["add"]), ("adopt", ["add"]),
            ("quota", ["add", "quota"]),
            ("password-file", ["add", "reset"]), ("heir", ["remove"]), ("yes", ["remove"]),
        ] where options.isGiven(option) && !verbs.contains(name) {
            throw .usage("--\(option) belongs to person \(verbs.joined(separator: " and "))")
        }
        switch name {
        case "list":
            guard options.operands.count == 1 else { throw .usage("person list takes no name") }
            self.verb = .list
        case "add":
            var person = Accounts.NewPerson(try Self.person(options))
            person.isAdministrator = options.flag("administrator")
            person.quotaBytes = try Self.quota(options)
            person.adoptsOwner = options.flag("adopt")
            self.verb = .add(person)
        case "promote", "demote":
            var changes = PersonChanges()
            changes.isAdministrator = name == "promote"
            self.verb = .change(try Self.person(options), changes)
        case "disable", "enable":
            var changes = PersonChanges()
            changes.isDisabled = name == "disable"
            self.verb = .change(try Self.person(options), changes)
        case "allow-buckets", "deny-buckets":
            var changes = PersonChanges()
            changes.mayCreateBuckets = name == "allow-buckets"
            self.verb = .change(try Self.person(options), changes)
        case "invite": self.verb = .invite(try Self.person(options))
        case "reset": self.verb = .reset(try Self.person(options))
        case "quota":
            guard options.isGiven("quota") else { throw .usage("person quota needs --quota") }
            self.verb = .quota(try Self.person(options), bytes: try Self.quota(options))
        case "remove":
            let person = try Self.person(options)
            let heir = try Self.heir(options, of: "person remove")
            guard heir.map({ PersonName($0) != nil }) ?? true else { throw Self.badName }
            self.verb = .remove(person, heir: heir.flatMap { PersonName($0) })
        default:
            throw .usage("person \(name): there are \(Self.verbs.joined(separator: ", "))")
        }
    }

    /// The new owner of the drives, or `nil` if the user has confirmed that they are deleted.
    static func heir(_ options: ParsedOptions, of command: String) throws(CommandFault) -> String? {
        guard let heir = options.value("heir") else {
            throw .usage("\(command) needs --heir: who gets the drives, or nobody")
        }
        guard heir == "nobody" else { return heir }
        guard options.flag("yes") else {
            throw .usage(
                "--heir nobody permanently deletes every drive of \(options.operands[1]), with "
                    + "its trash and versions; add --yes to confirm")
        }
        return nil
    }

    /// Nil: no bound.
    static func quota(_ options: ParsedOptions) throws(CommandFault) -> UInt64? {
        guard let text = options.value("quota"), text != "none" else { return nil }
        guard let bytes = UInt64(text) else {
            throw .usage("--quota: \(text) is no number of bytes")
        }
        return bytes
    }

    private static let badName = CommandFault.usage("a person's name has 3 to 40 of a-z, 0-9 and -")

    private static func person(_ options: ParsedOptions) throws(CommandFault) -> PersonName {
        guard options.operands.count == 2 else {
            throw .usage("person \(options.operands[0]) takes one NAME")
        }
        guard let name = PersonName(options.operands[1]) else { throw Self.badName }
        return name
    }

    func run(in environment: RealEnvironment) async throws(CommandFault) {
        let (directory, files, now) = (self.directory, environment.files, environment.wallClock)
        do throws(OperatorFault) {
            let identity = try await environment.blocking(.disk) {
                () throws(OperatorFault) -> OperatorIdentity in
                try OperatorIdentity(clusterDirectory: directory, now: now, files)
            }
            try await self.carryOut(
                try ClusterOperator(identity, in: environment), in: environment)
        } catch { throw .failed("\(error)") }
    }

    private func carryOut(
        _ cluster: ClusterOperator, in environment: RealEnvironment
    ) async throws(OperatorFault) {
        var password = ""
        switch self.verb {
        case .add, .reset: password = try await self.password(environment)
        default: break
        }
        let chosen = password
        var edge = ""
        if case .invite = self.verb {
            edge = try await cluster.edges(clusterDirectory: self.directory).first ?? ""
        }
        let address = edge
        try await cluster.withAccounts { (accounts, deadline) async throws(AccountFault) in
            switch self.verb {
            case .list: self.write(try await accounts.people(deadline: deadline))
            case .add(var person):
                person.password = chosen
                try await accounts.create(person, by: .ofOperator, deadline: deadline)
                self.write(chosen)
            case .reset(let name):
                try await accounts.setPassword(
                    chosen, of: name, by: .ofOperator, deadline: deadline)
                self.write(chosen)
            case .invite(let name):
                let secret = try await accounts.invite(name, by: .ofOperator, deadline: deadline)
                Terminal.write(Self.invitation(of: name, secret, at: address), to: .output)
            case .change(let name, let changes):
                try await accounts.change(name, changes, by: .ofOperator, deadline: deadline)
            case .quota(let name, let bytes):
                try await accounts.setQuota(bytes, of: name, by: .ofOperator, deadline: deadline)
            case .remove(let name, let heir):
                try await accounts.remove(name, heir: heir, by: .ofOperator, deadline: deadline)
            }
        }
    }

    /// The line that an administrator passes on: a page at any edge.
    static func invitation(
        of name: PersonName, _ secret: PersonalSecret, at edge: String
    ) -> String {
        "\(edge)/ui/#/invitation/\(name)/\(secret.text)\n"
    }

    private func password(_ environment: RealEnvironment) async throws(OperatorFault) -> String {
        guard let file = self.passwordFile else {
            return PasswordHashing(environment).makePassword()
        }
        let files = environment.files
        let bytes: [UInt8]
        do throws(FileFault) {
            bytes = try await environment.blocking(.disk) { () throws(FileFault) in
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

    /// Only a password that nobody knows yet is shown.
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

        init(_ person: Person) {
            self.name = person.name.text
            self.displayName = person.displayName
            self.email = person.email
            self.administrator = person.isAdministrator
            self.disabled = person.isDisabled
            self.mayCreateBuckets = person.mayCreateBuckets
        }
    }

    private func write(_ people: [Person]) {
        for person in people {
            let line =
                self.isJSON ? JSONLine.text(Line(person)) : Self.line(of: person) + "\n"
            Terminal.write(line, to: .output)
        }
    }

    private static func line(of person: Person) -> String {
        // People choose these texts themselves.
        let labels = [person.displayName, person.email].map(TransferText.printable)
        let words =
            [
                person.name.text, person.isAdministrator ? "administrator" : "",
                person.isDisabled ? "disabled" : "", person.mayCreateBuckets ? "buckets" : "",
            ] + labels
        return words.filter { !$0.isEmpty }.joined(separator: "  ")
    }
}
