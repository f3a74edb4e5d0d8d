import Catalog
import DriveAccess
import Formats
import Gateway
import Primitives
import WebDAV

/// Describes shares in the responses of the OCS Share API.
struct ShareDocuments {
    /// The placeholder that clients receive instead of a link's password.
    static let hiddenPassword = "***redacted***"

    let request: DAVRequest
    let mounts: [MountedItem]

    /// Describes shares of one drive. It omits those whose items aren't in the user's tree.
    ///
    /// - Parameter secrets: The secrets of the links that get a URL.
    func describe(_ shares: [ItemShare], secrets: [TokenHash: String] = [:]) async throws
        -> [JSONValue]
    {
        let ids = try await ShareID.shown(
            shares.map { ShareID.full(of: $0.access) }, to: self.request)
        // An item may have a thousand grants, which must not each have a copy of its path.
        var paths: [DriveItem: String] = [:]
        var names = ShareeLookup(self.request)
        var documents: [JSONValue] = []
        // The desktop client hides a share unless the user has created it (3.7) or owns the item
        // (3.16). Nobody could remove a link in a team's drive then.
        let user = ClientQuirks(self.request.head).isDesktopSync ? self.request.user.text : nil
        for (share, id) in zip(shares, ids) {
            let (access, located) = (share.access, share.located)
            guard let path = paths[access.item] ?? self.path(of: located, in: access.item.drive)
            else { continue }
            paths[access.item] = path
            let creator = await names.describe(access.creator)
            let expiry = access.expires.map { JSONValue.text("\(Self.day($0)) 00:00:00") }
            var members: [JSONValue.Member] = [
                .init("id", id),
                .init("permissions", .integer(access.role.sharePermissions(on: located.item))),
                .init("uid_owner", .text(user ?? creator.name)),
                .init("displayname_owner", .text(creator.label)),
                .init("uid_file_owner", .text(user ?? located.owner.text)),
                .init("expiration", expiry ?? .null), .init("can_edit", true),
            ]
            switch access {
            case .grant(let grant, let recipient, _):
                let sharee = await names.describe(recipient)
                members += Self.members(for: sharee, since: grant.granted)
            case .link(let link):
                members += self.members(of: link, secrets[link.token], isInactive: share.isInactive)
            }
            members += await self.members(of: located, in: access.item.drive, at: path, &names)
            documents.append(.object(members))
        }
        return documents
    }

    /// Describes items that are shared with the user.
    func describe(received: [FoundMount]) async throws -> [JSONValue] {
        let ids = try await ShareID.shown(
            received.map { ShareID.full(of: $0.mount.item) }, to: self.request)
        var names = ShareeLookup(self.request)
        var documents: [JSONValue] = []
        for (found, id) in zip(received, ids) {
            let (mount, located) = (found.mount, found.located)
            let owner = await Self.owner(of: located, &names)
            let user = Sharee(mount.origin == .share ? .user : .team, name: self.request.user.text)
            var members: [JSONValue.Member] = [
                .init("id", id),
                .init("permissions", .integer(located.role.sharePermissions(on: located.item))),
                .init("uid_owner", .text(located.owner.text)),
                .init("displayname_owner", .text(owner)),
                .init("uid_file_owner", .text(located.owner.text)),
                .init("expiration", .null), .init("can_edit", false),
            ]
            members += Self.members(for: user, since: located.item.created)
            members += await self.members(
                of: located, in: mount.item.drive, at: "/\(mount.name)", &names)
            documents.append(.object(members))
        }
        return documents
    }

    /// Returns a date such as `2026-12-31`.
    static func day(_ time: Timestamp) -> String { String(ISOTime.text(time).prefix(10)) }

    /// Returns an item's path in the user's tree, or `nil` if no mount contains it.
    private func path(of located: LocatedItem, in drive: BucketName) -> String? {
        var names = located.folders.map(\.name)
        if located.item.number != located.top { names.append(located.item.name) }
        func join(_ names: [ItemName]) -> String {
            "/" + names.map(\.description).joined(separator: "/")
        }
        if drive == self.request.user.drive { return join(names) }
        for (depth, number) in located.ancestors.enumerated() {
            let item = DriveItem(number, in: drive)
            guard let mount = self.mounts.first(where: { $0.item == item }) else { continue }
            // The mount's name replaces the path down to it. If Team/Plans is mounted as Shared,
            // Team/Plans/a.txt is /Shared/a.txt.
            return join([mount.name] + Array(names.dropFirst(depth)))
        }
        return nil
    }

    private static func owner(of located: LocatedItem, _ names: inout ShareeLookup) async -> String
    {
        guard let name = UserName(located.owner.text) else { return located.owner.text }
        return await names.describe(name).label
    }

    private static func members(for sharee: Sharee, since time: Timestamp) -> [JSONValue.Member] {
        [
            .init("share_type", .integer(sharee.kind.rawValue)),
            .init("share_with", .text(sharee.name)),
            .init("share_with_displayname", .text(sharee.label)),
            .init("stime", .integer(time.seconds)),
        ]
    }

    private func members(
        of link: ShareLink, _ secret: String?, isInactive: Bool
    ) -> [JSONValue.Member] {
        let url: String = secret.map { self.request.exchange.url(of: "/s/\($0)") } ?? ""
        let password: JSONValue = link.password == nil ? .null : .text(Self.hiddenPassword)
        return [
            .init("share_type", .integer(Sharee.Kind.link.rawValue)),
            .init("share_with", password), .init("password", password),
            .init("share_with_displayname", .text(link.label)),
            .init("stime", .integer(link.created.seconds)),
            .init("label", .text(link.label)),
            // "Copy public link" finds its link by this name, and would reuse an expired one.
            .init("name", .text(isInactive ? "" : link.label)),
            .init("url", .text(url)), .init("token", .text(secret ?? "")),
        ]
    }

    private func members(
        of located: LocatedItem, in drive: BucketName, at path: String, _ names: inout ShareeLookup
    ) async -> [JSONValue.Member] {
        let item = located.item
        let number = JSONValue.integer(self.request.syncID(of: item, in: drive).number)
        let isOwn = drive == self.request.user.drive
        // The folder above a mount is the root of the user's tree.
        let parent: UInt64 =
            item.number == located.top
            ? ItemNumber.root.rawValue : SyncID(item.folder, in: drive, isOwn: isOwn).number
        let owner = await Self.owner(of: located, &names)
        return [
            .init("path", .text(path)), .init("file_target", .text(path)),
            .init("item_type", item.isFolder ? "folder" : "file"),
            .init("mimetype", .text(item.mediaType ?? "httpd/unix-directory")),
            .init("item_source", number), .init("file_source", number),
            .init("file_parent", .integer(parent)), .init("parent", .null),
            .init("displayname_file_owner", .text(owner)),
            .init("storage", .integer(1)), .init("mail_send", .integer(0)),
            .init("hide_download", .integer(0)), .init("note", ""),
            .init("has_preview", .bool(item.mayHaveThumbnail)), .init("can_delete", true),
        ]
    }
}
