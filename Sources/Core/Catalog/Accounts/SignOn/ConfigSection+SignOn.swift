import HTTPSyntax
import Primitives

extension ConfigSection {
    /// Single sign-on with OpenID Connect. `SignOnSettings` reads it.
    public static let signOn = ConfigSection(
        "sso", title: "Single sign-on",
        help: "Lets users sign in at an OpenID Connect provider. Register the redirect URI "
            + "/v1/sso/callback there, below the address of the web app.",
        fields: Self.providerFields + Self.accountFields,
        testHelp: "Checks the provider's endpoints and keys, the client's secret, and the teams.",
        check: { values in
            guard !values["issuer"].isEmpty else {
                return values.flag("passwords")
                    ? nil : ConfigProblem("passwords", "Without an issuer, passwords must be on")
            }
            if values["client_id"].isEmpty {
                return ConfigProblem("client_id", "Enter the client ID for this issuer")
            }
            return values.hasSecret
                ? nil : ConfigProblem("client_secret", "Enter the client secret for this issuer")
        })

    private static let providerFields = [
        ConfigField(
            "issuer", .url, label: "Issuer",
            help: "Exactly as the provider states it. Leave empty to turn single sign-on off.",
            erasesSecret: true, isBroadcast: true,
            rule: { text in
                let url = HTTPURL(text)
                let isLocal = ["localhost", "127.0.0.1", "::1"].contains(url?.host)
                return (url?.isSecure == true || isLocal) && !text.containsByte("?")
                    ? nil : "an https URL without a query"
            }),
        ConfigField("client_id", .text, label: "Client ID", isBroadcast: true),
        ConfigField("client_secret", .secret, label: "Client secret"),
        ConfigField(
            "name", .text, label: "Provider name", help: "The button says “Continue with NAME”.",
            defaultValue: "single sign-on"),
        ConfigField(
            "scopes", .text, label: "Scopes", help: "Some providers need groups too.",
            defaultValue: "openid profile email",
            rule: {
                $0.splitBytes(separator: " ").contains("openid") ? nil : "a list that has openid"
            }),
        ConfigField(
            "trust_max_age", .flag, label: "Trust sign-ins without auth_time",
            help: "For a provider that doesn't say when users signed in. Whoever has a browser "
                + "that is signed in there can then skip a new sign-in, and avoid suspension.",
            defaultValue: "off"),
    ]

    private static let accountFields = [
        ConfigField(
            "create_accounts", .flag, label: "Create accounts at the first sign-in",
            defaultValue: "off"),
        ConfigField(
            "create_group", .text, label: "Group for new accounts",
            help: "If set, only its members get an account."),
        ConfigField("quota_gb", .number(0...9_000_000), label: "Quota of new accounts (GB)"),
        ConfigField(
            "groups_claim", .text, label: "Groups claim",
            help: "A name, or a path such as realm_access.roles.", defaultValue: "groups"),
        ConfigField("admin_group", .text, label: "Group of administrators"),
        ConfigField(
            "teams", .lines, label: "Teams",
            help: "One GROUP=TEAM:ROLE on each line, such as Design=design:editor.",
            rule: {
                SignOnSettings.rule($0) == nil
                    ? "lines of the form GROUP=TEAM:ROLE, with viewer, editor or manager" : nil
            }),
        ConfigField(
            "max_age_days", .days(1...3_650), label: "Suspend users without a sign-in for",
            help: "Their devices, keys and links stop until they sign in. They are warned first.",
            defaultValue: "30"),
        ConfigField(
            "passwords", .flag, label: "Allow passwords",
            help: "Local administrators can always use theirs.", defaultValue: "on"),
    ]
}

/// The values of `ConfigSection.signOn` while a provider is set.
public struct SignOnSettings: Sendable {
    public let values: ConfigValues

    public init?(_ values: ConfigValues) {
        guard !values["issuer"].isEmpty else { return nil }
        self.values = values
    }

    public var issuer: String { self.values["issuer"] }
    public var clientID: String { self.values["client_id"] }
    public var name: String { self.values["name"] }
    public var maxAge: Duration { self.values.days("max_age_days") ?? .seconds(86_400) }

    /// The rules that give the members of a group a role in a team.
    public var rules: [(group: String, membership: Membership)] {
        self.values.lines("teams").compactMap(Self.rule)
    }

    /// Parses `GROUP=TEAM:ROLE`. The group may contain both separators.
    fileprivate static func rule(_ line: String) -> (group: String, membership: Membership)? {
        guard let equals = line.lastByteIndex(of: "="), equals > line.startIndex else { return nil }
        let words = line[equals...].dropFirst().splitBytes(separator: ":")
        guard words.count == 2, let team = UserName(typed: String(words[0])),
            let role = [DriveRole.viewer, .editor, .manager].first(where: { "\($0)" == words[1] })
        else { return nil }
        return (String(line[..<equals]), Membership(role, in: team))
    }

    /// Returns what these groups give. Of several roles in one team, the strongest counts.
    public func rights(of groups: [String]) -> MappedRights {
        let names = Self.set(of: groups)
        var roles: [UserName: DriveRole] = [:]
        for (group, rule) in self.rules where names.contains(Array(group.utf8)) {
            roles[rule.team] = max(rule.role, roles[rule.team] ?? rule.role)
        }
        let teams = roles.sorted { $0.key < $1.key }.prefix(CatalogLimits.teamsPerUser)
        return MappedRights(
            isAdministrator: names.contains(Array(self.values["admin_group"].utf8)),
            teams: teams.map { Membership($0.value, in: $0.key) })
    }

    /// Returns whether an unknown user with these groups gets an account.
    public func createsAccount(for groups: [String]) -> Bool {
        let required = Array(self.values["create_group"].utf8)
        return self.values.flag("create_accounts")
            && (required.isEmpty || Self.set(of: groups).contains(required))
    }

    /// Names are compared as bytes. An empty one must not match a setting that isn't set.
    private static func set(of groups: [String]) -> Set<[UInt8]> {
        Set(groups.filter { !$0.isEmpty }.map { Array($0.utf8) })
    }
}

extension ClusterConfig {
    public var signOn: SignOnSettings? { SignOnSettings(self[.signOn]) }
    /// Whether users other than local administrators may set and use passwords.
    public var allowsPasswords: Bool { self[.signOn].flag("passwords") }
}
