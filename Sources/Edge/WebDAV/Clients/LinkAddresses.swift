import Catalog
import DriveAccess
import Gateway
import IORuntime
import Primitives
import Synchronization
import Wire

/// The addresses of links that users have just made. Only a hash of each is kept for good, but phones ask for a new link
/// once more before they show its address. Edges tell each other, because a phone may use another one then.
final class LinkAddresses: Sendable {
    private struct Made: Sendable {
        let user: UserName
        let secret: String
        let ends: Instant
    }

    private static let lifetime: Duration = .seconds(60 * 60)
    /// The oldest ones are forgotten earlier if there are more.
    private static let maxLinks = 10_000

    private let environment: any Environment
    private let tellEdges: @Sendable ([UInt8]) -> Void
    private let links = Mutex<[SessionToken: Made]>([:])

    init(_ environment: any Environment, tellEdges: @escaping @Sendable ([UInt8]) -> Void) {
        self.environment = environment
        self.tellEdges = tellEdges
    }

    func add(_ secret: String, of user: UserName) {
        let news = LinkNews(user: user, secret: secret)
        self.apply(news)
        self.tellEdges(news.encoded)
    }

    /// The last part of a link's address; nil if this user hasn't just made it.
    func secret(of link: SessionToken, for user: UserName) -> String? {
        let now = self.environment.now
        let made = self.links.withLock { $0[link] }
        return made.flatMap { $0.ends > now && $0.user == user ? $0.secret : nil }
    }

    func receive(_ message: [UInt8]) {
        do throws(FormatError) { self.apply(try LinkNews(decoding: message)) } catch {
            // Another release has sent it. The phone shows no address if it asks here.
        }
    }

    private func apply(_ news: LinkNews) {
        let now = self.environment.now
        let made = Made(user: news.user, secret: news.secret, ends: now + Self.lifetime)
        self.links.withLock { links in
            if links.count >= Self.maxLinks {
                links = links.filter { $0.value.ends > now }
                if links.count >= Self.maxLinks,
                    let oldest = links.min(by: { $0.value.ends < $1.value.ends })
                {
                    links[oldest.key] = nil
                }
            }
            links[SessionToken(of: news.secret)] = made
        }
    }
}

/// What edges tell each other of a new link, over their own encrypted connections.
private struct LinkNews: WireMessage {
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
        let version = try reader.read(UInt8.self)
        guard version == 1 else { throw .unknownVersion(Int(version)) }
        let at = reader.offset
        guard let user = UserName(try reader.readString(field: "user", limit: Self.nameBytes))
        else { throw .invalid(field: "user", offset: at) }
        self.user = user
        self.secret = try reader.readString(field: "secret", limit: Self.secretBytes)
    }
}
