import Catalog
import ClusterClient
import IORuntime
import Primitives
import Signing
import Synchronization

/// Why one request may proceed: the checks that it has passed, which are repeated while it runs.
///
/// A revocation must take effect within a second, but a download can last hours, and a command can
/// wait through an election. One check at the start is therefore too little, and one for every
/// write to the socket would be too slow. So the request keeps its checks as closures: that of its
/// credential, and one for each permission that a transfer needs. Only the gateway and jobs create
/// an authorization, and an API reaches drives and buckets only through services bound to it.
///
/// There are two ways to repeat the checks. They differ in what happens if metadata doesn't answer:
///
/// - Bodies in both directions call `validate` as they flow. The transfer was allowed when it
///   began, so it continues for a grace period of 5 s, and an election doesn't break it.
/// - The response, and every attempt to send a command, first call `confirm`. They reveal or change
///   something new, so there is no grace period.
///
/// Invariants:
///
/// - A denial is final for the request, even if access is granted again.
/// - A check without an answer is neither a denial nor a confirmation.
/// - A request that finishes within `period` runs no check a second time. Nothing runs in the
///   background: the checks are repeated only when the request calls for it.
///
/// For example, ben starts a download at 0 s, and `validate` runs his checks at 0.5 s and 1 s. At
/// 1.2 s ada removes his grant. A check fails at 1.5 s, or at 2 s if it still saw a cached value,
/// and the download ends. Suppose instead that the group becomes unreachable at 1.2 s. The last
/// confirmation is then that of 1 s, and bytes flow until about 6 s. After that `validate` waits up
/// to 30 s for an answer, and otherwise fails with `.unavailable`.
package final class Authorization: Sendable {
    /// Returns if access is still granted. It throws a `Denial` or a `DriveRefusal` if it isn't,
    /// and any other error if that is unknown at the deadline.
    ///
    /// A check must not capture anything that holds the authorization, or neither is ever freed.
    package typealias Check = @Sendable (Lookups) async throws -> Void

    /// Identifies a check that `require` has added.
    package struct Requirement: Equatable, Sendable { fileprivate let number: Int }

    /// Until when, and from where, a credential may begin a request.
    @Memberwise package struct Limits: Sendable {
        package var expires: Timestamp?
        package var network: IPNetwork?
        /// Its session, if it is one. A job that the request starts is bound to that.
        package var signIn: DriveJob.SignIn?
    }

    private struct State: Sendable {
        var credential: Check?
        var recentSignIn: (@Sendable () async throws -> Void)?
        var limits = Limits()
        var permissions: [(name: Requirement, check: Check)] = []
        var requirementCount = 0
        var gracePeriod = Authorization.defaultGracePeriod
        /// When the last round of checks began in which all passed. The grace period counts from
        /// it.
        var confirmed: Instant
        /// When `validate` is due.
        var nextCheck: Instant
        /// When `confirm` is due. `validate` never postpones it, because its checks may have passed
        /// on stale values, or not at all.
        var nextConfirmation: Instant
        var lastReceived: Instant
        var denial: Denial?
        var refused: (any Sendable)?
        var hasWritten = false
    }

    /// The time between checks. Cached credentials are refreshed when they are half a second old,
    /// so a revocation takes effect within one second.
    package static let period: Duration = .milliseconds(500)
    /// Checks that take this long are repeated. A link's take 600 ms with a round trip of 100 ms.
    private static let maxRoundTime: Duration = .seconds(1)
    /// How long a request continues on its last confirmation while metadata is unavailable.
    private static let defaultGracePeriod: Duration = .seconds(5)
    /// How long a request then stalls, waiting for an answer, before it fails.
    private static let stallTimeout: Duration = .seconds(30)
    /// How long after its last byte a client may have closed the connection and still get its
    /// command. Some clients shut down their sending side and wait for the response.
    private static let halfCloseGracePeriod: Duration = .milliseconds(250)

    private let loop: any EventLoop
    private let hasClientClosed: @Sendable () -> Bool
    private let state: Mutex<State>

    package init(
        on loop: any EventLoop, hasClientClosed: @escaping @Sendable () -> Bool = { false }
    ) {
        let now = loop.now
        self.loop = loop
        self.hasClientClosed = hasClientClosed
        let next = now + Self.period
        self.state = Mutex(
            State(confirmed: now, nextCheck: next, nextConfirmation: next, lastReceived: now))
    }

    /// Sets the check of the request's credential, which has just passed.
    ///
    /// - Parameter servesStale: Whether the check itself falls back on stale values while metadata
    ///   is unavailable. The authorization then adds no grace period of its own, and doesn't count
    ///   the time until now as a wait.
    package func setCredential(
        within limits: Limits = Limits(), servesStale: Bool = false, _ check: @escaping Check
    ) {
        self.state.withLock { state in
            (state.credential, state.limits) = (check, limits)
            guard servesStale else { return }
            // Otherwise the check's 5 s on stale values and the grace period would add up to 10 s.
            state.gracePeriod = .zero
            state.nextConfirmation = self.loop.now + Self.period
        }
    }

    /// Sets the check that throws unless the user has just entered their password. Only a session
    /// has one, so no other credential can destroy a drive's history.
    package func setRecentSignIn(_ check: @escaping @Sendable () async throws -> Void) {
        self.state.withLock { $0.recentSignIn = check }
    }

    func requireRecentSignIn() async throws {
        guard let check = self.state.withLock({ $0.recentSignIn }) else {
            throw Denial.outsideScope
        }
        try await check()
    }

    package var limits: Limits { self.state.withLock { $0.limits } }

    /// Adds the check of a permission, which has just passed. It stays until it is released.
    @discardableResult
    package func require(_ check: @escaping Check) -> Requirement {
        self.state.withLock { state in
            state.requirementCount += 1
            let name = Requirement(number: state.requirementCount)
            state.permissions.append((name, check))
            return name
        }
    }

    /// Removes a check, once the request has finished what needed it.
    package func release(_ requirement: Requirement?) {
        self.state.withLock { $0.permissions.removeAll { $0.name == requirement } }
    }

    /// Takes over the checks of another request with the same credentials, which have just passed.
    ///
    /// A request that is served from a lease skips its API, and would otherwise have none.
    package func adoptChecks(of other: Authorization) {
        let known = other.state.withLock { $0 }
        self.state.withLock { state in
            state.credential = known.credential
            state.permissions = known.permissions
            state.requirementCount = known.requirementCount
            state.gracePeriod = known.gracePeriod
        }
    }

    /// Runs the checks again if they are due.
    ///
    /// - Throws: `Denial.revoked` once any check has failed, even if access is granted again;
    ///   `.unavailable` if metadata hasn't responded within the grace period and the stall timeout.
    package func validate() async throws {
        let now = self.loop.now
        let due = self.state.withLock { $0.denial != nil || now >= $0.nextCheck ? $0 : nil }
        guard let due else { return }
        // Within the grace period, wait only briefly for an answer, and continue without one. Once
        // even that wait would reach past it, no byte may flow until the checks have passed.
        let mayContinue = now + MetadataOutage.timeout < due.confirmed + due.gracePeriod
        let deadline = now + (mayContinue ? MetadataOutage.timeout : Self.stallTimeout)
        let failure = try await self.run(due, Lookups(.cached, by: deadline))
        if let failure, !mayContinue {
            throw AccessError.unavailable("could not revalidate access: \(failure)")
        }
        let (end, isConfirmed) = (self.loop.now, failure == nil)
        self.state.withLock { state in
            // Only an answer renews the grace period, or an outage would extend it forever. It
            // counts from the start of the checks, since access may have ended while they ran.
            if isConfirmed { state.confirmed = max(state.confirmed, now) }
            // This counts from their end. In an outage they take a whole period, so they would
            // otherwise be due again at once, and the transfer would hardly move.
            state.nextCheck = end + Self.period
        }
    }

    /// Runs the checks again if the request has taken longer than `period`, without a grace period.
    ///
    /// What a request learns after a wait may be newer than a revocation, unlike the rest of a
    /// transfer that has already begun.
    ///
    /// - Throws: `Denial.revoked` if a check has failed, or `.unavailable` if one has no answer.
    package func confirm(by deadline: Instant) async throws {
        let now = self.loop.now
        guard self.state.withLock({ $0.denial != nil || now >= $0.nextConfirmation }) else {
            return
        }
        try await self.recheck(by: deadline)
    }

    /// Like `confirm`, but whether or not the checks are due.
    package func recheck(by deadline: Instant) async throws {
        let (now, due) = (self.loop.now, self.state.withLock { $0 })
        if let failure = try await self.run(due, Lookups(.recent, by: deadline)) {
            throw AccessError.unavailable("could not revalidate access: \(failure)")
        }
        let next = self.loop.now + Self.period
        self.state.withLock { state in
            state.confirmed = max(state.confirmed, now)
            (state.nextCheck, state.nextConfirmation) = (next, next)
        }
    }

    /// Runs the checks, and returns the error of one that had no answer.
    ///
    /// The checks ask different groups in turn. If one has waited through an election, the earlier
    /// answers are that old, and ben's session may have been revoked since. So they run again, but
    /// only once, or a slow network would fail every request.
    private func run(_ due: State, _ lookups: Lookups) async throws(Denial) -> (any Error)? {
        let began = self.loop.now
        if let failure = try await self.runOnce(due, lookups) { return failure }
        guard self.loop.now - began >= Self.maxRoundTime else { return nil }
        return try await self.runOnce(due, lookups)
    }

    /// Runs checks until one fails, and returns the error of one that had no answer.
    private func runOnce(_ due: State, _ lookups: Lookups) async throws(Denial) -> (any Error)? {
        // A denial is final, even if the checks would pass now. Some come from `revoke` alone.
        if let denial = due.denial { throw denial }
        var failure: (any Error)?
        for case let check? in [due.credential] + due.permissions.map(\.check) {
            // A tenant's own backlog must not delay its revocation.
            do { try await TenantContext.system.run { try await check(lookups) } } catch {
                switch error {
                case let denial as Denial: throw self.revoke(denial)
                case DriveRefusal.noSuchItem: throw self.revoke(.invisibleItem)
                case DriveRefusal.forbidden: throw self.revoke(.role)
                case let refusal as DriveRefusal: throw self.revoke(.failed(refusal.description))
                // Go on, because a later check may still deny, which ends the grace period.
                case _: failure = error
                }
            }
        }
        return failure
    }

    /// Ends access without waiting for the next check, and returns what the request now throws.
    @discardableResult
    package func revoke(_ reason: Denial) -> Denial {
        self.state.withLock { state in
            let denial = state.denial ?? .revoked(reason)
            state.denial = denial
            return denial
        }
    }

    /// Why access has ended, or `nil` if it hasn't.
    package var denial: Denial? { self.state.withLock { $0.denial } }

    /// The target of the last query or command that a drive has refused to the request.
    package var refusedTarget: Denial.Target? {
        self.state.withLock { $0.refused }.flatMap { Denial.Target(of: $0) }
    }

    func noteRefusal(of request: any Sendable) { self.state.withLock { $0.refused = request } }

    // MARK: Clients that disconnect

    /// Whether the request has changed something. Its remaining commands are then sent even if the
    /// client has left, and its response reports the change even if access has ended.
    package var hasWritten: Bool { self.state.withLock { $0.hasWritten } }

    package func noteWrite() { self.state.withLock { $0.hasWritten = true } }

    /// Records that bytes of the request body have arrived.
    package func noteReceived() {
        let now = self.loop.now
        self.state.withLock { $0.lastReceived = now }
    }

    /// Checks that somebody still waits for the request's first change. A client that has given up
    /// may have written again at another edge, and a late command would undo that.
    ///
    /// For example, ada's PUT of version 1 waits for a leader. Her client gives up, retries at
    /// another edge, and then saves version 2. If the first edge sent its command now, version 1
    /// would replace version 2.
    ///
    /// - Throws: `ClusterError.unavailable` if the client has disconnected.
    package func requireClient() throws(ClusterError) {
        if self.isAbandoned { throw .unavailable("the client has disconnected") }
    }

    /// Whether the client has disconnected before the request changed anything.
    package var isAbandoned: Bool {
        guard self.hasClientClosed() else { return false }
        let now = self.loop.now
        return self.state.withLock {
            !$0.hasWritten && now - $0.lastReceived >= Self.halfCloseGracePeriod
        }
    }
}

/// How a check of access reads metadata.
@Memberwise package struct Lookups: Sendable {
    package enum Freshness: Sendable {
        /// From the edge's caches, some of which serve stale values for 5 s during an outage.
        case cached
        /// From the edge's caches, but never stale.
        case recent
        /// From the groups, because a revocation may be what has woken the request.
        case current
    }

    @Label("_") package let freshness: Freshness
    @Label("by") package let deadline: Instant
}
