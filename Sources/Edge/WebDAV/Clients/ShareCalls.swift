import Catalog
import Formats
import DriveAccess
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives

/// Shares and links as sync clients list, make and end them.
struct ShareCalls {
    static let prefix = ["apps", "files_sharing", "api", "v1"]

    static let capabilities: JSONValue = [
        "api_enabled": true, "resharing": true, "group_sharing": true,
        "default_permissions": .integer(SharePermissions.editor),
        "user": ["expire_date": ["enabled": false]],
        "public": [
            "enabled": true, "upload": true, "multiple_links": true,
            "password": ["enforced": false], "expire_date": ["enabled": false],
        ],
    ]

    /// What clients read instead of a password.
    private static let hiddenPassword = "***redacted***"

    private enum Kind: UInt64 {
        case user = 0
        case team = 1
        case link = 3
    }

    /// One entry of the list.
    private enum Share {
        case grant(ItemGrant, BucketName)
        case link(DriveLink, LocatedItem)

        /// Phones read a number of 31 bits.
        var id: UInt64 {
            let text =
                switch self {
                case .grant(let grant, let drive):
                    "\(drive):\(grant.place.item.number):\(grant.recipient)"
                case .link(let link, _): Hex.encode(link.token.sha256)
                }
            return StableHash.of(text.utf8) & 0x7fff_ffff
        }
    }

    private let request: DAVRequest
    private var own: BucketName { self.request.user.drive }

    init(_ request: DAVRequest) { self.request = request }

    func answer(_ words: [String]) async throws(DAVProblem) -> JSONValue {
        let form = try await ClientForm(self.request.exchange)
        switch (self.request.head.method.description, words.first, words.count) {
        case ("GET", "sharees", 1): return try await self.recipients(form["search"] ?? "")
        case ("GET", "shares", 1): return try await self.list(form)
        case ("POST", "shares", 1): return try await self.create(form)
        case ("GET", "shares", 2): return .array([self.describe(try await self.share(words[1]))])
        case ("PUT", "shares", 2):
            return try await self.change(try await self.share(words[1]), form)
        case ("DELETE", "shares", 2):
            try await self.end(try await self.share(words[1]))
            return []
        default: throw .noSuchCall
        }
    }

    private func solve<Value>(
        _ call: (DriveAccess, Subject, Instant) async throws(DriveError) -> Value
    ) async throws(DAVProblem) -> Value {
        try await mappingErrors { () throws(DriveError) in
            try await call(self.request.drives, self.request.subject, self.request.deadline)
        }
    }

    // MARK: Listing

    private func list(_ form: ClientForm) async throws(DAVProblem) -> JSONValue {
        if form["shared_with_me"] == "true" {
            let mounts = try await FoundMounts(self.request).present
            return .array(mounts.filter { $0.mount.origin != .teamDrive }.map(self.describe))
        }
        guard let path = form["path"] else {
            return .array(try await self.all().map(self.describe))
        }
        let (place, drive) = try await self.place(path)
        if form["subfiles"] == "true" {
            let all = drive == self.own ? try await self.all() : []
            return .array(
                all.filter { self.item(of: $0).item.folder == place.item.number }
                    .map(self.describe))
        }
        // Others don't see who else has a right.
        guard place.role == .manager else { return [] }
        return .array(try await self.shares(of: place, in: drive).map(self.describe))
    }

    private func place(_ path: String) async throws(DAVProblem) -> (LocatedItem, BucketName) {
        let target = try await self.request.target(
            try await self.request.locate(inTree: path), withFolder: false)
        guard let place = target.place else { throw .notFound }
        return (place, target.drive)
    }

    private func shares(
        of place: LocatedItem, in drive: BucketName
    ) async throws(DAVProblem) -> [Share] {
        let path = ItemPath(from: place.item.number)
        let grants = try await self.solve { drives, subject, deadline throws(DriveError) in
            try await drives.ask(GrantsQuery(on: path, in: drive, for: subject), deadline: deadline)
        }
        let links = try await self.solve { drives, subject, deadline throws(DriveError) in
            try await drives.ask(
                DriveLinksQuery(to: path, in: drive, for: subject), deadline: deadline)
        }
        return grants.filter { $0.place.item.number == place.item.number }
            .map { .grant($0, drive) } + links.map { .link($0, place) }
    }

