import CachePolicy
import IORuntime
import Primitives
import Synchronization

/// One listener's subscription at `DriveWatchers`.
package final class DriveWatch: Sendable {
    /// The topics that may have changed.
    package struct Changes: Sendable {
        package static let all = Changes(isAll: true)

        /// Whether invalidations may have been missed.
        var isAll = false
        var hashes: Set<NameHash> = []

        var isEmpty: Bool { !self.isAll && self.hashes.isEmpty }

        package func mayAffect(_ topics: [WatchTopic]) -> Bool { self.isAll || self.names(topics) }

        /// Returns whether a change of any of the topics has been announced.
        package func names(_ topics: [WatchTopic]) -> Bool {
            topics.contains { self.hashes.contains($0.hash) }
        }
    }

    private struct State: Sendable {
        var changes = Changes()
        var action: (@Sendable () -> Void)?
        /// Whether it waits for its turn to be woken.
        var isQueued = false
    }

    let number: UInt64
    let tenant = TenantContext.current.tenant
    private let watchers: DriveWatchers
    private let state = Mutex(State())

    init(_ number: UInt64, of watchers: DriveWatchers) {
        self.number = number
        self.watchers = watchers
    }

    /// Replaces the topics. The caller must call `end` unless the first call throws.
    ///
    /// - Parameter start: When the caller began to read. A change since then isn't missed.
    /// - Throws: `ClusterError` if a topic's group can't be determined before the deadline, or
    ///   `OverloadError` if the tenant watches too much.
    package func follow(_ topics: [WatchTopic], since start: Instant, deadline: Instant)
        async throws
    {
        try await self.watchers.subscribe(self, to: topics, since: start, deadline: deadline)
    }

    package func end() {
        self.watchers.unsubscribe(self)
        self.state.withLock { $0.action = nil }
    }

    /// Sets what is called, from any thread, when there are changes to take.
    package func onChange(_ action: @escaping @Sendable () -> Void) {
        self.update { $0.action = action }
    }

    /// Returns the changes since the last call.
    package func takeChanges() -> Changes {
        self.state.withLock { exchange(&$0.changes, with: Changes()) }
    }

    /// Records a change of one topic, or of all if it is `nil`.
    func changed(_ hash: NameHash?) {
        self.update { state in
            if let hash { state.changes.hashes.insert(hash) } else { state.changes.isAll = true }
        }
    }

    private func update(_ change: (inout State) -> Void) {
        let mustQueue = self.state.withLock { state -> Bool in
            change(&state)
            guard state.action != nil, !state.changes.isEmpty else { return false }
            return !exchange(&state.isQueued, with: true)
        }
        if mustQueue { self.watchers.enqueue(self) }
    }

    func wake() {
        let action = self.state.withLock { state -> (@Sendable () -> Void)? in
            state.isQueued = false
            return state.action
        }
        action?()
    }
}
