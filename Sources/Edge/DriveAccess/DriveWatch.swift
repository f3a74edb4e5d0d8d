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

        package var isEmpty: Bool { !self.isAll && self.hashes.isEmpty }

        package func mayAffect(_ topics: [WatchTopic]) -> Bool {
            self.isAll || topics.contains { self.hashes.contains($0.hash) }
        }
    }

    private struct State: Sendable {
        var changes = Changes()
        var action: (@Sendable () -> Void)?
        /// Its place in the queue, while it waits for its turn to be woken.
        var permit: FairBudget.Permit?
        /// A hash of the topics that it follows.
        var digest: UInt64?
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
        let digest = topics.reduce(UInt64(0)) { StableHash.mix($0 ^ $1.hash.rawValue) }
        guard self.state.withLock({ $0.digest != digest }) else { return }
        try await self.watchers.subscribe(self, to: topics, since: start, deadline: deadline)
        self.state.withLock { $0.digest = digest }
    }

    package func end() {
        self.watchers.unsubscribe(self)
        self.state.withLock { $0.action = nil }
        self.leaveQueueIfEnded()
    }

    /// Sets what is called, from any thread, when there are changes to take.
    package func onChange(_ action: @escaping @Sendable () -> Void) {
        self.update { $0.action = action }
    }

    /// Returns the changes since the last call.
    package func takeChanges() -> Changes {
        self.state.withLock { state -> Changes in
            // A slot may have moved, so the same topics may have other groups.
            if state.changes.isAll { state.digest = nil }
            return exchange(&state.changes, with: Changes())
        }
    }

    func changed(_ targets: [InvalidationTarget]) {
        self.update { state in
            for target in targets {
                switch target {
                case .name(let hash): state.changes.hashes.insert(hash)
                case .group: state.changes.isAll = true
                }
            }
        }
    }

    private func update(_ change: (inout State) -> Void) {
        let permit = self.state.withLock { state -> FairBudget.Permit? in
            change(&state)
            guard state.action != nil, !state.changes.isEmpty, state.permit == nil else {
                return nil
            }
            state.permit = self.watchers.wakeups.newPermit()
            return state.permit
        }
        guard let permit else { return }
        self.watchers.enqueue(self, as: permit)
        // Another thread may have ended the watch before its permit was in the queue.
        self.leaveQueueIfEnded()
    }

    private func leaveQueueIfEnded() {
        let permit = self.state.withLock { $0.action == nil ? $0.permit : nil }
        if let permit { self.watchers.wakeups.release(permit) }
    }

    func wake() {
        let action = self.state.withLock { state -> (@Sendable () -> Void)? in
            state.permit = nil
            return state.action
        }
        action?()
    }
}