    /// What the user shares of their own drive.
    private func all() async throws(DAVProblem) -> [Share] {
        let own = self.own
        let grants = try await self.solve { drives, subject, deadline throws(DriveError) in
            try await drives.ask(GrantsQuery(on: nil, in: own, for: subject), deadline: deadline)
        }
        let links = try await self.solve { drives, subject, deadline throws(DriveError) in
            try await drives.ask(AllDriveLinksQuery(in: own, for: subject), deadline: deadline)
        }
        var shares = grants.map { Share.grant($0, own) }
        for link in links {
            let found = try await self.request.find(ItemPath(from: link.item.number), in: own)
            if let found { shares.append(.link(link, found.place)) }
        }
        return shares
    }

    private func share(_ id: String) async throws(DAVProblem) -> Share {
        let number = UInt64(id)
        if let share = try await self.all().first(where: { $0.id == number }) { return share }
        for found in try await FoundMounts(self.request).present where found.place.role == .manager
        {
            let shares = try await self.shares(of: found.place, in: found.mount.item.drive)
            if let share = shares.first(where: { $0.id == number }) { return share }
        }
        throw DAVProblem(.notFound, "There is no such share, or it has ended")
    }

    // MARK: Changing

    private func create(_ form: ClientForm) async throws(DAVProblem) -> JSONValue {
        guard let path = form["path"] else { throw .malformed("path is missing") }
        guard let kind = form["shareType"].flatMap({ UInt64($0) }).flatMap(Kind.init) else {
            throw .malformed("Files are shared with users and teams, and by links")
        }
        let (place, drive) = try await self.place(path)
        let role = try SharePermissions.role(in: form, on: place.item, isLink: kind == .link)
        guard kind == .link else {
            let name = form["shareWith"].flatMap { UserName($0) }
            guard let name, try await self.isKnown(name, kind) else {
                throw DAVProblem(.notFound, "There is nobody of this name")
            }
            try await self.set(role ?? .editor, for: name, on: place, in: drive)
            let shares = try await self.shares(of: place, in: drive)
            for case .grant(let grant, _) in shares where grant.recipient == name {
                return self.describe(.grant(grant, drive))
            }
            throw DAVProblem(.notFound, "The share has just ended")
        }
        return try await self.createLink(to: place, in: drive, as: role ?? .viewer, form)
    }

    private func createLink(
        to place: LocatedItem, in drive: BucketName, as role: DriveRole, _ form: ClientForm
    ) async throws(DAVProblem) -> JSONValue {
        var link = DriveAccess.NewLink(
            to: ItemPath(from: place.item.number), in: drive, by: self.request.subject)
        link.label = (form["label"] ?? form["note"] ?? "").prefix(
            bytes: CatalogLimits.userLabelBytes)
        link.password = form["password"]
        link.terms.role = role
        link.lifetimeSeconds = try self.lifetimeSeconds(form)
        let wanted = link
        let secret = try await self.solve { drives, _, deadline throws(DriveError) in
            try await drives.make(wanted, deadline: deadline)
        }
        self.request.links.add(secret.text, of: self.request.user)
        let token = SessionToken(of: secret.text)
        let shares = try await self.shares(of: place, in: drive)
        for case .link(let made, _) in shares where made.token == token {
            return self.describe(.link(made, place))
        }
        throw DAVProblem(.notFound, "The link has just ended")
    }

    /// Nil for no end.
    private func lifetimeSeconds(_ form: ClientForm) throws(DAVProblem) -> UInt32? {
        guard let date = form["expireDate"] else { return nil }
        // The link is good until the end of that day. The group's clock may be a little ahead.
        guard let day = ISOTime.nanoseconds(of: date.prefix(10) + "T23:59:00Z") else {
            throw .malformed("expireDate must be a date: 2026-12-31")
        }
        let now = self.request.drives.environment.wallClock.milliseconds
        let seconds = (day / 1_000_000 - now) / 1_000
        guard seconds > 0 else { throw .malformed("expireDate is over") }
        return UInt32(clamping: seconds)
    }

