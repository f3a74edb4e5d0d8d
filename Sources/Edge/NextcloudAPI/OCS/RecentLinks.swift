import Catalog
import DriveAccess
import Gateway
import IORuntime
import Primitives
import Synchronization
import Wire

/// The secrets of recently created share links. Only their hashes are stored permanently, but the
/// mobile apps fetch a new link again before they show its URL, possibly from another edge.
final class RecentLinks: Sendable {
    private struct Entry: Sendable {
        let user: UserName
        let secret: String
        let expires: Instant
    }

    private static let lifetime: Duration = .seconds(60 * 60)
    /// The maximum number of links. The oldest is evicted beyond this.
    private static let maxLinks = 10_000

    private let environment: any Environment
    private let broadcast: @Sendable ([UInt8]) -> Void
    private let links = Mutex<[TokenHash: Entry]>([:])

    init(_ environment: any Environment, broadcast: @escaping @Sendable ([UInt8]) -> Void) {
        self.environment = environment
        self.broadcast = broadcast
    }

    func add(_ secret: String, of user: UserName) {
        let update = LinkMessage(user: user, secret: secret)
        self.apply(update)
        self.broadcast(update.encoded)
    }

    /// Returns the secret in a link's URL, or `nil` unless this user created the link recently.
    func secret(of link: TokenHash, for user: UserName) -> String? {
        let now = self.environment.now
        let made = self.links.withLock { $0[link] }
        return made.flatMap { $0.expires > now && $0.user == user ? $0.secret : nil }
    }

    func receive(_ message: [UInt8]) {
        do throws(FormatError) { self.apply(try LinkMessage(decoding: message)) } catch {
            // The message is from an incompatible release. This edge can't show the link's URL.
        }
    }

    private func apply(_ update: LinkMessage) {
        let now = self.environment.now
        let made = Entry(user: update.user, secret: update.secret, expires: now + Self.lifetime)
        self.links.withLock { links in
            if links.count >= Self.maxLinks {
                links = links.filter { $0.value.expires > now }
                if links.count >= Self.maxLinks,
                    let oldest = links.min(by: { $0.value.expires < $1.value.expires })
                {
                    links[oldest.key] = nil
                }
            }
            links[TokenHash(of: update.secret)] = made
        }
    }
}

/// A new link, broadcast to the other edges over the encrypted peer connections.
private struct LinkMessage: WireMessage {
    private static let nameBytes = 256
    private static let secretBytes = 256

    let user: UserName
    let secret: String

    func encode(into writer: inout ByteWriter) {
        writer.write(UInt8(1))
        writer.writeString(self.user.text)
        writer.writeString(self.secret)
    }

    init(user: UserName, secret: String) {
        self.user = user
        self.secret = secret
    }

    init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(1)
        let at = reader.offset
        guard let user = UserName(try reader.readString(field: "user", limit: Self.nameBytes))
        else { throw .invalid(field: "user", offset: at) }
        self.user = user
        self.secret = try reader.readString(field: "secret", limit: Self.secretBytes)
    }
}
