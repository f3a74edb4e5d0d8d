import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives
import WebDAV

/// Lists, accepts and declines the shares that a user hasn't answered.
@Memberwise struct OCSPendingShares {
    static let prefix = ["apps", "files_sharing", "api", "v1", "shares", "pending"]

    @Label("_") private let request: DAVRequest

    func call(_ path: [String]) async throws -> JSONValue {
        guard self.request.subject.scope == nil else {
            throw DAVProblem(.outsideScope, "A scoped session can't answer shares")
        }
        let words = Array(path.dropFirst(Self.prefix.count))
        switch (self.request.head.method.description, words.count, words.last) {
        case ("GET", 0, _): return try await self.list()
        case ("POST", 1, _): try await self.answer(words[0], isDeclined: false)
        case ("DELETE", 1, _), ("POST", 2, "decline"):
            try await self.answer(words[0], isDeclined: true)
        default: throw DAVProblem.unknownEndpoint
        }
        return []
    }

    private func answer(_ id: String, isDeclined: Bool) async throws {
        let notifications = OCSNotifications(self.request)
        let gone = DAVProblem(.notFound, "This is no longer shared with you")
        let shares: [Share]
        do { shares = try await self.shares(ShareID(id, in: self.request)) } catch let problem
            as DAVProblem
        {
            return try notifications.refuseAction(problem)
        }
        guard let share = shares.first else { return try notifications.refuseAction(gone) }
        guard shares.count == 1 else {
            return try notifications.refuseAction(NotedValues.ambiguous)
        }
        // An outdated notification must not remove a folder that was accepted on another device.
        guard share.state != .accepted else { return }
        let item = share.notice.item
        do {
            try await self.request.userDrives.answerShare(of: item, isDeclined: isDeclined)
        } catch DriveRefusal.noSuchItem { return try notifications.refuseAction(gone) }
        // This wakes the user's push connections, even if the answer is in a team's group.
        try await notifications.dismiss {
            $0.notification.kind == .shared && $0.notification.item == item
        }
    }

    /// Returns a share for each item that an ID may mean. A client has the ID from a
    /// notification, or from the page of the list that the request's parameters name.
    private func shares(_ id: ShareID) async throws -> [Share] {
        let inbox = try await self.request.query(InboxQuery(of: self.request.user))
        var (shares, seen) = ([Share](), Set<DriveItem>())
        for notification in inbox.entries.map(\.notification) where notification.kind == .shared {
            let item = notification.item
            guard id.matches(ShareID.full(of: item)), seen.insert(item).inserted else { continue }
            shares += try await self.request.userDrives.currentShares(of: item).prefix(1)
        }
        // Strangers can fill the page with offers. That must not slow a notification's buttons.
        guard shares.isEmpty else { return shares }
        for share in try await self.page().items
        where id.matches(ShareID.full(of: share.notice.item)) {
            if seen.insert(share.notice.item).inserted { shares.append(share) }
        }
        return shares
    }

    private func page() async throws -> Page<Share, ShareCursor> {
        let form = try await RequestParameters(self.request.exchange)
        return try await self.request.userDrives.sharePage(
            from: try form.cursor(parsedBy: { ShareCursor($0) }), limit: form.shareLimit)
    }

    private func list() async throws -> JSONValue {
        let page = try await self.page()
        if let next = page.next { self.request.linkNextPage(with: "cursor", next.text) }
        let shares = page.items.filter { $0.state == .pending }
        let senders = await self.request.displayNames(of: shares.map(\.notice.sharedBy))
        var items = try await self.request.userDrives.locatedItems(of: shares.map(\.notice.item))
        let ids = try await ShareID.shown(
            shares.map { ShareID.full(of: $0.notice.item) }, to: self.request)
        var documents: [JSONValue] = []
        for (share, id) in zip(shares, ids) {
            let notice = share.notice
            // An item may be shared with both the user and a team.
            guard let located = items.removeValue(forKey: notice.item) else { continue }
            let number = self.request.syncID(of: located.item, in: notice.item.drive).number
            let sender = senders[notice.sharedBy] ?? notice.sharedBy.text
            let path = JSONValue.text("/\(notice.name)")
            // In OCS, 0 is a share with a user, and 1 a share with a group, which is a team here.
            let kind: Int = notice.recipient == self.request.user ? 0 : 1
            let seconds = share.recorded.milliseconds / 1_000
            documents.append([
                "id": id, "share_type": .integer(kind),
                "share_with": .text(notice.recipient.text),
                "permissions": .integer(located.role.sharePermissions(on: located.item)),
                "stime": .integer(seconds), "uid_owner": .text(notice.sharedBy.text),
                "displayname_owner": .text(sender), "path": path, "file_target": path,
                "item_type": notice.isFolder ? "folder" : "file",
                "item_source": .integer(number), "file_source": .integer(number),
            ])
        }
        return .array(documents)
    }
}
