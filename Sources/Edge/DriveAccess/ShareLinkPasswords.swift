import Catalog
import ClusterClient
import Cryptography
import IORuntime
import ObjectAccess
import Primitives
import Synchronization
import Wire

/// Verifies the passwords of share links. Wrong guesses delay only their own network, and only for
/// that link.
///
/// Edges broadcast each guess, so that more edges don't give an attacker more guesses.
package final class ShareLinkPasswords: Sendable {
    @Wire fileprivate struct Source: WireMessage, Hashable {
        let link: TokenHash
        @Limit(CatalogLimits.addressBytes) let address: String
    }

    /// The message that reports a guess to the other edges.
    @Wire fileprivate struct Guess: WireMessage {
        let source: Source
        let isRight: Bool
    }

    /// The result of checking a password.
    package enum Verdict: Sendable {
        /// The password is correct. `key` is its scrypt output, which is cheaper to verify again.
        case right(key: [UInt8])
        case wrong
        case mustWait(seconds: UInt64)
    }

    /// The number of wrong passwords allowed before delays begin.
    private static let free = 5

    private let hashing: PasswordHashing
    private let environment: any Environment
    private let metadata: Metadata
    private let delays = Mutex(GuessThrottle<Source>())

    init(_ hashing: PasswordHashing, _ objects: ObjectAccess) {
        self.hashing = hashing
        self.environment = objects.environment
        self.metadata = objects.metadata
    }

    /// Verifies a password, unless the client has to wait.
    ///
    /// - Parameter address: The client's address.
    package func check(
        _ password: String, _ record: PasswordRecord, of link: ShareLink, from address: String
    ) async throws(OverloadError) -> Verdict {
        let source = Source(link: link.token, address: ClientNetwork(address).text)
        let now = self.environment.now
        // Count the guess as wrong until it is verified, since many may arrive at once.
        let wait = self.delays.withLock { delays -> Duration? in
            if let wait = delays.wait(for: source, free: Self.free, now: now) { return wait }
            delays.failed(source, now: now)
            return nil
        }
        if let wait { return .mustWait(seconds: UInt64(clamping: wait.components.seconds + 1)) }
        let key: [UInt8]
        do {
            key = try await self.hashing.key(
                of: password, salt: record.salt, costBits: record.costBits)
        } catch {
            // The edge is overloaded and hasn't checked the password, so this was no guess.
            self.delays.withLock { $0.forgive(source) }
            throw error
        }
        let isRight = ConstantTime.equal(SHA256.hash(key), record.sha256)
        self.metadata.cluster.broadcastToEdges(
            Guess(source: source, isRight: isRight).encoded, kind: .passwordGuess)
        guard isRight else { return .wrong }
        self.delays.withLock { $0.succeeded(source) }
        return .right(key: key)
    }

    /// Counts a guess that another edge has reported.
    package func receive(_ message: [UInt8]) {
        guard let guess = try? Guess(decoding: message) else { return }
        let now = self.environment.now
        self.delays.withLock {
            if guess.isRight {
                $0.succeeded(guess.source)
            } else {
                $0.failed(guess.source, now: now)
            }
        }
    }
}
