import CachePolicy
import IORuntime
import Primitives

/// The invalidation streams that an edge follows, for caches outside this module.
package struct GroupStreams: Sendable {
    private let heads: HeadCache

    package init(_ access: ObjectAccess) { self.heads = access.currentObjects.heads }

    /// See `ObjectAccessSettings.boundedAge`.
    package var boundedAge: Duration { self.heads.boundedAge }

    /// Registers an observer of all updates. It must not block.
    package func watch(_ observer: @escaping @Sendable (InvalidationUpdate, GroupID) -> Void) {
        self.heads.watch(observer)
    }

    /// Follows a group for a while, even if no request uses it.
    package func follow(_ group: GroupID) { self.heads.follow(group) }

    /// Returns a time such that the streams have delivered every change that was acknowledged
    /// before it, or `nil` if there is none yet. While it is called, the groups are followed and
    /// that time is renewed twice a second.
    package func confirmedTime(of groups: [GroupID]) -> Instant? {
        self.heads.confirmedTime(of: groups)
    }

    /// Waits until the observers have seen every change that was acknowledged before this call.
    /// Returns `false` if the group doesn't answer or its stream lags.
    package func catchUp(with group: GroupID) async -> Bool {
        await self.heads.catchUp(with: group)
    }
}
