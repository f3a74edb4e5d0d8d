import Catalog
import ClusterClient
import Cryptography
import DriveAccess
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives
import Synchronization

/// Caches the sessions created from usernames and passwords, so that Basic authentication doesn't
/// hash a password for every request.
///
/// A cache hit confirms a password without the leader's guess limit. So an entry serves only the
/// network that created it, and lookups have their own guess limit.
final class PasswordSessions: Sendable {
    struct Source: Hashable, Sendable {
        /// The username or email address in lower case.
        let login: String
        let network: ClientNetwork
    }

    /// The number of distinct wrong passwords allowed before delays begin.
    private static let freeGuesses = 5
    private static let lifetime: Duration = .seconds(3_600)
    /// The session lifetime. It exceeds the cache lifetime, so a cached session never expires.
    static let sessionSeconds: UInt32 = 2 * 3_600
    /// A margin larger than the clock skew between an edge and a group.
    static let expiryMargin: Duration = .seconds(300)
    private static let maxEntries = 10_000

    /// Maps a hash of the credentials, salted per process, to a session token.
    let known: TTLCache<[UInt8], String>
    private let salt: [UInt8]
    private let delays = Mutex(GuessThrottle<Source>())

    init(salt: [UInt8]) {
        self.salt = salt
        self.known = TTLCache(
            lifetime: Self.lifetime, refreshAge: Self.lifetime, maxEntries: Self.maxEntries)
    }

    func key(of password: String, from source: Source) -> [UInt8] {
        let text = "\(source.login)\0\(source.network.text)\0\(password)"
        return SHA256.hash(self.salt + Array(text.utf8))
    }

    /// Admits a lookup. A miss counts as a wrong guess until `verified` is called, even if its
    /// hashing is refused for overload: a flood would otherwise allow unlimited lookups.
    ///
    /// - Throws: 429 if the source has to wait, whether its password is right or not.
    func admit(_ key: [UInt8], from source: Source, now: Instant) throws {
        let wait = self.delays.withLock { delays -> Duration? in
            if let wait = delays.wait(for: source, free: Self.freeGuesses, now: now) { return wait }
            if !self.known.contains(key, at: now) {
                delays.failed(source, guess: GuessDigest(salted: key), now: now)
            }
            return nil
        }
        guard let wait else { return }
        throw Refusal.tooManyPasswords(waitSeconds: UInt64(clamping: wait.components.seconds + 1))
    }

    /// Takes back the wrong guess that `admit` has counted, once the password has proved right.
    func verified(_ key: [UInt8], from source: Source) {
        self.delays.withLock { $0.forgive(source, guess: GuessDigest(salted: key)) }
    }
}
