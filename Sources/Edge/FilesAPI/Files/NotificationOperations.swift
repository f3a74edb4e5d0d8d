import APIDocuments
import Catalog
import ClusterClient
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives

/// Notifies clients of changes in any drive or folder that they can see, by WebSocket or long
/// polling.
enum NotificationOperations {
    private static let maxWaitSeconds = 60
    /// How often an idle WebSocket's session and incoming frames are checked.
    private static let pollInterval: Duration = .seconds(5)
    private static let pingInterval: Duration = .seconds(30)

    static func wait(_ request: FilesRequest) async throws {
        if request.exchange.head.headers.contains("upgrade") {
            return try await self.stream(request)
        }
        let seconds = try request.number("wait", in: 0...Self.maxWaitSeconds, default: 30)
        let view = try await ChangeView(request)
        if view.state == request.parameter("since"),
            await request.hold(view.watch, seconds: seconds)
        {
            return
        }
        view.end(request)
        let folders = view.changes.map(self.describe)
        await request.respond(.ok, FolderChangesDocument(state: view.state, folders: folders))
    }

    private static func describe(_ change: ChangeView.Change) -> FolderChangesDocument.Folder {
        .init(id: change.place.item.fileID, change: String(change.change.rawValue))
    }

    private static func stream(_ request: FilesRequest) async throws {
        let view = try await ChangeView(request)
        defer { view.end(request) }
        guard let socket = try await request.exchange.switchToWebSocket() else { return }
        let loop = request.exchange.loop
        var lastSent = loop.now
        do throws(StreamError) {
            while try await socket.processIncoming() {
                let account = view.account
                var changes: [JSONValue]
                do {
                    changes = try await view.next(until: loop.now + Self.pollInterval, request)
                        .map { self.describe($0).json }
                } catch {
                    // The session is no longer valid, or metadata is unavailable. The client
                    // reconnects.
                    return request.exchange.noteCut(by: error)
                }
                if view.account != account { changes.append(["id": "account"]) }
                for change in changes {
                    try await socket.send(String(repairing: change.line))
                }
                if !changes.isEmpty {
                    lastSent = loop.now
                } else if loop.now - lastSent >= Self.pingInterval {
                    try await socket.ping()
                    lastSent = loop.now
                }
            }
        } catch {
            // The client has disconnected.
        }
    }
}

/// The drives and shared folders that a session can see, with the last change of each.
private final class ChangeView {
    struct Place: Equatable {
        let item: DriveItem
        /// The role on a shared item, or `nil` for the user's own and team drives.
        var role: DriveRole?
        var state: ShareState?
    }

    struct Change: Equatable {
        let place: Place
        let change: VersionID
        /// The item's name, or `nil` if it is in the trash.
        let name: ItemName?
    }

    /// What a client shows of the user's notifications and shares.
    struct Account: Equatable {
        let inbox: Inbox
        let places: [Place]
        let names: [ItemName?]
    }

    private(set) var changes: [Change] = []
    private(set) var watch: DriveWatch
    private var teams: [Membership]?
    /// The user's notifications, or `nil` if the client didn't ask to follow the account.
    private var inbox: Inbox?
    private static let stepTimeout: Duration = .seconds(10)

    init(_ request: FilesRequest) async throws {
        let places = try await Self.places(request)
        self.teams = request.signedIn?.user.teams
        // Start watching before the first poll, so that no change is missed in between.
        self.watch = try await Self.watch(places, request)
        do {
            self.changes = try await Self.poll(at: places, request)
            self.inbox = try await Self.inbox(request)
        } catch {
            self.end(request)
            throw error
        }
    }

    var account: Account? {
        self.inbox.map {
            Account(inbox: $0, places: self.changes.map(\.place), names: self.changes.map(\.name))
        }
    }

    func end(_ request: FilesRequest) { request.drives.watchers.end(self.watch) }

