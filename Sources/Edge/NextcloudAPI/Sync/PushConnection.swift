import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives
import WebDAV

/// The `notify_push` WebSocket, which tells a sync client about changes so that it needn't poll.
///
/// The client's first two messages are its username and its password or app password.
struct PushConnection {
    static let path = "/ocs/push"
    private static let authenticationTimeout: Duration = .seconds(15)
    /// The minimum time between notifications, each of which starts a sync run.
    private static let minInterval: Duration = .seconds(1)
    fileprivate static let inboxMessage = "notify_notification"
    /// When `inboxMessage` is sent once more. A client ignores it during a request for
    /// notifications, and never polls while it is connected.
    private static let repeatDelay: Duration = .seconds(15)

    static func capabilities(at url: String) -> JSONValue {
        ["type": ["files", "activities", "notifications"], "endpoints": ["websocket": .text(url)]]
    }

    static func isRequested(by head: RequestHead) -> Bool {
        head.path.elementsEqual(Self.path.utf8) && head.headers.contains("upgrade")
    }

    static func serve(_ exchange: APIExchange, _ dav: WebDAVAPI) async throws {
        try await dav.gateway.admitListener(exchange)
        guard let socket = try await exchange.switchToWebSocket() else { return }
        do {
            let deadline = exchange.loop.now + Self.authenticationTimeout
            guard let name = try await socket.nextText(by: deadline),
                let password = try await socket.nextText(by: deadline)
            else { return }
            let tree = TreeWatch(exchange: exchange, dav: dav, name: name, password: password)
            try await self.serve(socket, tree, on: exchange.loop)
        } catch {
            // The client disconnected.
        }
    }

    private static func serve(
        _ socket: WebSocketConnection, _ tree: TreeWatch, on loop: any EventLoop
    ) async throws(StreamError) {
        let first: TreeWatch.Update
        do {
            first = try await tree.update()
            try await first.request.confirmCredential()
        } catch {
            tree.end()
            // Clients match the first of these messages exactly.
            return try await socket.send(
                DAVProblem(of: error).status == .unauthorized
                    ? "err: Invalid credentials" : "err: Try again")
        }
        // A client that reconnects doesn't ask for the notifications that it has missed.
        let hasUnread = first.messages.contains(Self.inboxMessage)
        var repeatTime: Instant? = hasUnread ? loop.now + Self.repeatDelay : nil
        let checkTime = first.request.credentialCheckTime
        let due = min(checkTime, repeatTime ?? checkTime)
        first.request.push(to: socket, on: first.watch, due: due) {
            let update = try await tree.update()
            var messages = update.messages
            if messages.contains(Self.inboxMessage) {
                repeatTime = loop.now + Self.repeatDelay
            } else if let time = repeatTime, time <= loop.now {
                messages.append(Self.inboxMessage)
                repeatTime = nil
            }
            try await update.request.send(messages, to: socket)
            if !messages.isEmpty { try await loop.sleep(for: Self.minInterval) }
            let checkTime = update.request.credentialCheckTime
            return min(checkTime, repeatTime ?? checkTime)
        }
        try await socket.send("authenticated")
        if hasUnread { try await socket.send(Self.inboxMessage) }
    }
}

/// Watches a user's drive, its mounts, and the user's notifications for changes.
@Memberwise private final class TreeWatch {
    struct Update {
        let request: DAVRequest
        let watch: DriveWatch
        /// The messages that tell the client what has changed since the last update.
        let messages: [String]
    }

    private let exchange: APIExchange
    private let dav: WebDAVAPI
    /// The client's credentials, which every update checks again.
    private let name: String
    private let password: String
    private var watch: DriveWatch?
    /// The last ETag of the tree's root, which changes with anything below it.
    private var etag: String?
    private var unread: [VersionID] = []
    private var teams: [Membership] = []

    func end() { self.watch?.end() }

    /// Authenticates the client, reads its tree, and watches that from now on.
    func update() async throws -> Update {
        // Take the time before reading. The watch follows its topics from then on, so a change that
        // arrives during these reads isn't missed.
        let start = self.exchange.loop.now
        let changes = self.watch?.takeChanges() ?? .all
        let request = try await self.dav.authenticate(self.exchange, (self.name, self.password))
        let subject = request.signedIn.subject(at: self.exchange.clientAddress)
        let (drives, deadline) = (request.drives, request.deadline)
        let user = UserDrives(of: subject, drives, deadline: deadline)
        let list = try await request.mounts.list(of: subject, bypassCache: true, deadline: deadline)
        let mounts = try await user.watched(list.items.map(\.item))
        let root = try await drives.find(
            ItemPath(), in: subject.user.drive, for: subject, deadline: deadline)
        let found = try await FoundMounts(of: subject, request.mounts, drives, deadline)
        let known = self.etag
        self.etag = found.etag(of: root.item)
        var messages: [String] = self.etag == known ? [] : ["notify_file", "notify_activity"]
        let isInboxStale =
            changes.mayAffect(user.accountTopics + [.broadcasts]) || subject.teams != self.teams
        if subject.scope == nil, isInboxStale {
            let unread = try await user.notifications(unreadOnly: true).map(\.entry.id)
            if unread != self.unread || subject.teams != self.teams {
                messages.append(PushConnection.inboxMessage)
            }
            (self.unread, self.teams) = (unread, subject.teams)
        }
        let watch = self.watch ?? drives.watchers.makeWatch()
        self.watch = watch
        var own = WatchTopic.all(in: subject.user.drive) + user.accountTopics
        if subject.scope == nil { own.append(.broadcasts) }
        try await request.follow(own + mounts.flatMap(\.topics), with: watch, since: start)
        return Update(request: request, watch: watch, messages: messages)
    }
}
