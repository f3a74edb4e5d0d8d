import CachePolicy
import Catalog
import IORuntime
import Primitives
import Synchronization

/// Remembers what a user's mounts add to the ETag of their root, for the polls of desktop clients.
///
/// Computing that *mark* reads every mount. So it is kept with a watch on all that it depends on,
/// like a listener's knowledge. A poll may miss a change whose invalidation is still on its way,
/// and the next one then finds it. Listings always compute the mark.
package final class MountMarks: Sendable {
    /// Fewer mounts aren't worth a watch.
    private static let minMounts = 16
    /// After this time a mark is computed again, because a lock expires without an invalidation.
    private static let lifetime: Duration = .seconds(600)
    private static let bytesPerTopic = 256

    @Memberwise fileprivate final class Entry: Sendable {
        let mark: String?
        let teams: [Membership]
        let expires: Instant
        let watch: DriveWatch
        let sizeBytes: Int

        deinit { self.watch.end() }
    }

    private let entries = Mutex(FairCache<UserName, Entry>(capacityBytes: 16 << 20))

    /// Returns the user's mark. If it may have changed, `compute` returns it and the mounts.
    package func mark(
        of user: UserDrives, compute: () async throws -> (mark: String?, mounts: [MountedItem])
    ) async throws -> String? {
        let (subject, start) = (user.subject, user.access.environment.now)
        func keep(_ entry: Entry) {
            _ = self.entries.withLock {
                $0.insert(
                    entry, for: subject.user, sizeBytes: entry.sizeBytes, of: subject.user.text,
                    at: start)
            }
        }
        guard subject.scope == nil else { return try await compute().mark }
        if let entry = self.entries.withLock({ $0.remove(subject.user) }), start < entry.expires,
            entry.teams == subject.teams, entry.watch.takeChanges().isEmpty
        {
            keep(entry)
            return entry.mark
        }
        let (mark, mounts) = try await compute()
        guard mounts.count >= Self.minMounts else { return mark }
        let watched = try await user.watched(mounts.map(\.item))
        let topics = user.accountTopics + watched.flatMap(\.topics)
        let entry = Entry(
            mark: mark, teams: subject.teams, expires: start + Self.lifetime,
            watch: user.access.watchers.makeWatch(), sizeBytes: Self.bytesPerTopic * topics.count)
        do {
            try await entry.watch.follow(topics, since: start, deadline: user.deadline)
            keep(entry)
        } catch is OverloadError {
            // The user's listeners watch too much already.
        }
        return mark
    }
}
