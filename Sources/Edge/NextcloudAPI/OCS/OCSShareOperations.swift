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

    static func capabilities(under rules: LinkRules, for head: RequestHead) -> JSONValue {
        let expiry: JSONValue? = rules.maxLifetimeDays.map {
            ["enabled": true, "enforced": true, "days": .integer(Int($0))]
        }
        return [
            "api_enabled": true, "resharing": true, "group_sharing": true,
            "default_permissions": .integer(SharePermissions.defaults(for: head)),
            // The Android app rejects all capabilities if `send_mail` is missing.
            "user": ["send_mail": false, "expire_date": ["enabled": false]],
            "public": [
                "enabled": .bool(rules.allowsLinks), "upload": .bool(rules.allowsLinks),
                "multiple_links": true, "password": ["enforced": .bool(rules.requiresPassword)],
                "upload_files_drop": .bool(rules.allowsLinks),
                "expire_date": expiry ?? ["enabled": false],
            ],
        ]
    }

    private static let noSuchShare = DAVProblem(.notFound, "The share doesn't exist or has expired")
        .because(.notOwn("share"))
    /// The first step of `sharedChildren` reads so many children.
    private static let firstChildren = 250
    /// Reading a share costs about as much as reading so many children.
    private static let childrenPerShare = 10

    @Label("_") private let request: DAVRequest

    /// - Parameter rest: Set if the result is the beginning of a longer list.
    func call(_ words: [String], rest: inout OCSOperations.Pages?) async throws -> JSONValue {
        let form = try await RequestParameters(self.request.exchange)
        switch (self.request.head.method.description, words.first, words.count) {
        case ("GET", "sharees", 1): return try await self.recipients(form["search"] ?? "")
        case ("GET", "shares", 1): return .array(try await self.list(form, &rest))
        case ("POST", "shares", 1): return try await self.create(form)
        case ("GET", "shares", 2), ("PUT", "shares", 2), ("DELETE", "shares", 2):
            let id = try await ShareID(words[1], in: self.request)
            guard let share = try await self.share(id) else {
                return try await self.call(received: id)
            }
            if self.request.head.method == .get { return .array(try await self.reveal([share])) }
            if self.request.head.method == .put { return try await self.change(share, form) }
            try await self.delete(share.access)
            return []
        default: throw DAVProblem.unknownEndpoint
        }
    }

    // MARK: Listing

    private func list(_ form: RequestParameters, _ rest: inout OCSOperations.Pages?) async throws
        -> [JSONValue]
    {
        if form["shared_with_me"] == "true" {
            var received = try await self.received()
            if let path = form["path"] {
                let (located, drive) = try await self.locate(path)
                received.removeAll { $0.mount.item != DriveItem(located.item.number, in: drive) }
            }
            return try await self.documents().describe(received: received)
        }
        let user = self.request.user
        guard let path = form["path"] else {
            return try await self.list(in: self.drivesToShareFrom(), form, &rest, as: self.reveal) {
                $0.item.drive == user.drive || form["reshares"] == "true" || $0.creator == user
            }
        }
        let (located, drive) = try await self.locate(path)
        guard form["subfiles"] == "true" else {
            return try await self.reveal(self.request.drive(drive).shares(of: located))
        }
        // The apps ask this for every folder that they open, to mark shared items. URLs in the
        // response would fill the audit log.
        func describe(_ shares: [ItemShare]) async throws -> [JSONValue] {
            let children = shares.filter { $0.located.item.folder == located.item.number }
            return try await self.documents().describe(children)
        }
        guard located.role == .manager else {
            let drives = try await self.drivesToShareFrom().filter { $0 == drive }
            return try await self.list(in: drives, form, &rest, as: describe) { $0.creator == user }
        }
        let items = try await self.sharedChildren(of: located.item.number, in: drive)
        guard !items.isEmpty else { return [] }
        return try await self.list(in: [drive], form, &rest, as: describe) {
            items.contains($0.item.number)
        }
    }

    /// Returns a page of shares. A client that knows pages gets a link to the next one. The apps
    /// don't, so for them `rest` continues the same response.
    private func list(
        in drives: [BucketName], _ form: RequestParameters, _ rest: inout OCSOperations.Pages?,
        as describe: @escaping ([ItemShare]) async throws -> [JSONValue],
        where isWanted: @escaping (ItemShare.Access) -> Bool
    ) async throws -> [JSONValue] {
        var cursor = try form.cursor(parsedBy: { ItemShare.Cursor($0) })
        func read() async throws -> [JSONValue] {
            let page = try await self.request.userDrives.changeableShares(
                in: drives, after: cursor, limit: form.shareLimit, where: isWanted)
            cursor = page.next
            return try await describe(page.items)
        }
        let first = try await read()
        guard let next = cursor else { return first }
        if form.has("limit") || form.has("cursor") {
            self.request.linkNextPage(with: "cursor", next.text)
        } else {
            rest = { cursor == nil ? nil : try await read() }
        }
        return first
    }

    /// Returns the children of a folder that have grants or links.
    ///
    /// No index has them. They are found among the folder's children or among the drive's shares,
    /// and either may be huge. So both are read in turns, in growing steps, until one has ended.
    /// If the drive's shares are known to fit into the first step, they come first.
    private func sharedChildren(of folder: ItemNumber, in drive: BucketName) async throws -> Set<
        ItemNumber
    > {
        var (items, limit) = (Set<ItemNumber>(), Self.firstChildren)
        let hasFewShares = try await self.request.userDrives.hasAtMost(
            limit / Self.childrenPerShare, sharesIn: drive)
        var after: [UInt8]?
        var cursor: ItemShare.Cursor?
        repeat {
            if !hasFewShares || cursor != nil {
                let page = try await self.request.drive(drive).page(
                    of: ItemPath(from: folder), after: after, limit: limit, withSharing: true)
                items.formUnion(page.shared + page.linked)
                after = page.nextKey
                guard after != nil else { break }
            }
            let shares = try await self.request.userDrives.changeableShares(
                in: [drive], after: cursor, limit: limit / Self.childrenPerShare
            ) { _ in true }
            items.formUnion(shares.map(\.located.item).filter { $0.folder == folder }.map(\.number))
            (cursor, limit) = (shares.next, min(4 * limit, CatalogLimits.itemPage))
        } while cursor != nil
        return items
    }

    /// Describes shares, with the URLs of their links. This is audited.
    private func reveal(_ shares: [ItemShare]) async throws -> [JSONValue] {
        guard !shares.isEmpty else { return [] }
        var links: [BucketName: [(link: ShareLink, item: Item)]] = [:]
        for share in shares {
            guard case .link(let link) = share.access else { continue }
            links[link.item.drive, default: []].append((link, share.located.item))
        }
        let (drives, subject) = (self.request.drives, self.request.subject)
        let results = await links.keys.sorted().concurrentResults(limit: DriveAccess.maxCalls) {
            [links, deadline = self.request.deadline] name in
            try await drives.drive(name, for: subject, deadline: deadline)
                .revealSecrets(of: links[name] ?? [])
        }
        var secrets: [TokenHash: String] = [:]
        for result in results { secrets.merge(try result.get()) { first, _ in first } }
        return try await self.documents().describe(shares, secrets: secrets)
    }

    private func documents() async throws -> ShareDocuments {
        ShareDocuments(request: self.request, mounts: try await self.mounts(bypassCache: false))
    }

    private func mounts(bypassCache: Bool) async throws -> [MountedItem] {
        try await self.request.mounts.list(
            of: self.request.subject, bypassCache: bypassCache, deadline: self.request.deadline
        ).items
    }

    /// Returns the drives in which the user may have shared something. Listing a drive's shares
    /// reads all of them, which the mere recipient of one folder must not pay for.
    private func drivesToShareFrom() async throws -> [BucketName] {
        let user = try self.request.userDrives
        let managed = try await user.acceptedShares().filter { $0.notice.role == .manager }
        let teamDrives = try await user.teamDrives()
        return [self.request.user.drive] + teamDrives + managed.map(\.notice.item.drive)
    }

    private func locate(_ path: String) async throws -> (LocatedItem, BucketName) {
        let target = try await self.request.target(
            try await self.request.locate(inTree: path), withFolder: false)
        guard let item = target.located else { throw DAVProblem.notFound }
        return (item, target.drive)
    }

    /// Finds a share that the user may change. Its ID doesn't name the drive.
    ///
    /// - Throws: 409 if the ID is ambiguous. Received shares count too, since their URLs are alike.
    private func share(_ id: ShareID) async throws -> ItemShare? {
        let mounts = try await self.mounts(bypassCache: true)
        let (user, own) = (try self.request.userDrives, self.request.user.drive)
        func find(in drives: [BucketName]) async throws -> [ItemShare] {
            try await user.changeableShares(in: drives) { id.matches(ShareID.full(of: $0)) }.items
        }
        var shares = try await find(in: [own])
        // Revoking a leaked link must not wait for someone else's drive, which may be down or have
        // a million links.
        if shares.isEmpty || !id.isFull {
            shares += try await find(in: mounts.map(\.item.drive).filter { $0 != own })
        }
        let received = mounts.filter {
            $0.origin != .teamDrive && id.matches(ShareID.full(of: $0.item))
        }
        guard shares.count + received.count <= 1 else { throw NotedValues.ambiguous }
        return shares.first
    }

    // MARK: Received shares

    private func received() async throws -> [FoundMount] {
        try await FoundMounts(self.request).present.filter { $0.mount.origin != .teamDrive }
    }

    /// Describes or leaves a share that the user has received.
    private func call(received id: ShareID) async throws -> JSONValue {
        let found = try await self.received().filter { id.matches(ShareID.full(of: $0.mount.item)) }
        guard let mount = found.first?.mount else { throw Self.noSuchShare }
        if self.request.head.method == .get {
            return .array(try await self.documents().describe(received: found))
        }
        guard self.request.head.method == .delete else {
            throw DAVProblem(.role, "You can't change a share that you have received")
        }
        try await self.request.mounts.decline(
            mount.item, for: self.request.subject, deadline: self.request.deadline)
        return []
    }

    /// Refuses the desktop client's "Leave this share" unless it is for the share itself.
    ///
    /// The client offers it for every item that was last listed with the flag `S`, which its own
    /// database may still have for an item inside a share. It sends a `DELETE`, which would delete
    /// the owner's item.
    static func checkLeaving(_ path: DAVPath, _ head: RequestHead) throws {
        let (quirks, headers) = (ClientQuirks(head), head.headers)
        // The sync engine deletes without this header.
        guard head.method == .delete, headers.contains("ocs-apirequest"), !path.isMount,
            quirks.isDesktopSync
        else { return }
        // A Mac's virtual files send it too, but with a content type, and with no request ID.
        let isFromMenu =
            headers.contains("x-request-id") && headers.text("accept") == "*/*"
            && !headers.contains("content-type")
        guard isFromMenu || !quirks.isFileProvider else { return }
        throw DAVProblem(.unsupported, "To leave a share, choose its top folder")
    }

    // MARK: Changes

    private func create(_ form: RequestParameters) async throws -> JSONValue {
        guard let path = form["path"] else { throw DAVProblem.malformed("path is missing") }
        guard let type = UInt64(form["shareType"] ?? ""), let kind = Sharee.Kind(rawValue: type)
        else { throw DAVProblem.malformed("You can share with a user or a team, or by a link") }
        let (located, name) = try await self.locate(path)
        let drive = try self.request.drive(name)
        let role = try SharePermissions.role(in: form, on: located.item, isLink: kind == .link)
        if kind == .link {
            return try await self.createLink(to: located, in: drive, as: role ?? .viewer, form)
        }
        guard located.role == .manager else {
            throw DAVProblem(.role, "Only managers can share this with users and teams")
        }
        guard let recipient = form["shareWith"].flatMap({ UserName(typed: $0) }),
            try await ShareeLookup(self.request).find(recipient)?.kind == kind
        else { throw DAVProblem(.notFound, "No user or team has this name") }
        func isTheirs(_ share: ItemShare) -> Bool {
            guard case .grant(_, let user, _) = share.access else { return false }
            return user == recipient
        }
        // The desktop client sends no permissions, so sharing again must not promote a viewer.
        let before = try await drive.shares(of: located).first(where: isTheirs)
        try await drive.setRole(
            role ?? before?.access.role ?? .editor, of: recipient,
            on: ItemPath(from: located.item.number), expires: try self.expiry(form))
        let shares = try await drive.shares(of: located).filter(isTheirs)
        guard let document = try await self.reveal(shares).first else { throw Self.noSuchShare }
        return document
    }

    private func createLink(
        to located: LocatedItem, in drive: DriveHandle, as role: DriveRole,
        _ form: RequestParameters
    ) async throws -> JSONValue {
        var link = DriveAccess.NewShareLink()
        link.label = try Self.label(form) ?? ""
        link.password = form["password"]
        link.options.role = role
        link.lifetimeSeconds = try self.lifetimeSeconds(form)
        let secret = try await drive.createLink(link, to: ItemPath(from: located.item.number))
        let token = TokenHash(of: secret.text)
        let shares = try await drive.shares(of: located).filter { share in
            guard case .link(let made) = share.access else { return false }
            return made.token == token
        }
        let documents = try await self.documents().describe(shares, secrets: [token: secret.text])
        guard let document = documents.first else { throw Self.noSuchShare }
        return document
    }

    /// Returns a link's label, which the desktop client also calls its name, or `nil` if the form
    /// has neither.
    private static func label(_ form: RequestParameters) throws -> String? {
        guard form.has("label") || form.has("name") else { return nil }
        let label = form["label"] ?? form["name"] ?? ""
        guard label.utf8.count <= CatalogLimits.userLabelBytes else {
            throw DAVProblem.malformed("The label is too long")
        }
        return label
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

    /// Updates a share. An empty value clears a setting.
    ///
    /// The iOS app also sends back the unchanged ones. They must not extend an expiry to the end of
    /// its day, or turn a private label into the heading of a file request.
    private func change(_ share: ItemShare, _ form: RequestParameters) async throws -> JSONValue {
        let access = share.access
        let drive = try self.request.drive(access.item.drive)
        let role = try SharePermissions.role(in: form, changing: share, self.request.head)
        let day: String? = form["expireDate"]?.prefix(bytes: 10)
        let hasNewExpiry = form.has("expireDate") && day != access.expires.map(ShareDocuments.day)
        switch access {
        case .grant(let grant, let recipient, let item):
            var expires: NewSetting<Timestamp>?
            if hasNewExpiry { expires = try self.expiry(form) }
            try await drive.setRole(
                role ?? grant.role, of: recipient, on: ItemPath(from: item.number), expires: expires
            )
        case .link(let link):
            var changes = ShareLinkChanges()
            changes.role = role
            if let label = try Self.label(form), label != link.label { changes.label = label }
            if hasNewExpiry { changes.lifetimeSeconds = NewSetting(try self.lifetimeSeconds(form)) }
            let isNew = form.has("password") && form["password"] != ShareDocuments.hiddenPassword
            let password = isNew ? NewSetting(form["password"]) : nil
            try await drive.change(link, changes, password: password)
        }
        // A manager who has lowered their own role no longer sees the share.
        let path = ItemPath(from: access.item.number)
        guard let found = try await self.request.find(path, in: access.item.drive) else {
            return []
        }
        let changed = try await drive.shares(of: found.located)
            .filter { ShareID.full(of: $0.access) == ShareID.full(of: access) }
        return try await self.reveal(changed).first ?? []
    }

    private func delete(_ access: ItemShare.Access) async throws {
        let drive = try self.request.drive(access.item.drive)
        switch access {
        case .grant(_, let recipient, let item):
            try await drive.setRole(nil, of: recipient, on: ItemPath(from: item.number))
        case .link(let link):
            guard try await drive.revoke(link) else { throw Self.noSuchShare }
        }
    }

    // MARK: Recipients

    /// Searches the directory for recipients.
    private func recipients(_ text: String) async throws -> JSONValue {
        guard self.request.subject.scope == nil else {
            throw DAVProblem(.outsideScope, "A scoped session can't search for users")
        }
        let (directory, caller) = (self.request.directory, self.request.signedIn)
        var found: (exact: UserDirectory.Entry?, others: [UserDirectory.Entry], isTruncated: Bool)
        do { found = try await directory.search(text, by: caller) } catch {
            // The apps share only with whom they find here, so a whole name must work even while
            // suggestions are unavailable.
            found = try await directory.search(text, by: caller, isExact: true)
            guard found.exact != nil else { throw error }
            found.isTruncated = true
        }
        func lists(_ entries: [UserDirectory.Entry]) -> [JSONValue.Member] {
            func list(_ kind: Sharee.Kind) -> JSONValue {
                .array(
                    entries.filter { $0.isTeam == (kind == .team) && $0.name != self.request.user }
                        .map { Self.describe($0, as: kind) })
            }
            return [.init("users", list(.user)), .init("groups", list(.team))]
                + ["remotes", "remote_groups", "emails", "circles", "rooms", "lookup"]
                .map { JSONValue.Member($0, []) }
        }
        let exact = JSONValue.object(lists(found.exact.map { [$0] } ?? []))
        let truncated = JSONValue.Member("truncated", .bool(found.isTruncated))
        return .object([.init("exact", exact)] + lists(found.others) + [truncated])
    }

    private static func describe(_ entry: UserDirectory.Entry, as kind: Sharee.Kind) -> JSONValue {
        let sharee = Sharee(kind, name: entry.name.text, displayName: entry.displayName)
        return [
            "label": .text(sharee.label),
            "value": ["shareType": .integer(kind.rawValue), "shareWith": .text(sharee.name)],
        ]
    }
}
