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

    static func wait(_ request: FilesRequest) async throws -> FolderChangesDocument? {
        let followsAccount = try request.flag("account")
        if request.exchange.head.headers.contains("upgrade") {
            try await self.stream(request, followsAccount: followsAccount)
            return nil
        }
        let seconds = try request.number("wait", in: 0...Self.maxWaitSeconds, default: 30)
        let since = request.parameter("since")
        if since != nil, seconds > 0 { try await request.gateway.admitListener(request.exchange) }
        let view = try await ChangeView(request, followsAccount: false)
        let state = view.state
        if state == since, try await request.hold(for: view.topics, seconds: seconds) { return nil }
        return FolderChangesDocument(state: state, folders: view.folders)
    }

    private static func stream(_ request: FilesRequest, followsAccount: Bool) async throws {
        let (exchange, watch) = (request.exchange, request.drives.watchers.makeWatch())
        try await request.gateway.admitListener(exchange)
        let view = try await ChangeView(request, followsAccount: followsAccount)
        try await request.follow(view.topics, with: watch, since: exchange.began)
        // Once `push` has the watch, it ends it with the socket. Until then, this function must.
        var isPushing = false
        defer { if !isPushing { watch.end() } }
        guard let socket = try await exchange.switchToWebSocket() else { return }
        isPushing = true
        request.push(to: socket, on: watch, due: request.credentialCheckTime) {
            let (start, changes) = (exchange.loop.now, watch.takeChanges())
            let current = try await request.renewed()
            let messages = try await view.update(after: changes, current)
            try await current.follow(view.topics, with: watch, since: start)
            try await current.send(messages.map { String(repairing: $0.line) }, to: socket)
            return view.hasLostFolder ? nil : current.credentialCheckTime
        }
    }
}

/// The drives and shared folders that a session follows, with the last change of each.
private final class ChangeView {
    private struct Place {
        let item: DriveItem
        let found: WatchedItem

        var document: FolderChangesDocument.Folder? {
            self.found.state.map { .init(id: self.item.fileID, change: String($0.change.rawValue)) }
        }
    }

    /// What a client shows of the user's notifications and shares.
    private struct Account: Equatable {
        let inbox: Inbox
        let shares: [Share]
        let items: [DriveItem]
        let names: [ItemName?]
    }

    /// The only item to follow, if the request or its session's scope names one.
    private let only: DriveItem?
    private let isNamed: Bool
    private let followsAccount: Bool
    private var places: [Place] = []
    private var teams: [Membership] = []
    private var accountTopics: [WatchTopic] = []
    private var shares: [Share] = []
    private var inbox: Inbox?

    /// - Throws: 404 if the request names a folder that the session can't see.
    init(_ request: FilesRequest, followsAccount: Bool) async throws {
        let scope = try request.subject.scope
        let named = try request.parameter("folder").map {
            try FileReference(id: $0, field: "folder").start
        }
        self.only = named ?? scope?.item
        self.isNamed = named != nil
        self.followsAccount = followsAccount && scope == nil
        self.teams = try request.subject.teams
        self.places = try await Self.read(self.readAccount(request), request)
        if self.hasLostFolder { throw DriveRefusal.noSuchItem }
    }

    /// Whether the request names a folder that the session can't see.
    var hasLostFolder: Bool { self.isNamed && self.folders.isEmpty }
    var folders: [FolderChangesDocument.Folder] { self.places.compactMap(\.document) }
    var topics: [WatchTopic] { self.accountTopics + self.places.flatMap(\.found.topics) }

    /// An opaque token that stays the same as long as nothing changes.
    var state: String {
        let text = self.places.compactMap { place in
            place.found.state.map { "\(place.item.fileID):\($0.role)=\($0.change)" }
        }
        return String(StableHash.of(text.joined(separator: ",").utf8), radix: 16)
    }

    private var account: Account? {
        self.inbox.map {
            Account(
                inbox: $0, shares: self.shares, items: self.places.map(\.item),
                names: self.places.map { $0.found.state?.name })
        }
    }

    /// Reads again what may have changed. Returns a message for each item that has, including those
    /// where the user's role has changed or that are no longer visible.
    func update(
        after changes: DriveWatch.Changes, _ request: FilesRequest
    ) async throws -> [JSONValue] {
        let (known, account) = (self.places, self.account)
        let teams = try request.subject.teams
        // With other teams, the user's role may differ anywhere.
        let changes = teams == self.teams ? changes : .all
        // A share that isn't accepted is never read, so any change of the account may be its own.
        let isAccountStale = changes.mayAffect(self.accountTopics)
        var items = known.map(\.item)
        if isAccountStale { items = try await self.readAccount(request) }
        self.teams = teams

        let before = Dictionary(known.map { ($0.item, $0) }) { first, _ in first }
        let stale = items.filter { before[$0].map { changes.mayAffect($0.found.topics) } ?? true }
        var current = before
        for place in try await Self.read(stale, request) { current[place.item] = place }
        self.places = items.compactMap { current[$0] }

        let updated = self.places.filter { $0.found.state != before[$0.item]?.found.state }
        // A client that shows a folder must also learn that it is gone.
        let visible = Set(self.places.filter { $0.found.state != nil }.map(\.item))
        let gone = known.filter { !visible.contains($0.item) }
        var messages: [JSONValue] = (updated + gone).compactMap { $0.document?.json }
        if self.followsAccount, isAccountStale || self.account != account {
            messages.append(["id": "account"])
        }
        return messages
    }

    private static func read(_ items: [DriveItem], _ request: FilesRequest) async throws -> [Place]
    {
        try await zip(items, request.userDrives.watched(items)).map { Place(item: $0, found: $1) }
    }

    /// Reads the user's account, and returns the items to follow.
    private func readAccount(_ request: FilesRequest) async throws -> [DriveItem] {
        let (subject, user) = (try request.subject, try request.userDrives)
        if self.only == nil || self.followsAccount { self.accountTopics = user.accountTopics }
        if self.followsAccount {
            self.accountTopics.append(.broadcasts)
            self.inbox = try await request.query(InboxQuery(of: subject.user))
        }
        if let only { return [only] }
        let shares = try await user.acceptedShares()
        if self.followsAccount { self.shares = shares }
        let drives = [subject.user.drive] + (try await user.teamDrives())
        let items = drives.map { DriveItem(.root, in: $0) } + shares.map(\.notice.item)
        // An item may be shared with both the user and a team.
        var seen = Set<DriveItem>()
        return items.filter { seen.insert($0).inserted }
    }
}
