import CachePolicy
import Catalog
import Primitives
import Synchronization

/// A record of the metadata that a task has read, from which follows what ends its lease.
///
/// A lease lets a cache repeat a response for a day, so it must end when anything changes that the
/// response was based on. Listing that by hand would fail silently: with one row forgotten, a
/// revoked file is still served. So the lookups themselves record it, in the task's `current`
/// basis:
///
/// - `ClusterClient` notes each result with its `Query.invalidations`, by which the group would
///   report a change. An absence, such as "no URL is revoked", is a result too.
/// - A cache notes, for each hit, what the value's load has read, with the time of that load.
/// - A result without invalidations makes the whole record useless, and there is no lease. That is
///   the default, so a new kind of lookup can't extend access by accident.
///
/// For example, ben's download URL reads the signing keys (cached 0.8 s ago), his session (cached
/// 0.3 s ago) and the file (now). Its lease is valid if no `urlKeys` has arrived in the last 0.8 s,
/// no `access(ben)` in the last 0.3 s, and none for the file since; and any of them ends it.
package final class Basis: Sendable {
    /// The basis that the task's lookups are recorded in, if any.
    @TaskLocal package static var current: Basis?

    package struct Read: Sendable {
        /// The slot whose group sends the invalidation, or `nil` for group 0.
        package let slot: Slot?
        package let hash: NameHash
        /// A time before the read began. The result reflects every change up to then.
        package var asOf: Instant
    }

    /// Returns whether any of the reads has been invalidated since a time.
    package typealias History = @Sendable ([Read], _ since: Instant) -> Bool

    /// No download has as many. An archive, which reads item after item, gets no lease.
    private static let maxReads = 32

    /// Lets caches skip the values that would keep the task from its lease.
    package let history: History?
    /// Whether the lease will last only seconds. See `ignoringIfBrief`.
    private let isBrief: Bool
    private let began: Instant
    private let state = Mutex<[Read]?>([])

    package init(at now: Instant, history: History? = nil, isBrief: Bool = false) {
        (self.began, self.history, self.isBrief) = (now, history, isBrief)
    }

    /// All that was read, or `nil` if a change to any of it might cause no invalidation.
    package var reads: [Read]? { self.state.withLock { $0 } }

    /// Runs `work`, and records its lookups.
    package func record<Value>(_ work: () async throws -> Value) async rethrows -> Value {
        try await Self.$current.withValue(self) { try await work() }
    }

    /// Records a result that a slot's group has just given.
    package func note(_ invalidations: [Invalidation]?, from slot: Slot?) {
        self.note(invalidations?.map { Read(slot: slot, hash: NameHash($0), asOf: self.began) })
    }

    /// Records the `reads` of another basis.
    package func note(_ reads: [Read]?) {
        self.state.withLock { known in
            guard let reads, var all = known.take() else { return known = nil }
            for read in reads {
                let place = all.firstIndex { $0.hash == read.hash && $0.slot == read.slot }
                if let place {
                    all[place].asOf = min(all[place].asOf, read.asOf)
                } else {
                    all.append(read)
                }
            }
            known = all.count > Self.maxReads ? nil : all
        }
    }

    /// Records that the task depends on something that no group invalidates, such as a password.
    package func noteUntracked() { self.note(nil) }

    /// Runs a lookup of whose result the caller uses only a part, and records the invalidations of
    /// that part instead of the lookup's own.
    package static func using<Value>(
        only invalidations: [Invalidation], from slot: Slot?, _ lookup: () async throws -> Value
    ) async rethrows -> Value {
        Self.current?.note(invalidations, from: slot)
        return try await Self.$current.withValue(nil) { try await lookup() }
    }

    /// Runs a lookup that has no invalidations, but whose result may be a few seconds old. Only a
    /// brief lease can depend on it.
    package static func ignoringIfBrief<Value>(_ lookup: () async throws -> Value) async rethrows
        -> Value
    {
        guard Self.current?.isBrief == true else { return try await lookup() }
        return try await Self.using(only: [], from: nil, lookup)
    }
}
