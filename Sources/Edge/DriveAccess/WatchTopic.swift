import CachePolicy
import Catalog
import ClusterClient
import ObjectAccess
import Primitives

/// An invalidation that wakes a listener.
///
/// A *listener* is a long poll or WebSocket that waits for changes. It follows the topics of what
/// it has read, and reads that again when a group invalidates one of them.
package struct WatchTopic: Sendable {
    let hash: NameHash
    /// The slot whose group invalidates it.
    let slot: Slot
    /// How old the listener's knowledge may have been when it read it from a cache.
    var maxAge = Duration.zero

    init(_ invalidation: Invalidation, of name: BucketName) {
        (self.hash, self.slot) = (NameHash(invalidation), name.slot)
    }

    /// The topic of the broadcasts to all users.
    package static let broadcasts = WatchTopic(
        .account(of: .everyone), of: UserName.everyone.drive)

    /// Returns the topic of a user's sessions, state and teams.
    package static func credentials(of user: UserName, maxAge: Duration) -> WatchTopic {
        var topic = WatchTopic(.access(user.drive), of: user.drive)
        topic.maxAge = maxAge
        return topic
    }

    /// Returns the topic of the share links into a drive.
    package static func links(in drive: BucketName) -> WatchTopic {
        WatchTopic(.access(drive), of: drive)
    }

    /// Returns the topics of everything in a drive.
    package static func all(in drive: BucketName) -> [WatchTopic] {
        [WatchTopic(.drive(drive), of: drive), WatchTopic(.bucket(drive), of: drive)]
    }
}

/// An item as a listener has read it.
package struct WatchedItem: Sendable {
    /// `nil` if the item doesn't exist, or the listener can't see it.
    package let state: ItemWatch.State?
    /// Any change of `state` invalidates one of these.
    package let topics: [WatchTopic]
}

extension UserDrives {
    /// The topics of the user's shares, team drives and notifications.
    package var accountTopics: [WatchTopic] {
        let names = [self.subject.user] + self.subject.teams.map(\.team)
        return names.map { WatchTopic(.account(of: $0), of: $0.drive) }
    }

    /// Reads items for a listener, with one call to each group, and returns them in order.
    package func watched(_ items: [DriveItem]) async throws -> [WatchedItem] {
        let queries = items.map { ItemWatchQuery($0, for: self.subject) }
        let results = await self.access.query(all: queries, deadline: self.deadline)
        return try zip(items, results).map { item, result in
            let found = try Self.found(result)
            return WatchedItem(state: found?.state, topics: Self.topics(of: item, found))
        }
    }

    private static func topics(of item: DriveItem, _ found: ItemWatch?) -> [WatchTopic] {
        let drive = item.drive
        var changes: [Invalidation] = [.bucket(drive)]
        // Moving, deleting or sharing a folder above the item can change who sees it, without
        // changing the item. So follow the whole path, even if the item is hidden now.
        for number in found?.path ?? [] {
            changes.append(.placement(of: DriveItem(number, in: drive)))
        }
        if found?.state != nil {
            changes.append(item.number == .root ? .drive(drive) : .contents(of: item))
        }
        return changes.map { WatchTopic($0, of: drive) }
    }

    private static func found<Value>(_ result: Result<Value, any Error>) throws -> Value? {
        do { return try result.get() } catch is DriveRefusal { return nil }
    }
}
