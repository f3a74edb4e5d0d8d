import Gateway
import HTTPSyntax
import Primitives
import WebDAV

/// A request from an app's setup wizard, which has appended an endpoint to the address of a page.
///
/// Desktop clients adopt the target of a permanent redirect. The mobile apps keep the pasted
/// address until the sign-in returns the server's own.
enum WizardRequest {
    /// A `GET` of the endpoint at this path.
    case redirect(String)
    /// Android's check for Basic authentication, which expects 401.
    case challenge
    /// The start of a sign-in. A redirect would turn its `POST` into a `GET`.
    case login

    private static let webApp = Array("/ui".utf8)
    /// Below these, `status.php` may be a user's file, so only the apps' anonymous requests count.
    private static let others = ["/s", "/dav", "/remote.php", "/index.php"].map { Array($0.utf8) }
    private static let agents = ["mirall/", "Nextcloud-android/", "Nextcloud-iOS/"]

    /// Returns `nil` for any other request.
    init?(_ head: RequestHead) {
        let isInWebApp = head.hasPathPrefix(Self.webApp)
        guard isInWebApp || Self.others.contains(where: head.hasPathPrefix),
            !head.headers.contains("authorization"), !head.isOnlyForS3
        else { return nil }
        let agent = head.userAgent ?? ""
        let isApp = !head.acceptsHTML && Self.agents.contains { agent.containsBytes($0) }
        guard isInWebApp || isApp else { return nil }
        // Android appends to the address as text. So the endpoint may be in the query, or be lost
        // with the fragment.
        let path = String(repairing: head.path)
        let target = path + String(repairing: head.query ?? [])
        let isLost = isApp && path == "/ui/"
        if head.method == .get, isInWebApp, target.hasByteSuffix("/index.php/login/flow") {
            self = .redirect("/index.php/login/flow")
        } else if head.method == .get, isLost || target.hasByteSuffix("/status.php") {
            self = .redirect("/status.php")
        } else if head.method == .head, isLost || target.containsBytes("/remote.php/") {
            self = .challenge
        } else if head.method == .post, isLost || target.hasByteSuffix("/index.php/login/v2") {
            self = .login
        } else {
            return nil
        }
    }

    func respond(to exchange: APIExchange, _ logins: LoginOperations) async throws {
        switch self {
        case .redirect(let path):
            var headers = exchange.makeHeaders()
            // Android can't follow a relative URL.
            headers.addChecked("Location", exchange.url(of: path))
            headers.addChecked("Cache-Control", "no-store")
            await exchange.respond(Status(301), headers)
        case .challenge: throw DAVProblem.notSignedIn
        case .login: await logins.begin(exchange)
        }
    }
}