    private func change(_ share: Share, _ form: ClientForm) async throws(DAVProblem) -> JSONValue {
        if case .link(let link, let place) = share {
            return try await self.change(link, to: place, form)
        }
        guard case .grant(let grant, let drive) = share else { throw .notFound }
        guard let role = try SharePermissions.role(in: form, on: grant.place.item, isLink: false)
        else { return self.describe(share) }
        try await self.set(role, for: grant.recipient, on: grant.place, in: drive)
        let shares = try await self.shares(of: grant.place, in: drive)
        return shares.first { $0.id == share.id }.map { self.describe($0) } ?? []
    }

    /// Clients send only what the user has changed, and an empty text to take something away.
    private func change(
        _ link: DriveLink, to place: LocatedItem, _ form: ClientForm
    ) async throws(DAVProblem) -> JSONValue {
        var changes = LinkChanges()
        if form.has("label") {
            changes.label = (form["label"] ?? "").prefix(bytes: CatalogLimits.userLabelBytes)
        }
        changes.role = try SharePermissions.role(in: form, on: place.item, isLink: true)
        if form.has("expireDate") {
            changes.lifetimeSeconds = NewSetting(try self.lifetimeSeconds(form))
        }
        // Some send back what they have read.
        let isNew = form.has("password") && form["password"] != Self.hiddenPassword
        let password = isNew ? NewSetting(form["password"]) : nil
        let wanted = changes
        try await self.solve { drives, subject, deadline throws(DriveError) in
            try await drives.change(
                link, wanted, password: password, by: subject, deadline: deadline)
        }
        let shares = try await self.shares(of: place, in: link.item.drive)
        for case .link(let changed, _) in shares where changed.token == link.token {
            return self.describe(.link(changed, place))
        }
        throw DAVProblem(.notFound, "The link has just ended")
    }

    private func end(_ share: Share) async throws(DAVProblem) {
        switch share {
        case .grant(let grant, let drive):
            try await self.set(nil, for: grant.recipient, on: grant.place, in: drive)
        case .link(let link, _):
            let outcome = try await self.solve { drives, subject, deadline throws(DriveError) in
                try await drives.submit(
                    DeleteDriveLink(link.token, in: link.item.drive, by: subject),
                    deadline: deadline)
            }
            guard outcome == .linkDeleted else { throw .notFound }
        }
    }

    private func set(
        _ role: DriveRole?, for name: UserName, on place: LocatedItem, in drive: BucketName
    ) async throws(DAVProblem) {
        _ = try await self.request.change(
            SetGrant(
                role, to: name, on: ItemPath(from: place.item.number), in: drive,
                by: self.request.subject))
    }

    // MARK: Users

    private func isKnown(_ name: UserName, _ kind: Kind) async throws(DAVProblem) -> Bool {
        do throws(DriveError) {
            let (drives, deadline) = (self.request.drives, self.request.deadline)
            if kind == .team {
                _ = try await drives.ask(TeamQuery(name), deadline: deadline)
                return true
            }
            return try await !drives.ask(UserQuery(name), deadline: deadline).isRemoved
        } catch {
            guard error == .refused(.noSuchItem) else { throw DAVProblem(error) }
            return false
        }
    }

    /// Users don't see who else has an account. So this finds a whole name, and the user's own teams.
    private func recipients(_ text: String) async throws(DAVProblem) -> JSONValue {
        func entry(_ name: String, _ kind: Kind) -> JSONValue {
            [
                "label": .text(name),
                "value": ["shareType": .integer(kind.rawValue), "shareWith": .text(name)],
            ]
        }
        let text = text.lowercased()
        var users: [JSONValue] = []
        if let name = UserName(text), name != self.request.user,
            try await self.isKnown(name, .user)
        {
            users = [entry(name.text, .user)]
        }
        let teams = self.request.subject.teams.map(\.team.text).filter { $0.contains(text) }
        let others = ["remotes", "remote_groups", "emails", "circles", "rooms", "lookup"]
            .map { JSONValue.Member($0, []) }
        let exact: [JSONValue.Member] = [
            .init("users", .array(users)),
            .init("groups", .array(teams.filter { $0 == text }.map { entry($0, .team) })),
        ]
        return .object(
            [
                .init("exact", .object(exact + others)), .init("users", []),
                .init("groups", .array(teams.filter { $0 != text }.map { entry($0, .team) })),
            ] + others)
    }
}

