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
    /// How often an idle connection is checked and reauthenticated.
    private static let checkInterval: Duration = .seconds(5)
    private static let pingInterval: Duration = .seconds(30)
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
        guard let socket = try await exchange.switchToWebSocket() else { return }
        do throws(StreamError) {
            let deadline = exchange.loop.now + Self.authenticationTimeout
            guard let name = try await socket.nextText(by: deadline),
                let password = try await socket.nextText(by: deadline)
            else { return }
            let tree = TreeWatch(exchange: exchange, dav: dav, name: name, password: password)
            defer { tree.end() }
            try await self.serve(socket, tree, on: exchange.loop)
        } catch {
            // The client disconnected.
        }
    }

    private static func serve(
        _ socket: WebSocketConnection, _ tree: TreeWatch, on loop: any EventLoop
    ) async throws(StreamError) {
        var messages: [String]
        do { messages = try await tree.next(until: loop.now) } catch {
            // Clients match the first of these messages exactly.
            return try await socket.send(
                DAVProblem(of: error).status == .unauthorized
                    ? "err: Invalid credentials" : "err: Try again")
        }
        try await socket.send("authenticated")
        var lastSent = loop.now
        var repeatTime: Instant?
        // A client that reconnects doesn't ask for the notifications that it has missed.
        if messages.contains(Self.inboxMessage) {
            try await socket.send(Self.inboxMessage)
            repeatTime = loop.now + Self.repeatDelay
        }
        while try await socket.processIncoming() {
            do {
                messages = try await tree.next(until: loop.now + Self.checkInterval)
            } catch {
                // The session has expired or metadata is unavailable. The client will reconnect.
                return tree.exchange.noteCut(by: error)
            }
            if messages.contains(Self.inboxMessage) {
                repeatTime = loop.now + Self.repeatDelay
            } else if let time = repeatTime, time <= loop.now {
                messages.append(Self.inboxMessage)
                repeatTime = nil
            }
            if !messages.isEmpty {
                for message in messages { try await socket.send(message) }
                lastSent = loop.now
                do { try await loop.sleep(for: Self.minInterval) } catch { return }
            } else if loop.now - lastSent >= Self.pingInterval {
                try await socket.ping()
                lastSent = loop.now
            }
        }
    }
}

/// Watches all drives in a user's tree, and the user's notifications, for changes.
@Memberwise private final class TreeWatch {
    private static let stepTimeout: Duration = .seconds(10)

    let exchange: APIExchange
    private let dav: WebDAVAPI
    /// The client's credentials, which every step checks again.
    private let name: String
    private let password: String
    private var watched: Set<BucketName> = []
    private var watch: DriveWatch?
    private var watchers: DriveWatchers?
    /// The last ETag of the tree's root, which changes with anything below it.
    private var etag: String?
    private var unread: [VersionID] = []
    private var teams: [Membership] = []

    func end() { if let watch { self.watchers?.end(watch) } }

    /// Waits until about `deadline` for a change. Returns the messages that announce what has
    /// changed since the last call.
    func next(until deadline: Instant) async throws -> [String] {
        let due = await self.watch?.next(until: deadline)
        let request = try await self.dav.authenticate(self.exchange, (self.name, self.password))
        let subject = request.signedIn.subject(at: self.exchange.clientAddress)
        // A new team's drive isn't watched yet, so no change announces it.
        let hasOtherTeams = subject.teams != self.teams
        if let due, due.isEmpty, !hasOtherTeams { return [] }
        self.teams = subject.teams
        let step = self.exchange.loop.now + Self.stepTimeout
        // Start watching before reading, so that no change is missed in between.
        try await self.follow(subject, request, step)
        let known = self.etag
        let root = try await request.drives.find(
            ItemPath(), in: subject.user.drive, for: subject, deadline: step)
        let found = try await FoundMounts(of: subject, request.mounts, request.drives, step)
        self.etag = found.etag(of: root.item)
        var messages: [String] = self.etag == known ? [] : ["notify_file", "notify_activity"]
        guard subject.scope == nil else { return messages }
        // A change of the inbox counts as one of the user's drive, and so wakes the watch.
        let unread = try await UserDrives(of: subject, request.drives, deadline: step)
            .notifications(unreadOnly: true).map(\.entry.id)
        if unread != self.unread || hasOtherTeams { messages.append(PushConnection.inboxMessage) }
        self.unread = unread
        return messages
    }

    private func follow(_ subject: Subject, _ request: DAVRequest, _ deadline: Instant) async throws
    {
        let list = try await request.mounts.list(
            of: subject, bypassCache: true, deadline: deadline)
        let drives = Set(list.items.map(\.item.drive)).union([subject.user.drive])
        guard drives != self.watched else { return }
        let watch = try await request.drives.watchers.watch(Array(drives), deadline: deadline)
        self.end()
        (self.watched, self.watch, self.watchers) = (drives, watch, request.drives.watchers)
    }
}
