// ACME orders and renews an HTTPS certificate (RFC 8555), for the leader of group 0 or for a cache
// node. See ops/design/certificates.md.
//
// Start with `ACMERenewal`, which decides when to order. `ACMEOrder` takes one order to its end
// through `ACMEClient`, and saves each step in an `ACMEStore`.

import Catalog
import Formats
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives
import Telemetry
import Wire

/// The private keys in PEM.
@Wire package struct ACMEKeys: WireMessage, Equatable {
    private static let maxBytes = 512

    @Limit(Self.maxBytes) package var account: String? = nil
    /// The key of an account that has yet to be deactivated.
    @Limit(Self.maxBytes) package var formerAccount: String? = nil
    @Limit(Self.maxBytes) package var certificate: String? = nil
    /// The key of the certificate that is being ordered.
    @Limit(Self.maxBytes) package var next: String? = nil
}

/// Everything that must survive a restart or a change of leader.
@Wire package struct ACMERecord: WireMessage, Equatable {
    package var state: ACMEState = ACMEState()
    package var keys: ACMEKeys = ACMEKeys()
}

package protocol ACMEStore: Sendable {
    func load() async throws -> ACMERecord
    /// Durably replaces the record of the previous revision, or throws.
    func save(_ record: ACMERecord) async throws
}

extension ACMEStore {
    func advance(_ record: inout ACMERecord) async throws {
        record.state.revision &+= 1
        try await self.save(record)
    }
}

/// Orders a certificate whenever one is due and the backoff allows it.
package struct ACMERenewal: Sendable {
    /// How often to call `step`.
    package static let period: Duration = .seconds(5)
    /// The waits after consecutive failures. Let's Encrypt allows five failed validations an hour.
    private static let backoff = [2, 8, 30, 120, 360].map { Duration.seconds($0 * 60) }
    /// An order that is stuck is abandoned at every failure with a multiple of this number.
    private static let failuresPerOrder: UInt32 = 4
    private static let clockLifetime: Duration = .seconds(6 * 3_600)
    private static let clockTolerance: Duration = .seconds(60)

    private let environment: any Environment
    private let logger: Logger
    /// How far the CA's clock was ahead of the wall clock, and when that was checked.
    private var clock: (offset: Duration, wall: Timestamp, instant: Instant)?

    package init(in environment: any Environment, logger: Logger) {
        (self.environment, self.logger) = (environment, logger)
    }

    /// Follows the settings, and makes at most one attempt. Its failure is saved, not thrown.
    ///
    /// - Throws: The store's errors. Nothing is ordered that couldn't be saved first.
    package mutating func step(
        toward target: ACMETarget, in store: some ACMEStore, outbound: OutboundClient
    ) async throws {
        var record = try await store.load()
        let loaded = record
        record.follow(target)
        if record.state.isEnabled, self.isClockStale {
            self.setClock(to: nil)
            // If the CA is unreachable, the next attempt reports it.
            _ = try? await self.connect(to: target, outbound)
        }
        let isDue = record.state.isDue(at: self.now)
        if !isDue, record.state.isEnabled { record.state.failure = nil }
        let attempts = isDue && !record.state.isBackingOff(at: self.now)
        // A store that fails couldn't keep the backoff either, so it must stop the attempt.
        if attempts || record != loaded { try await store.advance(&record) }
        guard attempts else { return }
        do {
            let client = try await self.connect(to: target, outbound)
            // Connecting has just read the CA's clock, by which the certificate may not be due.
            guard record.state.isDue(at: self.now) else { return }
            let terms = client.termsOfService?.description ?? "none"
            self.logger.info("ordering a certificate", ["host": target.host, "terms": terms])
            var order = ACMEOrder(client: client, store: store, loop: outbound.loop, record: record)
            defer { record = order.record }
            try await order.complete(now: self.now)
            self.logger.info("received a certificate", ["host": target.host])
        } catch let error as ACMEError {
            self.note(error, in: &record.state)
            try await store.advance(&record)
        }
    }

    private func note(_ error: ACMEError, in state: inout ACMEState) {
        let (count, now) = ((state.failure?.count ?? 0) &+ 1, self.now)
        let backoff = Self.backoff[min(Int(count &- 1), Self.backoff.count - 1)]
        let retry = now + max(backoff, error.wait ?? .zero)
        let text = "no certificate was issued for \(state.target.host). \(error)"
        let suffix = " (next attempt at \(ISOTime.textInSeconds(retry)))"
        let printable = text.utf8.filter { (0x20..<0x7f).contains($0) }
            .prefix(ACMEState.maxReasonBytes - suffix.utf8.count)
        let reason = String(repairing: printable) + suffix
        state.failure = ACMEState.Failure(
            count: count, reason: reason, time: now, retry: retry, isBinding: error.wait != nil)
        if count % Self.failuresPerOrder == 0, error.wait == nil { state.abandonOrder() }
        self.logger.warning("cannot order a certificate", ["reason": reason])
    }

    // MARK: The CA's clock

    /// The CA's time. By a wrong clock, a certificate would always or never be due.
    private var now: Timestamp { self.environment.wallClock + (self.clock?.offset ?? .zero) }

    private var isClockStale: Bool {
        guard let clock else { return true }
        let age = self.environment.now - clock.instant
        let jump = self.environment.wallClock - clock.wall - age
        return age > Self.clockLifetime || max(jump, .zero - jump) > Self.clockTolerance
    }

    private mutating func setClock(to date: Timestamp?) {
        let wall = self.environment.wallClock
        self.clock = ((date ?? wall) - wall, wall, self.environment.now)
    }

    private mutating func connect(
        to target: ACMETarget, _ outbound: OutboundClient
    ) async throws -> ACMEClient {
        let client = try await ACMEClient(
            directory: target.directory, outbound: outbound,
            deadline: self.environment.now + ACMEClient.timeout)
        self.setClock(to: client.date)
        return client
    }
}

