import Catalog
import ClusterClient
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives
import WebDAV

/// The OCS Share API, which lists, creates, updates and deletes grants and share links.
@Memberwise struct OCSShareOperations {
    static let prefix = ["apps", "files_sharing", "api", "v1"]

    static func capabilities(under rules: LinkRules) -> JSONValue {
        let expiry: JSONValue? = rules.maxLifetimeDays.map {
            ["enabled": true, "enforced": true, "days": .integer(Int($0))]
        }
        return [
            "api_enabled": true, "resharing": true, "group_sharing": true,
            "default_permissions": .integer(SharePermissions.editor),
            "user": ["expire_date": ["enabled": false]],
            "public": [
                "enabled": .bool(rules.allowsLinks), "upload": .bool(rules.allowsLinks),
                "multiple_links": true, "password": ["enforced": .bool(rules.requiresPassword)],
                "expire_date": expiry ?? ["enabled": false],
            ],
        ]
    }

    /// The placeholder that clients receive instead of a link's password.
    private static let hiddenPassword = "***redacted***"

    private enum Kind: UInt64 {
        case user = 0
        case team = 1
        case link = 3
    }

    /// A share as OCS sees it: a grant or a link.
    private enum Share {
        case grant(ItemGrant, BucketName)
        case link(ShareLink, LocatedItem)

        /// A stable ID of 31 bits, which is what the mobile apps can parse.
        var id: UInt64 {
            let text =
                switch self {
                case .grant(let grant, let drive):
                    "\(drive):\(grant.located.item.number):\(grant.recipient)"
                case .link(let link, _): Hex.encode(link.token.sha256)
                }
            return StableHash.of(text.utf8) & 0x7fff_ffff
        }
    }

    @Label("_") private let request: DAVRequest
    @Label("_") private let directory: UserDirectory
    private var own: BucketName { self.request.user.drive }

    func call(_ words: [String]) async throws -> JSONValue {
        let form = try await RequestParameters(self.request.exchange)
        switch (self.request.head.method.description, words.first, words.count) {
        case ("GET", "sharees", 1): return try await self.recipients(form["search"] ?? "")
        case ("GET", "shares", 1): return try await self.list(form)
        case ("POST", "shares", 1): return try await self.create(form)
        case ("GET", "shares", 2): return .array(try await self.reveal([self.share(words[1])]))
        case ("PUT", "shares", 2):
            switch try await self.share(words[1]) {
            case .grant(let grant, let drive): return try await self.change(grant, in: drive, form)
            case .link(let link, let located): return try await self.change(link, to: located, form)
            }
        case ("DELETE", "shares", 2):
            try await self.delete(try await self.share(words[1]))
            return []
        default: throw DAVProblem.unknownEndpoint
        }
    }

    // MARK: Listing

    private func list(_ form: RequestParameters) async throws -> JSONValue {
        if form["shared_with_me"] == "true" {
            let mounts = try await FoundMounts(self.request).present
            return .array(mounts.filter { $0.mount.origin != .teamDrive }.map(self.describe))
        }
        guard let path = form["path"] else { return .array(try await self.reveal(self.all())) }
        let (located, drive) = try await self.locate(path)
        if form["subfiles"] == "true" {
            // The apps ask this for every folder that they open, to mark shared items. URLs in the
            // response would fill the audit log.
            let all = drive == self.own ? try await self.all() : []
            return .array(
                all.filter { self.item(of: $0).item.folder == located.item.number }
                    .map { self.describe($0) })
        }
        // Only managers see who else has access.
        guard located.role == .manager else { return [] }
        return .array(try await self.reveal(self.shares(of: located, in: drive)))
    }

    /// Describes shares of one drive, with the URLs of their links. This is audited.
    private func reveal(_ shares: [Share]) async throws -> [JSONValue] {
        var links: [(link: ShareLink, item: Item)] = []
        for case .link(let link, let located) in shares { links.append((link, located.item)) }
        guard let drive = links.first?.link.item.drive else {
            return shares.map { self.describe($0) }
        }
        let secrets = try await self.request.drive(drive).revealSecrets(of: links)
        return shares.map { self.describe($0, secrets: secrets) }
    }

    private func locate(_ path: String) async throws -> (LocatedItem, BucketName) {
        let target = try await self.request.target(
            try await self.request.locate(inTree: path), withFolder: false)
        guard let item = target.located else { throw DAVProblem.notFound }
        return (item, target.drive)
    }

