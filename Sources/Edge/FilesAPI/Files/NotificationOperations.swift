import Catalog
import ClusterClient
import Formats
import DriveAccess
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives

/// Tells clients at once that something has changed in any drive or folder that they may see: over a WebSocket, or as the
/// answer to a request that waits.
enum NotificationOperations {
    private static let longestWaitSeconds = 60
    /// How often a WebSocket is looked after while nothing changes.
    private static let careInterval: Duration = .seconds(5)
    private static let pingInterval: Duration = .seconds(30)

    static func wait(_ request: FilesRequest) async throws(Problem) {
        if request.exchange.head.headers.contains("upgrade") {
            return try await self.stream(request)
        }
        let seconds = try request.number("wait", in: 0...Self.longestWaitSeconds, else: 30)
        let view = try await ChangeView(request)
        if view.state == request.parameter("since"), view.hold(request, seconds: seconds) { return }
        view.end(request)
        await request.respond(
            .ok,
            .object([
                Member("state", .text(view.state)),
                Member("folders", .array(view.changes.map(self.describe))),
            ]))
    }

    private static func describe(_ change: ChangeView.Change) -> JSONValue {
        .object([
            Member(
                "id", .text(FileDocument.id(change.place.item.number, in: change.place.item.drive))),
            Member("change", .text(String(change.change))),
        ])
    }

    private static func stream(_ request: FilesRequest) async throws(Problem) {
        let view = try await ChangeView(request)
        let opened: WebSocketConnection?
        do throws(Refusal) { opened = try await request.exchange.switchToWebSocket() } catch {
            view.end(request)
            throw Problem(error)
        }
        defer { view.end(request) }
        guard let socket = opened else { return }
        let loop = request.exchange.loop
        var lastSent = loop.now
        do throws(StreamError) {
            while try await socket.answer() {
                let changes: [ChangeView.Change]
                do throws(Problem) {
                    changes = try await view.next(until: loop.now + Self.careInterval, request)
                } catch {
                    // The session has ended, or metadata doesn't answer: the client connects again.
                    return
                }
                for change in changes {
                    try await socket.send(
                        String(decoding: self.describe(change).line, as: UTF8.self))
                }
                if !changes.isEmpty {
                    lastSent = loop.now
                } else if loop.now - lastSent >= Self.pingInterval {
                    try await socket.ping()
                    lastSent = loop.now
                }
            }
        } catch {
            // The client is gone.
        }
    }
}

/// The drives and shared folders that a session sees, and the last change of each.
private final class ChangeView {
    struct Place: Equatable {
        let item: DriveItem
        /// Of what is shared with the user; nil for drives that are theirs or a team's.
        var role: DriveRole?
    }

    struct Change: Equatable {
        let place: Place
        let change: UInt64
    }

    private(set) var changes: [Change] = []
    private var watch: DriveWatch
    private var teams: [Membership]?
    private static let stepTimeout: Duration = .seconds(10)

    init(_ request: FilesRequest) async throws(Problem) {
        let places = try await Self.places(request)
        self.teams = request.signedIn?.user.teams
        // Begins before the first look, so that nothing is missed in between.
        self.watch = try await Self.watch(places, request)
        do throws(Problem) { self.changes = try await Self.look(at: places, request) } catch {
            self.end(request)
            throw error
        }
    }

    func end(_ request: FilesRequest) { request.drives.bytes.driveWatchers.end(self.watch) }

    /// Lets the request wait for a change. False if it must be answered now.
    func hold(_ request: FilesRequest, seconds: Int) -> Bool {
        request.hold(self.watch, seconds: seconds)
    }

    /// The same as long as nothing changes.
    var state: String {
        let text = self.changes.map { change in
            let (item, role) = (change.place.item, change.place.role.map { "\($0)" } ?? "")
            return "\(item.drive):\(item.number)\(role)=\(change.change)"
        }
        return String(StableHash.of(text.joined(separator: ",").utf8), radix: 16)
    }

    /// What has changed since the last call, the user's role included, and what the session sees no more. Waits for
    /// something until about `deadline`.
    func next(until deadline: Instant, _ request: FilesRequest) async throws(Problem) -> [Change] {
        let due = await self.watch.next(until: deadline)
        let request = try await request.renewed()
        let isOutdated = request.signedIn?.user.teams != self.teams
        guard !due.isEmpty || isOutdated else { return [] }
        let known = self.changes
        var places = known.map(\.place)
        // A change of the own drive may be another share, or another role.
        let own = try request.subject.user.drive
        if isOutdated || due.contains(own) {
            self.teams = request.signedIn?.user.teams
            let now = try await Self.places(request)
            if now != places {
                places = now
                let watch = try await Self.watch(places, request)
                self.end(request)
                self.watch = watch
            }
        }
        // The user may have another role in each drive of a team.
        let mayDiffer = { (place: Place) in
            due.contains(place.item.drive) || (isOutdated && place.item.drive != own)
        }
        let untouched = known.filter { !mayDiffer($0.place) && places.contains($0.place) }
        let looked = try await Self.look(
            at: places.filter { place in !untouched.contains { $0.place == place } }, request)
        self.changes = places.compactMap { place in
            untouched.first { $0.place == place } ?? looked.first { $0.place == place }
        }
        // Whoever looks at a folder that has gone must hear of it, too.
        let gone = known.filter { change in
            !self.changes.contains { $0.place.item == change.place.item }
        }
        let news = looked.filter { change in
            !known.contains(change) || (isOutdated && change.place.item.drive != own)
        }
        return news + gone
    }

    private static func watch(
        _ places: [Place], _ request: FilesRequest
    ) async throws(Problem) -> DriveWatch {
        let drives = Set(places.map(\.item.drive)).union([try request.subject.user.drive])
        do throws(ClusterError) {
            return try await request.drives.bytes.driveWatchers.watch(
                Array(drives), deadline: request.exchange.loop.now + Self.stepTimeout)
        } catch { throw Problem(Refusal(of: error)) }
    }

    /// The drives, and what is shared with the user.
    private static func places(_ request: FilesRequest) async throws(Problem) -> [Place] {
        if let item = try request.subject.scope?.item { return [Place(item: item)] }
        var places = try await DriveOperations.drives(request).map {
            Place(item: DriveItem(.root, in: $0))
        }
        for share in try await ShareOperations.shares(request) {
            let notice = share.notice
            // It may be shared with the user and with a team. The higher role counts.
            if let index = places.firstIndex(where: { $0.item == notice.item }) {
                places[index].role = [places[index].role, notice.role].compactMap { $0 }.max()
            } else {
                places.append(Place(item: notice.item, role: notice.role))
            }
        }
        return places
    }

    private static func look(
        at places: [Place], _ request: FilesRequest
    ) async throws(Problem) -> [Change] {
        let subject = try request.subject
        var changes: [Change] = []
        for place in places {
            let item = place.item
            do throws(DriveError) {
                let found = try await request.drives.find(
                    ItemPath(from: item.number), in: item.drive, for: subject,
                    deadline: request.exchange.loop.now + Self.stepTimeout)
                changes.append(Change(place: place, change: found.item.change.rawValue))
            } catch {
                // It was deleted, or the right has ended.
                guard case .refused = error else { throw Problem(error) }
            }
        }
        return changes
    }
}
