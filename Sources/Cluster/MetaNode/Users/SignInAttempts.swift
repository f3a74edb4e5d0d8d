import Catalog
import Cryptography
import IORuntime
import Primitives

/// Throttles password guessing without locking users out. Every delay expires, and failures
/// elsewhere don't slow down an address from which the user has signed in.
package struct SignInAttempts {
    private struct Source: Hashable {
        let user: UserName
        /// Empty for the total over all addresses.
        let network: ClientNetwork

        init(user: UserName, address: String) {
            self.user = user
            self.network = ClientNetwork(address)
        }
    }

    private var delays = GuessThrottle<Source>()
    /// The sources of recent successful sign-ins.
    private var known: Set<Source> = []

    /// The number of failures allowed without a delay.
    static let freePerAddress = 5
    static let freePerUser = 50
    /// The size at which `known` is cleared.
    private static let maxKnown = 100_000

    package init() {}

    /// Returns how long the next attempt must wait, or `nil` if it may proceed.
    package mutating func wait(for user: UserName, at address: String, now: Instant)
        -> Duration?
    {
        let source = Source(user: user, address: address)
        let own = self.delays.wait(for: source, free: Self.freePerAddress, now: now)
        guard !self.known.contains(source) else { return own }
        let all = self.delays.wait(
            for: Source(user: user, address: ""), free: Self.freePerUser, now: now)
        return [own, all].compactMap { $0 }.max()
    }

    /// Returns the required wait if there is one, and otherwise counts the attempt as failed.
    package mutating func begin(
        for user: UserName, at address: String, guess: GuessFingerprint? = nil, now: Instant
    ) -> Duration? {
        if let wait = self.wait(for: user, at: address, now: now) { return wait }
        self.failed(for: user, at: address, guess: guess, now: now)
        return nil
    }

    /// Undoes the failure that `begin` counted.
    package mutating func forgive(
        _ user: UserName, at address: String, guess: GuessFingerprint? = nil
    ) {
        for address in [address, ""] {
            self.delays.forgive(Source(user: user, address: address), guess: guess)
        }
    }

    package mutating func failed(
        for user: UserName, at address: String, guess: GuessFingerprint? = nil, now: Instant
    ) {
        let (own, all) = (Source(user: user, address: address), Source(user: user, address: ""))
        // An address that is already delayed can't push the total over its limit. Otherwise one
        // persistent stranger would keep the user from signing in at any new address.
        if self.delays.failureCount(of: own) < Self.freePerAddress
            || self.delays.failureCount(of: all) >= Self.freePerUser
        {
            self.delays.failed(all, guess: guess, now: now)
        }
        self.delays.failed(own, guess: guess, now: now)
    }

    package mutating func succeeded(for user: UserName, at address: String) {
        if self.known.count >= Self.maxKnown { self.known = [] }
        let source = Source(user: user, address: address)
        self.known.insert(source)
        self.delays.succeeded(source)
    }
}