    private func shares(of located: LocatedItem, in drive: BucketName) async throws -> [Share] {
        let path = ItemPath(from: located.item.number)
        let grants = try await self.request.drive(drive).grants(on: path)
        let links = try await self.request.query(
            ShareLinksQuery(to: path, in: drive, for: self.request.subject))
        let rules = try await self.request.drive(drive).linkRules()
        return grants.filter { $0.located.item.number == located.item.number }
            .map { .grant($0, drive) } + links.map { .link(rules.limiting($0), located) }
    }

    /// Returns all shares in the user's own drive.
    private func all() async throws -> [Share] {
        let own = self.own
        let grants = try await self.request.drive(own).grants(on: nil)
        let links = try await self.request.drive(own).allLinks()
        var shares = grants.map { Share.grant($0, own) }
        for link in links {
            let found = try await self.request.find(ItemPath(from: link.item.number), in: own)
            if let found { shares.append(.link(link, found.located)) }
        }
        return shares
    }

    private func share(_ id: String) async throws -> Share {
        let number = UInt64(id)
        if let share = try await self.all().first(where: { $0.id == number }) { return share }
        for found in try await FoundMounts(self.request).present
        where found.located.role == .manager {
            let shares = try await self.shares(of: found.located, in: found.mount.item.drive)
            if let share = shares.first(where: { $0.id == number }) { return share }
        }
        throw DAVProblem(.notFound, "The share doesn't exist or has expired")
    }

    // MARK: Changes

    private func create(_ form: RequestParameters) async throws -> JSONValue {
        guard let path = form["path"] else { throw DAVProblem.malformed("path is missing") }
        guard let kind = form["shareType"].flatMap({ UInt64($0) }).flatMap(Kind.init) else {
            throw DAVProblem.malformed("shareType must be 0 (user), 1 (team) or 3 (link)")
        }
        let (located, drive) = try await self.locate(path)
        let role = try SharePermissions.role(in: form, on: located.item, isLink: kind == .link)
        guard kind == .link else {
            let name = form["shareWith"].flatMap { UserName($0) }
            guard let name, try await self.isKnown(name, kind) else {
                throw DAVProblem(.notFound, "No user or team has this name")
            }
            try await self.set(
                role ?? .editor, for: name, on: located, in: drive, expires: try self.expiry(form))
            let shares = try await self.shares(of: located, in: drive)
            for case .grant(let grant, _) in shares where grant.recipient == name {
                return self.describe(.grant(grant, drive))
            }
            throw DAVProblem(.notFound, "The share was just removed")
        }
        return try await self.createLink(to: located, in: drive, as: role ?? .viewer, form)
    }

    private func createLink(
        to located: LocatedItem, in drive: BucketName, as role: DriveRole, _ form: RequestParameters
    ) async throws -> JSONValue {
        var link = DriveAccess.NewShareLink()
        link.label = (form["label"] ?? form["note"] ?? "").prefix(
            bytes: CatalogLimits.userLabelBytes)
        link.password = form["password"]
        link.options.role = role
        link.lifetimeSeconds = try self.lifetimeSeconds(form)
        let secret = try await self.request.drive(drive)
            .createLink(link, to: ItemPath(from: located.item.number))
        let token = TokenHash(of: secret.text)
        let shares = try await self.shares(of: located, in: drive)
        for case .link(let made, _) in shares where made.token == token {
            return self.describe(.link(made, located), secrets: [token: secret.text])
        }
        throw DAVProblem(.notFound, "The link was just revoked")
    }

    /// Returns the lifetime that `expireDate` implies, or `nil` if the link doesn't expire.
    private func lifetimeSeconds(_ form: RequestParameters) throws -> UInt32? {
        guard let date = form["expireDate"] else { return nil }
        // The link is valid until the end of that day. The metadata group's clock may be slightly
        // ahead.
        guard let day = ISOTime.nanoseconds(of: date.prefix(10) + "T23:59:00Z") else {
            throw DAVProblem.malformed("expireDate must be a date such as 2026-12-31")
        }
        let now = self.request.drives.environment.wallClock.milliseconds
        let seconds = (day / 1_000_000 - now) / 1_000
        guard seconds > 0 else { throw DAVProblem.malformed("expireDate is in the past") }
        return UInt32(clamping: seconds)
    }