extension ShareCalls {
    // MARK: Describing

    private func item(of share: Share) -> LocatedItem {
        switch share {
        case .grant(let grant, _): grant.place
        case .link(_, let place): place
        }
    }

    private func describe(_ share: Share) -> JSONValue {
        let place = self.item(of: share)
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
                .init("expiration", .null),
            ]
        case .link(let link, _):
            drive = link.item.drive
            let secret = self.request.links.secret(of: link.token, for: self.request.user)
            let url = secret.map { self.request.exchange.url(of: "/s/\($0)") }
            members += [
                .init("share_type", .integer(Kind.link.rawValue)),
                .init("share_with", link.password == nil ? .null : .text(Self.hiddenPassword)),
                .init("share_with_displayname", .text(link.label)),
                .init("password", link.password == nil ? .null : .text(Self.hiddenPassword)),
                .init("permissions", .integer(SharePermissions.of(link.terms.role))),
                .init("stime", .integer(link.created.milliseconds / 1_000)),
                .init("uid_owner", .text(link.creator.text)),
                .init("displayname_owner", .text(link.creator.text)),
                .init(
                    "expiration",
                    link.ends.map { .text("\(ISOTime.text($0).prefix(10)) 00:00:00") } ?? .null),
                .init("label", .text(link.label)), .init("name", .text(link.label)),
                .init("url", .text(url ?? "")), .init("token", .text(secret ?? "")),
            ]
        }
        let names = place.folders.map(\.name) + [place.item.name]
        return .object(
            members
                + self.members(
                    of: place, in: drive, at: "/" + names.map(\.description).joined(separator: "/"))
        )
    }

    /// What somebody shares with the user.
    private func describe(_ found: FoundMount) -> JSONValue {
        let (mount, place) = (found.mount, found.place)
        let id = StableHash.of("\(mount.item.drive):\(mount.item.number)".utf8) & 0x7fff_ffff
        let isTeam = mount.origin == .teamShare
        return .object(
            [
                .init("id", .text("\(id)")),
                .init("share_type", .integer((isTeam ? Kind.team : .user).rawValue)),
                .init("share_with", .text(self.request.user.text)),
                .init("share_with_displayname", .text(self.request.user.text)),
                .init("permissions", .integer(SharePermissions.of(place.role))),
                .init("stime", .integer(place.item.created.milliseconds / 1_000)),
                .init("uid_owner", .text(place.owner.text)),
                .init("displayname_owner", .text(place.owner.text)), .init("expiration", .null),
            ] + self.members(of: place, in: mount.item.drive, at: "/\(mount.name)"))
    }

    private func members(
        of place: LocatedItem, in drive: BucketName, at path: String
    ) -> [JSONValue.Member] {
        let item = place.item
        let number = JSONValue.integer(self.request.syncID(of: item, in: drive).number)
        let type = item.mediaType
        return [
            .init("path", .text(path)), .init("file_target", .text(path)),
            .init("item_type", item.isFolder ? "folder" : "file"),
            .init("mimetype", .text(type ?? "httpd/unix-directory")),
            .init("item_source", number), .init("file_source", number),
            .init("file_parent", .integer(item.folder.rawValue)), .init("parent", .null),
            .init("uid_file_owner", .text(place.owner.text)),
            .init("displayname_file_owner", .text(place.owner.text)),
            .init("storage", .integer(1)), .init("mail_send", .integer(0)),
            .init("hide_download", .integer(0)), .init("note", ""), .init("has_preview", false),
            .init("can_edit", true), .init("can_delete", true),
        ]
    }
}
