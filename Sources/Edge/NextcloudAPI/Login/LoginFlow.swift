import Catalog
import ClusterClient
import Cryptography
import DriveAccess
import IORuntime
import Primitives

/// A sign-in that an app has started and that a user approves in a browser (Login Flow v2).
///
/// Nothing is stored until the user approves. The app keeps a secret poll token, and the page's URL
/// carries a hash of it, as in PKCE (RFC 7636). The approval is stored under the hash of everything
/// in that URL, which each poll derives again from its token and its own address. So whoever alters
/// the URL, to name another app or the victim's network, can't collect the approval.
struct LoginFlow {
    /// The app that started the sign-in.
    let app: LoginApp
    private let startedSeconds: Int64
    /// The hash of the poll token.
    private let challenge: String
    /// The hash of the app's network, which the URL must not reveal.
    private let network: String

    private static let randomBytes = 32

    /// Returns the poll token of a new sign-in, in the form `APP.STARTED.RANDOM`.
    static func makePollToken(for app: LoginApp, in environment: any Environment) -> String {
        let random = Base64.encodeForURL(environment.randomBytes(Self.randomBytes))
        return "\(app.code).\(environment.wallClock.seconds).\(random)"
    }

    /// Derives the sign-in of an app at this address. Returns `nil` if the token is malformed.
    init?(pollToken: String, from address: String) {
        let words = pollToken.splitBytes(separator: ".")
        guard words.count == 3 else { return nil }
        let challenge = Self.hash(pollToken)
        let network = Self.network(of: address, challenge: challenge)
        self.init(pageToken: "\(words[0]).\(words[1]).\(challenge).\(network)")
    }

    /// Parses the last segment of the page's URL. Returns `nil` if it is malformed.
    init?(pageToken: String) {
        let words = pageToken.splitBytes(separator: ".").map(String.init)
        guard words.count == 4, let app = LoginApp(code: words[0]), let started = Int64(words[1])
        else { return nil }
        self.app = app
        self.startedSeconds = started
        self.challenge = words[2]
        self.network = words[3]
    }

    /// The last segment of the page's URL.
    var pageToken: String {
        "\(self.app.code).\(self.startedSeconds).\(self.challenge).\(self.network)"
    }

    /// The key of the approval and of the pending session.
    var id: TokenHash { TokenHash(of: self.pageToken) }

    /// Returns whether the user may still approve. Another edge's clock may be ahead of this one's.
    func isOpen(at now: Timestamp) -> Bool {
        let lifetime = Int64(LoginApproval.lifetimeSeconds)
        return (now.seconds - lifetime...now.seconds + lifetime).contains(self.startedSeconds)
    }

    /// Returns whether the app has this address or, with IPv6, one in the same /64.
    func isStarted(from address: String) -> Bool {
        self.network == Self.network(of: address, challenge: self.challenge)
    }

    private static func network(of address: String, challenge: String) -> String {
        self.hash("\(challenge) \(ClientNetwork(address).text)")
    }

    private static func hash(_ text: String) -> String {
        Base64.encodeForURL(SHA256.hash(Array(text.utf8)))
    }
}

/// The kind of app that signs in. An attacker can start a sign-in and send its link to a user, so
/// the name never includes client-supplied text.
struct LoginApp {
    /// Lower-case substrings of `User-Agent`, and their display names. The first match wins, and
    /// the last entry matches everything.
    private static let products = [
        ("owncloud", "ownCloud app"), ("nextcloud", "Nextcloud app"),
        ("desktop client", "Desktop sync app"), ("mirall", "Desktop sync app"),
        ("holdfast", "Holdfast command line"), ("", "Unknown app"),
    ]
    private static let systems = [
        ("android", " on Android"), ("(ios", " on iOS"), ("iphone", " on iOS"), ("ipad", " on iOS"),
        ("windows", " on Windows"), ("macos", " on macOS"), ("macintosh", " on macOS"),
        ("linux", " on Linux"), ("", ""),
    ]

    private let product: Int
    private let system: Int

    init(userAgent: String) {
        let agent = DeviceName.split(userAgent: userAgent).app.lowercased()
        func match(_ table: [(String, String)]) -> Int {
            table.dropLast().firstIndex { agent.contains($0.0) } ?? table.count - 1
        }
        self.product = match(Self.products)
        self.system = match(Self.systems)
    }

    /// Returns `nil` if the code is unknown.
    init?(code: String) {
        let words = code.split(separator: "-")
        guard words.count == 2, let product = Int(words[0]), let system = Int(words[1]),
            Self.products.indices.contains(product), Self.systems.indices.contains(system)
        else { return nil }
        self.product = product
        self.system = system
    }

    /// The app's form in tokens.
    var code: String { "\(self.product)-\(self.system)" }

    /// A name such as "Nextcloud app on Linux".
    var name: String { Self.products[self.product].1 + Self.systems[self.system].1 }
}
