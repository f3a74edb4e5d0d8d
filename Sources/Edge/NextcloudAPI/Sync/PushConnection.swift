import Catalog
import DriveAccess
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
    private static let stepTimeout: Duration = .seconds(10)
    /// How often an idle connection is checked and reauthenticated.
    private static let checkInterval: Duration = .seconds(5)
    private static let pingInterval: Duration = .seconds(30)
    /// The minimum time between notifications, each of which starts a sync run.
    private static let minInterval: Duration = .seconds(1)

    static func isRequested(by head: RequestHead) -> Bool {
        head.path.elementsEqual(Self.path.utf8) && head.headers.contains("upgrade")
    }

    static func serve(
        _ exchange: APIExchange, _ drives: DriveAccess, _ mounts: Mounts,
        _ users: UserAuthenticator
    ) async throws {
        let opened = try await exchange.switchToWebSocket()
        guard let socket = opened else { return }
        do throws(StreamError) {
            let deadline = exchange.loop.now + Self.authenticationTimeout
            guard let name = try await socket.nextText(by: deadline),
                let password = try await socket.nextText(by: deadline)
            else { return }
            let tree = TreeWatch(exchange, drives, mounts) {
                try await users.user(
                    named: name, password: password, label: WebDAVAPI.sessionLabel(exchange.head),
                    for: exchange, deadline: exchange.loop.now + Self.stepTimeout)
            }
            defer { tree.end() }
            try await self.serve(socket, tree, on: exchange.loop)
        } catch {
            // The client disconnected.
        }
    }

    private static func serve(
        _ socket: WebSocketConnection, _ tree: TreeWatch, on loop: any EventLoop
    ) async throws(StreamError) {
        do { _ = try await tree.next(until: loop.now) } catch {
            // Clients match the first of these messages exactly.
            return try await socket.send(
                DAVProblem(of: error).status == .unauthorized
                    ? "err: Invalid credentials" : "err: Try again")
        }
        try await socket.send("authenticated")
        var lastSent = loop.now
        while try await socket.processIncoming() {
            let hasChanged: Bool
            do {
                hasChanged = try await tree.next(until: loop.now + Self.checkInterval)
            } catch {
                // The session has expired or metadata is unavailable. The client will reconnect.
                return
            }
            if hasChanged {
                try await socket.send("notify_file")
                lastSent = loop.now
                do { try await loop.sleep(for: Self.minInterval) } catch { return }
            } else if loop.now - lastSent >= Self.pingInterval {
                try await socket.ping()
                lastSent = loop.now
            }
        }
    }
}

/// Watches all drives in a user's tree for changes.
private final class TreeWatch {
    private static let stepTimeout: Duration = .seconds(10)

    private let exchange: APIExchange
    private let drives: DriveAccess
    private let mounts: Mounts
    private let authenticate: () async throws -> SignedInUser?
    private var watched: Set<BucketName> = []
    private var watch: DriveWatch?
    /// The last ETag of the tree's root, which changes with anything below it.
    private var etag: String?

    /// Creates a watch.
    ///
    /// - Parameter authenticate: Checks the client's credentials again.
    init(
        _ exchange: APIExchange, _ drives: DriveAccess, _ mounts: Mounts,
        authenticate: @escaping () async throws -> SignedInUser?
    ) {
        self.exchange = exchange
        self.drives = drives
        self.mounts = mounts
        self.authenticate = authenticate
    }

    func end() { if let watch { self.drives.watchers.end(watch) } }

    /// Waits until about `deadline` for a change. Returns whether the tree changed since the last
    /// call.
    func next(until deadline: Instant) async throws -> Bool {
        let isDue: Bool
        if let watch { isDue = await !watch.next(until: deadline).isEmpty } else { isDue = true }
        let user = try await self.authenticate()
        guard let user else { throw DAVProblem.notSignedIn }
        guard isDue else { return false }
        let subject = user.subject(at: self.exchange.clientAddress)
        let step = self.exchange.loop.now + Self.stepTimeout
        // Start watching before reading, so that no change is missed in between.
        try await self.follow(subject, step)
        let known = self.etag
        let own = ItemPath()
        let root = try await self.drives.find(
            own, in: subject.user.drive, for: subject, deadline: step)
        let found = try await FoundMounts(of: subject, self.mounts, self.drives, step)
        self.etag = found.etag(of: root.item)
        return self.etag != known
    }

    private func follow(_ subject: Subject, _ deadline: Instant) async throws {
        let list = try await self.mounts.list(of: subject, bypassCache: true, deadline: deadline)
        let drives = Set(list.items.map(\.item.drive)).union([subject.user.drive])
        guard drives != self.watched else { return }
        let watch = try await self.drives.watchers.watch(Array(drives), deadline: deadline)
        self.end()
        (self.watched, self.watch) = (drives, watch)
    }
}