extension ACMERecord {
    /// Adopts changed settings, and gives up the keys that a removed meta node could read.
    fileprivate mutating func follow(_ target: ACMETarget) {
        if self.state.isAccountExposed {
            // While a former account is left, the current key has not been registered.
            self.keys.formerAccount = self.keys.formerAccount ?? self.keys.account
            (self.keys.account, self.keys.next, self.state.isAccountExposed) = (nil, nil, false)
            self.state.abandonOrder()
        }
        self.state.isEnabled = !target.host.isEmpty
        guard self.state.isEnabled, target != self.state.target else { return }
        if !self.state.target.hasSameCertificate(as: target) {
            self.state.failure = nil
            self.state.abandonOrder()
        } else if var failure = self.state.failure, !failure.isBinding {
            // The changed setting may have fixed the failure, so retry at once. A *binding* failure
            // is one for which the CA itself demands a wait, and that still applies.
            (failure.count, failure.retry) = (0, failure.time)
            self.state.failure = failure
        }
        self.state.target = target
    }
}

extension ACMEState {
    fileprivate func isDue(at now: Timestamp) -> Bool {
        guard self.isEnabled, let certificate else { return self.isEnabled }
        return self.isKeyExposed || now >= certificate.renewal
            || !certificate.target.hasSameCertificate(as: self.target)
    }

    /// A failure that is dated in the future was dated by a wrong clock, and delays nothing.
    fileprivate func isBackingOff(at now: Timestamp) -> Bool {
        self.failure.map { $0.time < now + .seconds(3_600) && now < $0.retry } ?? false
    }

    mutating func abandonOrder() { (self.orderURL, self.keyAuthorization) = (nil, nil) }
}

extension ACMETarget {
    fileprivate func hasSameCertificate(as other: ACMETarget) -> Bool {
        self.host == other.host && self.directory == other.directory
    }
}
