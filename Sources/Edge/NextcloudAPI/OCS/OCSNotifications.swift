import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives
import WebDAV

/// Nextcloud's notifications API. It lists the user's unread notifications.
///
/// The list also has *hints*, which aren't in the inbox. Each tells a desktop client's user about a
/// team drive, which syncs only once it is selected. See `TeamDriveHints`.
@Memberwise struct OCSNotifications {
    static let prefix = ["apps", "notifications", "api", "v2"]
    static var capabilities: JSONValue {
        ["ocs-endpoints": ["list", "get", "delete", "delete-all", "action-web"]]
    }

    /// The other kinds are warnings, which a stolen or infected device must not be able to hide.
    private static let dismissible: [UserNotification.Kind] = [
        .shared, .filesReceived, .addedToTeam,
    ]

    @Label("_") private let request: DAVRequest
    private var hints: TeamDriveHints { TeamDriveHints(self.request) }

    func call(_ path: [String]) async throws -> JSONValue {
        let words = Array(path.dropFirst(Self.prefix.count))
        switch (self.request.head.method.description, words.first, words.count) {
        case ("GET", "notifications", 1): return try await self.list()
        case ("GET", "notifications", 2):
            if let mount = try await self.hint(words[1]) { return self.describe(hint: mount) }
            guard let entry = try await self.entry(words[1]) else { throw DAVProblem.notFound }
            return try await self.describe([entry])[0]
        case ("DELETE", "notifications", 1):
            try await self.dismiss { _ in true }
            try await self.hints.dismiss(self.hints.pending())
        case ("DELETE", "notifications", 2):
            if let mount = try await self.hint(words[1]) { try await self.hints.dismiss([mount]) }
            guard let entry = try await self.entry(words[1]) else { break }
            if !Self.dismissible.contains(entry.notification.kind) {
                try self.refuseAction(
                    DAVProblem(.unsupported, "Review this warning in the web app"))
            }
            try await self.dismiss { $0.id == entry.id }
        // Phones try to register whatever the capabilities say, and work without it.
        case ("POST", "push", 1): throw DAVProblem(.notFound, "Push to phones isn't supported")
        case ("DELETE", "push", 1): break
        default: throw DAVProblem.unknownEndpoint
        }
        return []
    }

    /// Returns the unread notifications. A scoped session has none.
    private func unread(where isWanted: (Inbox.Entry) -> Bool = { _ in true }) async throws
        -> [Inbox.Entry]
    {
        guard self.request.subject.scope == nil else { return [] }
        let items = try await self.request.userDrives.notifications(
            unreadOnly: true, where: isWanted)
        return items.map(\.entry)
    }

    /// Marks some notifications as read, except for warnings. It looks up none of their shares.
    func dismiss(where isWanted: (Inbox.Entry) -> Bool) async throws {
        guard self.request.subject.scope == nil else { return }
        let inbox = try await self.request.query(InboxQuery(of: self.request.user))
        let ids = inbox.entries.filter {
            !$0.isRead && Self.dismissible.contains($0.notification.kind) && isWanted($0)
        }.map(\.id)
        guard !ids.isEmpty else { return }
        try await self.request.userDrives.markNotificationsRead(ids)
    }

    /// Throws `problem`, except for a desktop client. That counts a failed action as finished
    /// twice, and then fetches no notifications until it is restarted.
    func refuseAction(_ problem: DAVProblem) throws {
        if !ClientQuirks(self.request.head).isDesktopSync { throw problem }
    }

    /// Returns a stable, positive ID of 31 bits, which is what the apps can parse.
    static func id(for text: String) -> UInt64 { max(StableHash.of(text.utf8) & 0x7fff_ffff, 1) }

    private static func id(of entry: Inbox.Entry) -> UInt64 {
        Self.id(for: String(entry.id.rawValue))
    }

    private func hint(_ id: String) async throws -> MountedItem? {
        try await self.hints.pending().first { self.hints.id(of: $0) == UInt64(id) }
    }

    private func entry(_ id: String) async throws -> Inbox.Entry? {
        try await self.unread(where: { Self.id(of: $0) == UInt64(id) }).first
    }

    private func list() async throws -> JSONValue {
        let entries = try await self.unread()
        let mounts = try await self.hints.pending()
        var state = entries.map { "\($0.id.rawValue) \($0.notification.time.milliseconds)" }
        state += mounts.map { $0.name.description }
        let etag = String(StableHash.of(state.joined(separator: ",").utf8), radix: 16)
        self.request.exchange.extendHeaders { $0.addChecked("ETag", "\"\(etag)\"") }
        if self.request.head.headers.text("if-none-match")?.containsBytes(etag) == true {
            throw DAVProblem(.notModified, "No new notifications")
        }
        let documents = try await self.describe(entries)
        return .array(documents + mounts.map { self.describe(hint: $0) })
    }