    /// An opaque token that stays the same as long as nothing changes.
    var state: String {
        let text = self.changes.map { change in
            let (item, role) = (change.place.item, change.place.role.map { "\($0)" } ?? "")
            return "\(item.drive):\(item.number)\(role)=\(change.change)"
        }
        return String(StableHash.of(text.joined(separator: ",").utf8), radix: 16)
    }

    /// Waits until about `deadline` for changes. Returns the items that changed since the last
    /// call, including those where the user's role changed or that are no longer visible.
    func next(until deadline: Instant, _ request: FilesRequest) async throws -> [Change] {
        let due = await self.watch.next(until: deadline)
        let request = try await request.renewed()
        let isOutdated = request.signedIn?.user.teams != self.teams
        guard !due.isEmpty || isOutdated else { return [] }
        let known = self.changes
        var places = known.map(\.place)
        // A change to the user's own drive may signal a new share or role.
        let own = try request.subject.user.drive
        if isOutdated || due.contains(own) {
            self.teams = request.signedIn?.user.teams
            self.inbox = try await Self.inbox(request)
            let now = try await Self.places(request)
            if now != places {
                places = now
                let watch = try await Self.watch(places, request)
                self.end(request)
                self.watch = watch
            }
        }
        // If the teams changed, the user's role may differ in any drive but their own.
        let mayDiffer = { (place: Place) in
            due.contains(place.item.drive) || (isOutdated && place.item.drive != own)
        }
        let before = Dictionary(known.map { ($0.place.item, $0) }) { first, _ in first }
        var current: [DriveItem: Change] = [:]
        for place in places where !mayDiffer(place) && before[place.item]?.place == place {
            current[place.item] = before[place.item]
        }
        let polled = try await Self.poll(at: places.filter { current[$0.item] == nil }, request)
        for change in polled { current[change.place.item] = change }
        self.changes = places.compactMap { current[$0.item] }
        // A client that shows a folder must also learn that it is gone.
        let gone = known.filter { current[$0.place.item] == nil }
        let updated = polled.filter { change in
            before[change.place.item] != change || (isOutdated && change.place.item.drive != own)
        }
        return updated + gone
    }

    private static func watch(
        _ places: [Place], _ request: FilesRequest
    ) async throws -> DriveWatch {
        let drives = Set(places.map(\.item.drive)).union([try request.subject.user.drive])
        return try await request.drives.watchers.watch(
            Array(drives), deadline: request.exchange.loop.now + Self.stepTimeout)
    }

    private static func inbox(_ request: FilesRequest) async throws -> Inbox? {
        let subject = try request.subject
        guard try request.flag("account"), subject.scope == nil else { return nil }
        return try await request.query(InboxQuery(of: subject.user))
    }

    /// Returns the user's drives and the items shared with them.
    private static func places(_ request: FilesRequest) async throws -> [Place] {
        if let item = try request.subject.scope?.item { return [Place(item: item)] }
        var places = try await request.userDrives.wholeDrives().map {
            Place(item: DriveItem(.root, in: $0))
        }
        var indices = Dictionary(zip(places.map(\.item), places.indices)) { first, _ in first }
        for share in try await request.userDrives.shares() {
            let notice = share.notice
            // An item may be shared with both the user and a team. The higher role applies.
            if let index = indices[notice.item] {
                places[index].role = [places[index].role, notice.role].compactMap { $0 }.max()
            } else {
                indices[notice.item] = places.count
                places.append(Place(item: notice.item, role: notice.role, state: share.state))
            }
        }
        return places
    }

    private static func poll(at places: [Place], _ request: FilesRequest) async throws -> [Change] {
        let subject = try request.subject
        var changes: [Change] = []
        for place in places {
            let item = place.item
            do {
                let found = try await request.drives.find(
                    ItemPath(from: item.number), in: item.drive, for: subject,
                    deadline: request.exchange.loop.now + Self.stepTimeout)
                changes.append(
                    Change(
                        place: place, change: found.item.change,
                        name: found.located.isPresent ? found.item.name : nil))
            } catch is DriveRefusal {
                // The item was deleted, or access was revoked.
            }
        }
        return changes
    }
}
