import Catalog
import Formats
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives
import WebDAV

/// Nextcloud's login flows, which sign an app in through a browser so that it never sees the
/// password.
///
/// Each app gets its own revocable session, which can access and share files but can't manage the
/// account.
struct LoginOperations {
    private static let path = "/index.php/login/"
    /// The URL scheme through which the mobile apps receive their credentials.
    private static let phoneScheme = "nc"

    let users: UserAuthenticator
    let environment: any Environment

    /// Serves a login request. Returns `false` for any other request.
    func handle(_ exchange: APIExchange) async throws -> Bool {
        let path = String(decoding: exchange.head.path, as: UTF8.self)
        guard path.hasPrefix(Self.path) else { return false }
        let words = path.dropFirst(Self.path.utf8.count).splitBytes(separator: "/").map(String.init)
        let isPost = exchange.head.method == .post
        switch (words.first, words.dropFirst().first, words.count) {
        case ("v2", nil, 1) where isPost: await self.begin(exchange)
        case ("v2", "poll", 2) where isPost: try await self.poll(exchange)
        case ("v2", "flow", 3): try await self.approve(exchange, words[2])
        case ("flow", nil, 1): try await self.redirect(exchange)
        default: return false
        }
        return true
    }

    private static func app(of exchange: APIExchange) -> LoginApp {
        LoginApp(userAgent: exchange.head.headers.text("user-agent") ?? "")
    }

    // MARK: Apps that poll (version 2)

    private func begin(_ exchange: APIExchange) async {
        let token = LoginFlow.makePollToken(for: Self.app(of: exchange), in: self.environment)
        guard let flow = LoginFlow(pollToken: token, from: exchange.clientAddress) else {
            brokenInvariant("a new poll token is well-formed")
        }
        let address = exchange.url(of: Self.path + "v2/")
        await OCSOperations.respond(
            exchange,
            [
                "poll": ["token": .text(token), "endpoint": .text(address + "poll")],
                "login": .text("\(address)flow/\(flow.pageToken)"),
            ])
    }

    private func approve(_ exchange: APIExchange, _ pageToken: String) async throws {
        let expired = DAVProblem(.notFound, "This sign-in has expired. Start again from the app")
        guard let flow = LoginFlow(pageToken: pageToken),
            flow.isOpen(at: self.environment.wallClock)
        else { throw expired }
        let approver = try await self.users.approver(of: flow.id)
        guard approver == nil else { throw expired }
        let isRemote = !flow.isStarted(from: exchange.clientAddress)
        try await self.show(exchange, for: flow.app, isRemote: isRemote) { signIn in
            guard try await self.users.approve(flow.id, with: signIn) else { throw expired }
            await self.respond(exchange, LoginPage.done)
        }
    }

    private func poll(_ exchange: APIExchange) async throws {
        let token = try await RequestParameters(exchange)["token"] ?? ""
        guard let flow = LoginFlow(pollToken: token, from: exchange.clientAddress) else {
            return await OCSOperations.respond(exchange, [], .notFound)
        }
        let session = try await self.users.claim(flow.id)
        guard let session else { return await OCSOperations.respond(exchange, [], .notFound) }
        await OCSOperations.respond(
            exchange,
            [
                "server": .text(exchange.url(of: "")), "loginName": .text(session.user.text),
                "appPassword": .text(session.token),
            ])
    }

    // MARK: Apps with an embedded browser (version 1)

    private func redirect(_ exchange: APIExchange) async throws {
        try await self.show(exchange, for: Self.app(of: exchange), isRemote: false) {
            signIn in
            let new = try await self.users.signIn(signIn)
            var headers = exchange.makeHeaders()
            let login = "server:\(exchange.url(of: ""))&user:\(new.user)&password:\(new.token)"
            headers.addChecked("Location", "\(Self.phoneScheme)://login/\(login)")
            headers.addChecked("Cache-Control", "no-store")
            await exchange.respond(.seeOther, headers)
        }
    }