    /// Returns when a grant expires, or `nil` if the form doesn't say.
    private func expiry(_ form: RequestParameters) throws -> NewSetting<Timestamp>? {
        guard form.has("expireDate") else { return nil }
        let now = self.request.drives.environment.wallClock
        return NewSetting(try self.lifetimeSeconds(form).map { now + .seconds(Int64($0)) })
    }

    private func change(
        _ grant: ItemGrant, in drive: BucketName, _ form: RequestParameters
    ) async throws -> JSONValue {
        let role = try SharePermissions.role(in: form, on: grant.located.item, isLink: false)
        try await self.set(
            role ?? grant.grant.role, for: grant.recipient, on: grant.located, in: drive,
            expires: try self.expiry(form))
        let shares = try await self.shares(of: grant.located, in: drive)
        return shares.first { $0.id == Share.grant(grant, drive).id }.map { self.describe($0) }
            ?? []
    }

    /// Updates a link. Clients send only changed parameters, and an empty value to clear one.
    private func change(
        _ link: ShareLink, to located: LocatedItem, _ form: RequestParameters
    ) async throws -> JSONValue {
        var changes = ShareLinkChanges()
        if form.has("label") {
            changes.label = (form["label"] ?? "").prefix(bytes: CatalogLimits.userLabelBytes)
        }
        changes.role = try SharePermissions.role(in: form, on: located.item, isLink: true)
        if form.has("expireDate") {
            changes.lifetimeSeconds = NewSetting(try self.lifetimeSeconds(form))
        }
        // Some clients echo the placeholder.
        let isNew = form.has("password") && form["password"] != Self.hiddenPassword
        let password = isNew ? NewSetting(form["password"]) : nil
        try await self.request.drive(link.item.drive).change(link, changes, password: password)
        let shares = try await self.shares(of: located, in: link.item.drive)
        for case .link(let changed, _) in shares where changed.token == link.token {
            return try await self.reveal([.link(changed, located)])[0]
        }
        throw DAVProblem(.notFound, "The link was just revoked")
    }

    private func delete(_ share: Share) async throws {
        switch share {
        case .grant(let grant, let drive):
            try await self.set(nil, for: grant.recipient, on: grant.located, in: drive)
        case .link(let link, _):
            let isRevoked = try await self.request.drive(link.item.drive).revoke(link)
            guard isRevoked else { throw DAVProblem.notFound }
        }
    }

    private func set(
        _ role: DriveRole?, for name: UserName, on located: LocatedItem, in drive: BucketName,
        expires: NewSetting<Timestamp>? = nil
    ) async throws {
        try await self.request.drive(drive)
            .setRole(role, of: name, on: ItemPath(from: located.item.number), expires: expires)
    }

    // MARK: Recipients

    private func isKnown(_ name: UserName, _ kind: Kind) async throws -> Bool {
        do {
            if kind == .team {
                _ = try await self.request.query(TeamQuery(name))
                return true
            }
            return try await !self.request.query(UserQuery(name)).isRemoved
        } catch DriveRefusal.noSuchItem {
            return false
        }
    }

    /// Searches the directory for recipients.
    private func recipients(_ text: String) async throws -> JSONValue {
        guard self.request.subject.scope == nil else {
            throw DAVProblem(.forbidden, "A scoped session can't search for users")
        }
        let found = try await self.directory.search(text, by: self.request.signedIn)
        func lists(_ entries: [UserDirectory.Entry]) -> [JSONValue.Member] {
            func list(_ kind: Kind) -> JSONValue {
                .array(
                    entries.filter { $0.isTeam == (kind == .team) && $0.name != self.request.user }
                        .map { Self.describe($0, as: kind) })
            }
            return [.init("users", list(.user)), .init("groups", list(.team))]
                + ["remotes", "remote_groups", "emails", "circles", "rooms", "lookup"]
                .map { JSONValue.Member($0, []) }
        }
        let exact = JSONValue.object(lists(found.exact.map { [$0] } ?? []))
        return .object([.init("exact", exact)] + lists(found.others))
    }

    private static func describe(_ entry: UserDirectory.Entry, as kind: Kind) -> JSONValue {
        let (name, title) = (entry.name.text, entry.displayName)
        return [
            // Users choose their display names, so the label also has the unique name.
            "label": .text(title.isEmpty || title == name ? name : "\(title) (\(name))"),
            "value": ["shareType": .integer(kind.rawValue), "shareWith": .text(name)],
        ]
    }
}

extension OCSShareOperations {
    // MARK: Responses

