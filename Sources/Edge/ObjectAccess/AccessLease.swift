import IORuntime
import Primitives
import Synchronization

/// The authorization of one request in progress, which is revalidated while the request runs.
///
/// Code that authenticates or authorizes a request registers its check with `require`. Every read
/// of the request body, every write of a streamed response and every command first calls
/// `validate`. A request that finishes within `period` runs no check a second time.
package final class AccessLease: Sendable {
    /// Returns whether access is still granted. Throws if that is unknown at the deadline.
    ///
    /// A check must not capture anything that holds the lease, or neither is ever freed.
    package typealias Check = @Sendable (_ deadline: Instant) async throws -> Bool

    /// What a check covers. A request has at most one check of each kind.
    package enum Requirement: Sendable {
        /// The session, access key, link or signed URL.
        case credential
        case readPermission
        case writePermission
    }

    private struct State: Sendable {
        var credential: Check?
        var readPermission: Check?
        var writePermission: Check?
        var gracePeriod = AccessLease.defaultGracePeriod
        var confirmed: Instant
        var nextCheck: Instant
        var isRevoked = false
    }

    /// The time between checks. Cached credentials are refreshed when they are half a second old,
    /// so a revocation takes effect within one second.
    package static let period: Duration = .milliseconds(500)
    /// How long a request continues on its last confirmation while metadata is unavailable.
    private static let defaultGracePeriod: Duration = .seconds(5)
    /// How long a request then stalls, waiting for an answer, before it fails.
    private static let stallTimeout: Duration = .seconds(30)

    private let loop: any EventLoop
    private let state: Mutex<State>

    package init(on loop: any EventLoop) {
        let now = loop.now
        self.loop = loop
        self.state = Mutex(State(confirmed: now, nextCheck: now + Self.period))
    }

    /// Registers a check that has just passed. It replaces an earlier one of the same kind.
    ///
    /// - Parameter hasGracePeriod: Whether the check itself falls back on stale values while
    ///   metadata is unavailable. The lease then adds no grace period of its own.
    package func require(
        _ requirement: Requirement, hasGracePeriod: Bool = false, _ check: @escaping Check
    ) {
        self.state.withLock { state in
            switch requirement {
            case .credential: state.credential = check
            case .readPermission: state.readPermission = check
            case .writePermission: state.writePermission = check
            }
            if hasGracePeriod { state.gracePeriod = .zero }
        }
    }

    /// Runs the checks again if they are due.
    ///
    /// - Throws: `.forbidden` once any check has failed, even if access is granted again;
    ///   `.unavailable` if metadata hasn't responded within the grace period and the stall timeout.
    package func validate() async throws(AccessError) {
        let now = self.loop.now
        let due = self.state.withLock { $0.isRevoked || now >= $0.nextCheck ? $0 : nil }
        guard let due else { return }
        guard !due.isRevoked else { throw .forbidden }
        let mayContinue = now + MetadataOutage.timeout < due.confirmed + due.gracePeriod
        let deadline = now + (mayContinue ? MetadataOutage.timeout : Self.stallTimeout)
        var isGranted = true
        var failure: (any Error)?
        for case let check? in [due.credential, due.readPermission, due.writePermission]
        where isGranted {
            do { isGranted = try await check(deadline) } catch { failure = error }
        }
        guard isGranted else {
            self.state.withLock { $0.isRevoked = true }
            throw .forbidden
        }
        if let failure, !mayContinue {
            throw .unavailable("could not revalidate access: \(failure)")
        }
        let (end, isConfirmed) = (self.loop.now, failure == nil)
        self.state.withLock { state in
            if isConfirmed { state.confirmed = max(state.confirmed, now) }
            state.nextCheck = end + Self.period
        }
    }
}
