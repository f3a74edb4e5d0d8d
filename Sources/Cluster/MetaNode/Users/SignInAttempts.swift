import CachePolicy
import Catalog
import Cryptography
import IORuntime
import Primitives

/// Throttles password guessing without locking users out. Every delay expires, and failures
/// elsewhere don't slow down an address from which the user has signed in.
///
/// The guesses at one account share two limits. The more often a site has failed, the less of the
/// main one is open to it, and then it uses the slow one. So sites that keep guessing delay only
/// each other.
///
/// A *network* is an IPv4 address or an IPv6 /64, and has its own limit for each user. A *site* is
/// an IPv4 address or an IPv6 /48, which one customer may have.
package struct SignInAttempts {
    private enum Source: Hashable {
        case network(UserName, ClientNetwork)
        /// See `ClientNetwork.site`. Its failures only select the limit.
        case site(UserName, String, isSlow: Bool)
        case account(UserName, isSlow: Bool)
    }

    private var delays = GuessThrottle<Source>()
    /// The networks of recent successful sign-ins.
    private var known: FairCache<Source, Void>

    /// The number of failures in an hour that are allowed without a delay.
    private static let freePerAddress = 5
    /// The free failures under the main limit, by the site's earlier ones. The slow limit has
    /// one. Beyond that, the delays admit up to 19 an hour under each.
    private static let freePerAccount = [30, 28, 10, 10, 10]

    package init(maxKnown: Int = 50_000) { self.known = FairCache(capacityBytes: maxKnown) }

    /// Returns how long the next attempt must wait, or `nil` if it may proceed.
    package mutating func wait(for user: UserName, at address: String, now: Instant)
        -> Duration?
    {
        let network = ClientNetwork(address)
        let source = Source.network(user, network)
        let own = self.delays.wait(for: source, free: Self.freePerAddress, now: now)
        guard self.known.value(for: source) == nil else { return own }
        let isSlow = self.isSlow(network, for: user, now: now)
        let all = self.delays.wait(
            for: .account(user, isSlow: isSlow), free: isSlow ? 1 : Self.freePerAccount[0], now: now
        )
        return [own, all].compactMap { $0 }.max()
    }

    /// Returns the required wait if there is one, and otherwise counts the attempt as failed.
    package mutating func begin(
        for user: UserName, at address: String, guess: GuessDigest? = nil, now: Instant
    ) -> Duration? {
        if let wait = self.wait(for: user, at: address, now: now) { return wait }
        self.failed(for: user, at: address, guess: guess, now: now)
        return nil
    }

    /// Undoes the failure that `begin` counted.
    package mutating func forgive(
        _ user: UserName, at address: String, guess: GuessDigest? = nil, now: Instant
    ) {
        let network = ClientNetwork(address)
        self.delays.forgive(.network(user, network), guess: guess)
        let wasSlow =
            self.delays.failureCount(of: .site(user, network.site, isSlow: true), now: now) > 0
        // Simultaneous attempts with the same password may have counted against both limits.
        for isSlow in [false, true] where isSlow == wasSlow || guess != nil {
            self.delays.forgive(.site(user, network.site, isSlow: isSlow), guess: guess)
            self.delays.forgive(.account(user, isSlow: isSlow), guess: guess)
        }
    }

    package mutating func failed(
        for user: UserName, at address: String, guess: GuessDigest? = nil, now: Instant
    ) {
        let network = ClientNetwork(address)
        let isSlow = self.isSlow(network, for: user, now: now)
        self.delays.failed(.network(user, network), guess: guess, now: now)
        let site = Source.site(user, network.site, isSlow: isSlow)
        for source in [site, .account(user, isSlow: isSlow)] {
            // Otherwise a single failure an hour would keep a limit used up.
            self.delays.forgetOldFailures(of: source, now: now)
            self.delays.failed(source, guess: guess, now: now)
        }
    }

    package mutating func succeeded(for user: UserName, at address: String, now: Instant) {
        self.recognize(user, at: address, now: now)
        self.delays.succeeded(.network(user, ClientNetwork(address)))
    }

    /// Notes that the user has signed in from an address before.
    mutating func recognize(_ user: UserName, at address: String, now: Instant) {
        self.known.insert((), for: .network(user, ClientNetwork(address)), of: user.text, at: now)
    }

    private func isSlow(_ network: ClientNetwork, for user: UserName, now: Instant) -> Bool {
        func count(_ source: Source) -> Int { self.delays.failureCount(of: source, now: now) }
        let own =
            count(.site(user, network.site, isSlow: false))
            + count(.site(user, network.site, isSlow: true))
        let free = Self.freePerAccount.dropFirst(own).first ?? 0
        return own > 0 && count(.account(user, isSlow: false)) >= free
    }
}