    private func item(of share: Share) -> LocatedItem {
        switch share {
        case .grant(let grant, _): grant.located
        case .link(_, let located): located
        }
    }

    private static func day(_ time: Timestamp?) -> JSONValue {
        time.map { .text("\(ISOTime.text($0).prefix(10)) 00:00:00") } ?? .null
    }

    private func describe(_ share: Share, secrets: [TokenHash: String] = [:]) -> JSONValue {
        let located = self.item(of: share)
        var members: [JSONValue.Member] = [.init("id", .text("\(share.id)"))]
        let drive: BucketName
        switch share {
        case .grant(let grant, let ofGrant):
            drive = ofGrant
            let isTeam = self.request.subject.teams.contains { $0.team == grant.recipient }
            members += [
                .init("share_type", .integer((isTeam ? Kind.team : .user).rawValue)),
                .init("share_with", .text(grant.recipient.text)),
                .init("share_with_displayname", .text(grant.recipient.text)),
                .init("permissions", .integer(SharePermissions.of(grant.grant.role))),
                .init("stime", .integer(grant.grant.granted.milliseconds / 1_000)),
                .init("uid_owner", .text(grant.grant.grantedBy.text)),
                .init("displayname_owner", .text(grant.grant.grantedBy.text)),
                .init("expiration", Self.day(grant.grant.expires)),
            ]
        case .link(let link, _):
            drive = link.item.drive
            let secret = secrets[link.token]
            let url = secret.map { self.request.exchange.url(of: "/s/\($0)") }
            members += [
                .init("share_type", .integer(Kind.link.rawValue)),
                .init("share_with", link.password == nil ? .null : .text(Self.hiddenPassword)),
                .init("share_with_displayname", .text(link.label)),
                .init("password", link.password == nil ? .null : .text(Self.hiddenPassword)),
                .init("permissions", .integer(SharePermissions.of(link.options.role))),
                .init("stime", .integer(link.created.milliseconds / 1_000)),
                .init("uid_owner", .text(link.creator.text)),
                .init("displayname_owner", .text(link.creator.text)),
                .init("expiration", Self.day(link.expires)),
                .init("label", .text(link.label)), .init("name", .text(link.label)),
                .init("url", .text(url ?? "")), .init("token", .text(secret ?? "")),
            ]
        }
        let names = located.folders.map(\.name) + [located.item.name]
        return .object(
            members
                + self.members(
                    of: located, in: drive,
                    at: "/" + names.map(\.description).joined(separator: "/"))
        )
    }

    /// Describes an item that is shared with the user.
    private func describe(_ found: FoundMount) -> JSONValue {
        let (mount, located) = (found.mount, found.located)
        let id = StableHash.of("\(mount.item.drive):\(mount.item.number)".utf8) & 0x7fff_ffff
        let isTeam = mount.origin == .teamShare
        return .object(
            [
                .init("id", .text("\(id)")),
                .init("share_type", .integer((isTeam ? Kind.team : .user).rawValue)),
                .init("share_with", .text(self.request.user.text)),
                .init("share_with_displayname", .text(self.request.user.text)),
                .init("permissions", .integer(SharePermissions.of(located.role))),
                .init("stime", .integer(located.item.created.milliseconds / 1_000)),
                .init("uid_owner", .text(located.owner.text)),
                .init("displayname_owner", .text(located.owner.text)), .init("expiration", .null),
            ] + self.members(of: located, in: mount.item.drive, at: "/\(mount.name)"))
    }

    private func members(
        of located: LocatedItem, in drive: BucketName, at path: String
    ) -> [JSONValue.Member] {
        let item = located.item
        let number = JSONValue.integer(self.request.syncID(of: item, in: drive).number)
        let type = item.mediaType
        return [
            .init("path", .text(path)), .init("file_target", .text(path)),
            .init("item_type", item.isFolder ? "folder" : "file"),
            .init("mimetype", .text(type ?? "httpd/unix-directory")),
            .init("item_source", number), .init("file_source", number),
            .init("file_parent", .integer(item.folder.rawValue)), .init("parent", .null),
            .init("uid_file_owner", .text(located.owner.text)),
            .init("displayname_file_owner", .text(located.owner.text)),
            .init("storage", .integer(1)), .init("mail_send", .integer(0)),
            .init("hide_download", .integer(0)), .init("note", ""), .init("has_preview", false),
            .init("can_edit", true), .init("can_delete", true),
        ]
    }
}