    // MARK: Responses

    private func describe(_ entries: [Inbox.Entry]) async throws -> [JSONValue] {
        // The senders of files have no accounts.
        let users = entries.map(\.notification).filter { $0.kind != .filesReceived }
            .flatMap(\.actors).compactMap { UserName($0) }.filter { $0 != .system }
        var names: [String: String] = [:]
        for (user, name) in await self.request.displayNames(of: users) where name != user.text {
            // Anybody can take any display name, so the username is shown too.
            names[user.text] = "\(name) (\(user.text))"
        }
        // A share's ID is only text here, so even Android's apps can have the full one.
        var isFull = true
        if entries.contains(where: { $0.notification.kind == .shared }) {
            isFull = try await self.request.hasFullIDs
        }
        return entries.map { entry in
            let share = ShareID.full(of: entry.notification.item)
            return self.describe(
                entry, by: entry.notification.actors.map { names[$0] ?? $0 },
                share: isFull ? share : ShareID.short(share))
        }
    }

    private func describe(_ entry: Inbox.Entry, by actors: [String], share: UInt64) -> JSONValue {
        let (event, id) = (entry.notification, Self.id(of: entry))
        let isWarning = !Self.dismissible.contains(event.kind)
        let isShare = event.kind == .shared
        let route =
            isWarning || isShare
            ? "notifications" : "files/\(event.item.drive):\(event.item.number)"
        let link = self.request.exchange.url(of: "/ui/#/\(route)")
        // The desktop client doesn't list a notification without actions.
        var actions = [Self.action(isWarning ? "Review" : "Open", "WEB", link)]
        if isShare {
            let path = OCSPendingShares.prefix.joined(separator: "/")
            let url = self.request.exchange.url(of: "/ocs/v2.php/\(path)/\(share)")
            // It also has no button for an action with the method DELETE.
            actions = [
                Self.action("Accept", "POST", url),
                Self.action("Decline", "POST", url + "/decline", isPrimary: false),
            ]
        }
        let subject = entry.sentence(by: actors) { HTTPDate.text($0) }
        let app: String = isShare ? "files_sharing" : "holdfast"
        let type: String = isShare ? "share" : "\(event.kind)"
        let object = String(isShare ? share : id)
        return [
            "notification_id": .integer(id), "app": .text(app),
            "user": .text(self.request.user.text),
            "datetime": .text(ISOTime.textInSeconds(event.time)),
            "object_type": .text(type), "object_id": .text(object),
            "subject": .text(subject), "subjectRich": "", "subjectRichParameters": .object([]),
            "message": .text(self.message(of: event)), "messageRich": "",
            "messageRichParameters": .object([]), "link": .text(link), "icon": "",
            "actions": .array(actions),
        ]
    }

    private func describe(hint mount: MountedItem) -> JSONValue {
        let link = self.request.exchange.url(of: "/ui/#/files/\(mount.item.drive)")
        let now = self.request.drives.environment.wallClock
        let steps = "Click your name, Settings, then Synchronize all."
        return [
            "notification_id": .integer(self.hints.id(of: mount)), "app": "holdfast",
            "user": .text(self.request.user.text), "datetime": .text(ISOTime.textInSeconds(now)),
            "object_type": "teamDrive", "object_id": .text(mount.item.drive.text),
            "subject": .text("To sync “\(mount.name)”, select it in Settings"),
            "message": .text("\(steps) What you delete in it is deleted for the whole team."),
            "link": .text(link), "actions": [Self.action("Open in browser", "WEB", link)],
        ]
    }

    private func message(of event: UserNotification) -> String {
        guard !Self.dismissible.contains(event.kind) else { return "" }
        guard let change = event.massChange else {
            return "This stays until you review it in the web app."
        }
        // The desktop client cuts off the subject before it mentions Rewind.
        let advice = "Review or rewind this in the web app."
        let device = change.device.isEmpty ? "" : " by “\(change.device)”"
        // It also keeps the first text that it gets, while the changes may go on.
        return "At least \(change.changed + change.deleted) changes\(device). \(advice)"
    }

    private static func action(
        _ label: String, _ type: String, _ link: String, isPrimary: Bool = true
    ) -> JSONValue {
        [
            "label": .text(label), "link": .text(link), "type": .text(type),
            "primary": .bool(isPrimary),
        ]
    }
}
