import Catalog
import ClusterClient
import IORuntime
import Primitives
import Synchronization

/// The authorization of one request in progress, which is revalidated while the request runs.
///
/// Code that authenticates or authorizes a request registers its check with `require`. Bodies in
/// both directions call `validate` as they flow. The response, and every attempt to send a command,
/// first call `confirm`. A request that finishes within `period` runs no check a second time.
package final class LiveAuthorization: Sendable {
    /// Returns whether access is still granted. Throws if that is unknown at the deadline.
    /// Throwing a `DriveRefusal` denies access, with that reason.
    ///
    /// A check must not capture anything that holds the authorization, or neither is ever freed.
    package typealias Check = @Sendable (_ deadline: Instant) async throws -> Bool

    /// What a check covers. A request has at most one check of each kind.
    package enum Requirement: Sendable {
        /// The session, access key, link or signed URL.
        case credential
        case readPermission
        case writePermission
        /// The `LinkRules`, for a signed URL into a drive.
        case linkRules
        /// What else may have changed while the request waited. Only `confirm` checks it, first.
        case afterWait
    }

    private struct State: Sendable {
        var credential: Check?
        var readPermission: Check?
        var writePermission: Check?
        var linkRules: Check?
        var afterWait: Check?
        var gracePeriod = LiveAuthorization.defaultGracePeriod
        var confirmed: Instant
        var nextCheck: Instant
        var nextConfirmation: Instant
        var lastReceived: Instant
        var isRevoked = false
        var refusal: DriveRefusal?
        var hasWritten = false

        var checks: [Check?] {
            [self.credential, self.readPermission, self.writePermission, self.linkRules]
        }
    }

    /// The time between checks. Cached credentials are refreshed when they are half a second old,
    /// so a revocation takes effect within one second.
    package static let period: Duration = .milliseconds(500)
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

    /// Registers a check that has just passed. It replaces an earlier one of the same kind.
    ///
    /// - Parameter hasGracePeriod: Whether the check itself falls back on stale values while
    ///   metadata is unavailable. The authorization then adds no grace period of its own, and
    ///   doesn't count the time until now as a wait. Such a check needs an `.afterWait` check
    ///   beside it.
    package func require(
        _ requirement: Requirement, hasGracePeriod: Bool = false, _ check: @escaping Check
    ) {
        self.state.withLock { state in
            switch requirement {
            case .credential: state.credential = check
            case .readPermission: state.readPermission = check
            case .writePermission: state.writePermission = check
            case .linkRules: state.linkRules = check
            case .afterWait: state.afterWait = check
            }
            guard hasGracePeriod else { return }
            state.gracePeriod = .zero
            state.nextConfirmation = self.loop.now + Self.period
        }
    }

    /// Takes over the checks of another request with the same credentials, which have just passed.
    package func adoptChecks(of other: LiveAuthorization) {
        let known = other.state.withLock { $0 }
        self.state.withLock { state in
            state.credential = known.credential
            state.readPermission = known.readPermission
            state.linkRules = known.linkRules
            state.afterWait = known.afterWait
            state.gracePeriod = known.gracePeriod
        }
    }

    /// Runs the checks again if they are due.
    ///
    /// - Throws: `.forbidden` once any check has failed, even if access is granted again;
    ///   `.unavailable` if metadata hasn't responded within the grace period and the stall timeout.
    package func validate() async throws {
        let now = self.loop.now
        let due = self.state.withLock { $0.isRevoked || now >= $0.nextCheck ? $0 : nil }
        guard let due else { return }
        guard !due.isRevoked else { throw AccessError.forbidden }
        let mayContinue = now + MetadataOutage.timeout < due.confirmed + due.gracePeriod
        let deadline = now + (mayContinue ? MetadataOutage.timeout : Self.stallTimeout)
        let failure = try await self.run(due.checks, by: deadline)
        if let failure, !mayContinue {
            throw AccessError.unavailable("could not revalidate access: \(failure)")
        }
        let (end, isConfirmed) = (self.loop.now, failure == nil)
        self.state.withLock { state in
            if isConfirmed { state.confirmed = max(state.confirmed, now) }
            state.nextCheck = end + Self.period
        }
    }

    /// Runs the checks again if the request has taken longer than `period`, without a grace period.
    ///
    /// What a request learns after a wait may be newer than a revocation, unlike the rest of a
    /// transfer that has already begun.
    ///
    /// - Throws: `.forbidden` if a check has failed, or `.unavailable` if one has no answer.
    package func confirm(by deadline: Instant) async throws {
        let now = self.loop.now
        guard self.state.withLock({ $0.isRevoked || now >= $0.nextConfirmation }) else { return }
        try await self.recheck(by: deadline)
    }

    /// Like `confirm`, but whether or not the checks are due.
    package func recheck(by deadline: Instant) async throws {
        let (now, due) = (self.loop.now, self.state.withLock { $0 })
        guard !due.isRevoked else { throw AccessError.forbidden }
        if let failure = try await self.run([due.afterWait] + due.checks, by: deadline) {
            throw AccessError.unavailable("could not revalidate access: \(failure)")
        }
        let next = self.loop.now + Self.period
        self.state.withLock { state in
            state.confirmed = max(state.confirmed, now)
            (state.nextCheck, state.nextConfirmation) = (next, next)
        }
    }

    /// Runs checks until one fails, and returns the error of one that had no answer.
    private func run(_ checks: [Check?], by deadline: Instant) async throws -> (any Error)? {
        var isGranted = true
        var failure: (any Error)?
        for case let check? in checks where isGranted {
            // A tenant's own backlog must not delay its revocation.
            do {
                isGranted = try await TenantContext.system.run { try await check(deadline) }
            } catch let refusal as DriveRefusal {
                self.state.withLock { $0.refusal = refusal }
                isGranted = false
            } catch { failure = error }
        }
        guard isGranted else {
            self.state.withLock { $0.isRevoked = true }
            throw AccessError.forbidden
        }
        return failure
    }

    /// Ends access without waiting for the next check.
    package func revoke() { self.state.withLock { $0.isRevoked = true } }

    var isRevoked: Bool { self.state.withLock { $0.isRevoked } }

    /// Why access has ended, if a drive refused a check.
    package var refusal: DriveRefusal? { self.state.withLock { $0.refusal } }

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
