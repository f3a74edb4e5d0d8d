import OrderedStorage
import Primitives
import Wire

/// A user's notifications.
///
/// The inbox of `UserName.everyone` holds the *broadcasts*, which readers merge into each user's
/// own. A user gets a copy only by marking one as read. See ops/design/share.md.
@Wire public struct Inbox: WireMessage, Equatable {
    /// Beyond this, an entry is dropped for each new one.
    public static let maxEntries = 100
    /// In a full inbox, whoever has caused more entries than this loses one first.
    private static let entriesPerSender = 10

    /// More than the number of sections of the configuration, each of which has at most one.
    public static let maxBroadcasts = 16

    /// The entries, newest first.
    @Limit(Self.maxEntries) public fileprivate(set) var entries: [Entry] = []

    @Wire public struct Entry: WireMessage, Equatable {
        /// Changes with each new event, so that marking an entry as read can't hide a later one.
        public let id: VersionID
        public let notification: UserNotification
        /// The number of events that the user hadn't read when the last one arrived.
        public let count: UInt32
        public fileprivate(set) var isRead = false
    }

    /// Returns the inbox with those of the broadcasts that it lacks, unread and placed by time.
    public func merging(_ broadcasts: [Entry]) -> Inbox {
        var inbox = self
        for new in broadcasts where inbox.add(new.notification, as: new.id) {
            let entry = inbox.entries.removeFirst()
            let index = inbox.entries.firstIndex { $0.notification.time <= new.notification.time }
            inbox.entries.insert(entry, at: index ?? inbox.entries.endIndex)
        }
        return inbox
    }

    /// Adds the events that the inbox doesn't have yet. Returns whether there were any.
    fileprivate mutating func add(_ notification: UserNotification, as id: VersionID) -> Bool {
        var (new, count) = (notification, notification.count)
        let topic = new.topic
        if let index = self.entries.firstIndex(where: { $0.notification.topic == topic }) {
            let old = self.entries[index]
            guard old.notification.last < new.last else { return false }
            if new.kind == .massChange {
                // Only its numbers have grown, which is no reason to warn again.
                self.entries[index] = Entry(
                    id: old.id, notification: new, count: 1, isRead: old.isRead)
                return true
            }
            // The sender's queue combines the events of a topic, so a notification of 3 events can
            // arrive again with 5. The same `first` shows that, and only 2 of them are new.
            if old.notification.first == new.first { count &-= old.notification.count }
            if !old.isRead {
                count &+= old.count
                new.addActors(of: old.notification)
            }
            self.entries.remove(at: index)
        }
        if self.entries.count >= Self.maxEntries { self.evict() }
        self.entries.insert(Entry(id: id, notification: new, count: count), at: 0)
        return true
    }

    /// A flood from one sender or of one kind must not push out the others, such as a password
    /// reset. Without such a sender, read entries go first. Broadcasts go last, since they
    /// would return as unread.
    private mutating func evict() {
        let events = self.entries.map(\.notification)
        // The visitors of file requests choose their names, so they count as one sender.
        // So do warnings, or their cause could push them out with other events.
        let senders = events.map {
            $0.kind == .filesReceived ? nil : $0.kind == .massChange ? "" : $0.actors.first
        }
        let bySender = Dictionary(grouping: senders) { $0 }
        let byKind = Dictionary(grouping: events, by: \.kind)
        func rank(_ index: Int) -> (Int, Int, Int, Int, Int) {
            let sent = max(bySender[senders[index]]?.count ?? 0, Self.entriesPerSender)
            let isRead = self.entries[index].isRead
            let kind = events[index].kind
            let tier = kind == .configChanged ? 0 : 1
            return (tier, sent, isRead ? 1 : 0, byKind[kind]?.count ?? 0, index)
        }
        // The highest rank is evicted. Among equals that is the oldest, which has the last index.
        if let index = events.indices.max(by: { rank($0) < rank($1) }) {
            self.entries.remove(at: index)
        }
    }
}

extension Inbox {
    fileprivate init(of user: UserName, in view: CatalogView) throws(StoreError) {
        self = try view.get(Tables.inboxes[user.drive]) ?? Inbox()
    }

    fileprivate func write(of user: UserName, in entry: OpenEntry) {
        entry.put(Tables.inboxes[user.drive], self)
        entry.invalidateAccount(of: user)
    }
}

/// Returns a user's notifications.
@Wire public struct InboxQuery: Query {
    public static let rules = QueryRules(tag: 110, mayAnswerFromMemory: true)

    @Label("of") public let user: UserName

    public var slot: Slot? { self.user.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<Inbox> {
        .found(try Inbox(of: self.user, in: view))
    }
}

/// Adds a queued notification to a user's inbox. A repeated or late one has no effect.
@Wire public struct RecordNotification: Command {
    public static let rules = CommandRules(
        tag: 111, scope: .dataGroups, proposer: .edge, isIdempotent: true)

    @Label("_") public let notification: UserNotification
    @Label("for") public let user: UserName

    public enum Outcome: UInt8, CommandOutcome {
        case inboxUpdated = 110
        case noSuchUser = 51
    }

    public var slot: Slot? { self.user.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let event = self.notification
        let user = try entry.view.users.user(self.user)
        // Even if somebody has taken that name, nothing else may get in among the broadcasts.
        guard self.user == .everyone ? event.kind == .configChanged : user?.isRemoved == false
        else { return .noSuchUser }
        var inbox = try Inbox(of: self.user, in: entry.view)
        guard inbox.add(event, as: entry.version) else { return .inboxUpdated }
        inbox.write(of: self.user, in: entry)
        guard let user else { return .inboxUpdated }
        // A restore resets this date, and may bring back notifications that were mailed long ago.
        let restored = try entry.anyBucket(self.user.drive)?.created ?? event.time
        let isFromWrongClock = restored - entry.now > .days(1)
        // Only a new entry is mailed. A `.massChange` that has merely grown keeps its old ID.
        if inbox.entries.first?.id == entry.version,
            event.time + GroupClock.tolerance >= restored || isFromWrongClock
        {
            try entry.outbox.queue(.notification(event.kind, event.item), for: user)
        }
        return .inboxUpdated
    }
}

/// Marks entries of a user's inbox as read. Unknown IDs are ignored.
@Wire public struct MarkNotificationsRead: Command {
    public static let rules = CommandRules(
        tag: 109, scope: .dataGroups, proposer: .edge, isIdempotent: true)

    @Label("_") @Limit(Inbox.maxEntries) public let ids: [VersionID]
    @Label("of") public let user: UserName
    /// The broadcasts among `ids`.
    @Limit(Inbox.maxBroadcasts) public var broadcasts: [Inbox.Entry] = []

    public enum Outcome: UInt8, CommandOutcome {
        case inboxUpdated = 110
    }

    public var slot: Slot? { self.user.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let before = try Inbox(of: self.user, in: entry.view)
        var inbox = before.merging(self.broadcasts)
        for index in inbox.entries.indices where self.ids.contains(inbox.entries[index].id) {
            inbox.entries[index].isRead = true
        }
        if inbox != before { inbox.write(of: self.user, in: entry) }
        return .inboxUpdated
    }
}
