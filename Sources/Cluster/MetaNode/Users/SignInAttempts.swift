import Catalog
import Cryptography
import IORuntime
import Primitives

/// Slows the guessing of passwords. Nobody is locked out: a wait ends by itself, and an address from which a
/// user has signed in is not slowed by wrong passwords that come from elsewhere.
package struct SignInAttempts {
    private struct Source: Hashable {
        let user: UserName
        /// Empty for all addresses together.
        let network: ClientNetwork

        init(user: UserName, address: String) {
            self.user = user
            self.network = ClientNetwork(address)
        }
    }

    private var delays = GuessDelays<Source>()
    /// From where users have signed in lately.
    private var known: Set<Source> = []

    /// Wrong passwords without a wait.
    static let freePerAddress = 5
    static let freePerUser = 50
    /// If there are more, all are forgotten.
    private static let maxKnown = 100_000

    package init() {}

    /// How long the next attempt must wait; nil: it may come now.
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

    /// Counts an attempt as failed, unless it must wait. Returns how long.
    package mutating func begin(
        for user: UserName, at address: String, guess: GuessFingerprint? = nil, now: Instant
    ) -> Duration? {
        if let wait = self.wait(for: user, at: address, now: now) { return wait }
        self.failed(for: user, at: address, guess: guess, now: now)
        return nil
    }

    /// Takes back a failure that was none.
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
        for address in [address, ""] {
            self.delays.failed(Source(user: user, address: address), guess: guess, now: now)
        }
    }

    package mutating func succeeded(for user: UserName, at address: String) {
        if self.known.count >= Self.maxKnown { self.known = [] }
        let source = Source(user: user, address: address)
        self.known.insert(source)
        self.delays.succeeded(source)
    }
}