    // MARK: The page

    /// Shows the sign-in form, or passes its submission to `submit`, which responds.
    ///
    /// - Parameter isRemote: Whether the app's address differs from the browser's.
    private func show(
        _ exchange: APIExchange, for app: LoginApp, isRemote: Bool,
        submit: (UserAuthenticator.SignIn) async throws -> Void
    ) async throws {
        guard exchange.head.method == .post else {
            return await self.respond(exchange, LoginPage.form(for: app, isRemote: isRemote))
        }
        let form = try await RequestParameters(exchange)
        var signIn = UserAuthenticator.SignIn(
            name: form["username"] ?? "", password: form["password"] ?? "", label: app.name,
            address: exchange.clientAddress)
        signIn.code = form["code"]
        signIn.scope = .allFiles
        do { try await submit(signIn) } catch {
            let refusal = Refusal(of: error)
            guard refusal.status.rawValue < 500 else { throw error }
            if let wait = refusal.retryAfterSeconds {
                exchange.extendHeaders { $0.add("Retry-After", number: wait) }
            }
            let page = LoginPage.form(for: app, isRemote: isRemote, problem: refusal.message)
            await self.respond(exchange, page, refusal.status)
        }
    }

    private func respond(
        _ exchange: APIExchange, _ page: String, _ status: Status = .ok
    ) async {
        var headers = exchange.makeHeaders()
        headers.addChecked("Content-Type", "text/html; charset=utf-8")
        headers.addChecked("Cache-Control", "no-store")
        headers.addChecked("Referrer-Policy", "no-referrer")
        // Forbid framing, and allow the redirect to the mobile apps.
        headers.addChecked(
            "Content-Security-Policy",
            "default-src 'none'; style-src 'self'; img-src 'self'; base-uri 'none'; "
                + "form-action 'self' \(Self.phoneScheme):; frame-ancestors 'none'")
        let html = LoginPage.page(page, await self.users.directory.brand())
        await exchange.respond(status, headers, body: Array(html.utf8))
    }
}

/// The sign-in page. It is plain HTML, so that it works in the apps' embedded browsers.
private enum LoginPage {
    static let done = "<p role=\"status\">You are signed in. Return to the app.</p>"

    private static let remoteWarning = """
        <p class="problem"><strong>This sign-in was started from a different network address than
         your browser's.</strong> Unless you use a VPN or a proxy, it is probably
         someone else's.</p>
        """

    static func form(for app: LoginApp, isRemote: Bool, problem: String? = nil) -> String {
        let alert = problem.map { "<p class=\"problem\" role=\"alert\">\($0.escapedForXML)</p>" }
        return """
            <form method="post">
            <p><strong>\(app.name)</strong> asks to read, change and share all your
             files. It won't be able to manage your account.</p>
            \(isRemote ? self.remoteWarning : "")
            <p class="problem"><strong>Did someone send you this link?
             Then close this page.</strong> Signing in would give them your files.
             Continue only if you just started to sign in from the app yourself.</p>
            <label>Username or email <input name="username" type="text" autocomplete="username"
             autocapitalize="none" required autofocus></label>
            <label>Password <input name="password" type="password"
             autocomplete="current-password" required></label>
            <label>Two-factor code, if you use one <input name="code" type="text"
             inputmode="numeric" autocomplete="one-time-code"></label>
            \(alert ?? "")
            <button class="button primary">Sign in</button>
            </form>
            """
    }

    static func page(_ content: String, _ brand: PageBrand) -> String {
        """
        <!doctype html>
        <html lang="en">
        <meta charset="utf-8">
        <meta name="viewport" content="width=device-width, initial-scale=1">
        <title>Sign in</title>
        \(brand.links)
        <link rel="stylesheet" href="/ui/link.css">
        <main class="sign-in">
        <div class="card">
        \(brand.heading("h1"))
        \(content)
        </div>
        </main>
        </html>

        """
    }
}
