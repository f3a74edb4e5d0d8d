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
    let flows: LoginFlows

    /// Serves a login request. Returns `false` for any other request.
    func handle(_ exchange: APIExchange) async throws(DAVProblem) -> Bool {
        let path = String(decoding: exchange.head.path, as: UTF8.self)
        guard path.hasPrefix(Self.path) else { return false }
        let words = path.dropFirst(Self.path.utf8.count).splitBytes(separator: "/").map(String.init)
        let isPost = exchange.head.method == .post
        switch (words.first, words.dropFirst().first, words.count) {
        case ("v2", nil, 1) where isPost: await self.begin(exchange)
        case ("v2", "poll", 2) where isPost: try await self.poll(exchange)
        case ("v2", "flow", 3):
            guard let program = self.flows.program(of: words[2]) else {
                throw DAVProblem(.notFound, "This sign-in has expired. Start again from the app")
            }
            try await self.show(exchange, for: program) { (result) in
                self.flows.finish(words[2], result)
                await Self.respond(exchange, LoginPage.done)
            }
        case ("flow", nil, 1):
            try await self.show(exchange, for: Self.program(exchange)) { (result) in
                var headers = exchange.makeHeaders()
                let login =
                    "server:\(exchange.url(of: ""))&user:\(result.name)&password:\(result.token)"
                headers.addChecked("Location", "\(Self.phoneScheme)://login/\(login)")
                headers.addChecked("Cache-Control", "no-store")
                await exchange.respond(.seeOther, headers)
            }
        default: return false
        }
        return true
    }

    /// Lower-case substrings of `User-Agent`, and their display names. The first match wins.
    private static let products = [
        ("owncloud", "ownCloud app"), ("nextcloud", "Nextcloud app"),
        ("desktop client", "Desktop sync app"), ("mirall", "Desktop sync app"),
    ]
    private static let systems = [
        ("android", "Android"), ("(ios", "iOS"), ("iphone", "iOS"), ("ipad", "iOS"),
        ("windows", "Windows"), ("macos", "macOS"), ("macintosh", "macOS"), ("linux", "Linux"),
    ]

    /// Returns a name such as "Nextcloud app on Linux". An attacker can start a sign-in and send
    /// its link to a user, so the name never includes client-supplied text.
    private static func program(_ exchange: APIExchange) -> String {
        let agent = exchange.head.headers.text("user-agent")?.lowercased() ?? ""
        let product = Self.products.first { agent.contains($0.0) }?.1 ?? "Unknown app"
        return Self.systems.first { agent.contains($0.0) }.map { "\(product) on \($0.1)" }
            ?? product
    }

    private func begin(_ exchange: APIExchange) async {
        let tokens = self.flows.begin(for: Self.program(exchange))
        let address = exchange.url(of: Self.path + "v2/")
        await OCSOperations.respond(
            exchange,
            [
                "poll": ["token": .text(tokens.poll), "endpoint": .text(address + "poll")],
                "login": .text("\(address)flow/\(tokens.page)"),
            ])
    }

    private func poll(_ exchange: APIExchange) async throws(DAVProblem) {
        let form = try await RequestParameters(exchange)
        guard let result = form["token"].flatMap(self.flows.takeResult) else {
            return await OCSOperations.respond(exchange, [], .notFound)
        }
        await OCSOperations.respond(
            exchange,
            [
                "server": .text(exchange.url(of: "")), "loginName": .text(result.name),
                "appPassword": .text(result.token),
            ])
    }

    /// Shows the sign-in form, or processes its submission.
    private func show(
        _ exchange: APIExchange, for program: String,
        done: (LoginFlows.Result) async -> Void
    ) async throws(DAVProblem) {
        guard exchange.head.method == .post else {
            return await Self.respond(exchange, LoginPage.form(for: program))
        }
        let form = try await RequestParameters(exchange)
        let name = form["username"] ?? ""
        var signIn = UserAuthenticator.SignIn(
            name: name, password: form["password"] ?? "",
            label: program,
            address: exchange.clientAddress)
        signIn.code = form["code"]
        signIn.scope = .allFiles
        do throws(Refusal) {
            let session = try await self.users.signIn(signIn, deadline: exchange.deadline)
            await done(LoginFlows.Result(name: name, token: session.token))
        } catch {
            guard error.status.rawValue < 500 else { throw DAVProblem(error) }
            await Self.respond(
                exchange, LoginPage.form(for: program, problem: error.message), error.status)
        }
    }

    private static func respond(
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
        await exchange.respond(status, headers, body: Array(page.utf8))
    }
}

/// The sign-in page. It is plain HTML, so that it works in the apps' embedded browsers.
private enum LoginPage {
    static let done = Self.page("<p role=\"status\">You are signed in. Return to the app.</p>")

    static func form(for program: String, problem: String? = nil) -> String {
        let alert = problem.map { "<p class=\"problem\" role=\"alert\">\($0.escapedForXML)</p>" }
        return self.page(
            """
            <form method="post">
            <p><strong>\(program.escapedForXML)</strong> asks to read, change and share all your
             files. It won't be able to manage your account.</p>
            <p class="problem"><strong>Did someone send you this link?
             Then close this page.</strong> Signing in would give them your files.
             Continue only if you just started to sign in from the app yourself.</p>
            <label>Username <input name="username" type="text" autocomplete="username" required
             autofocus></label>
            <label>Password <input name="password" type="password"
             autocomplete="current-password" required></label>
            <label>Two-factor code, if you use one <input name="code" type="text"
             inputmode="numeric" autocomplete="one-time-code"></label>
            \(alert ?? "")
            <button class="button primary">Sign in</button>
            </form>
            """)
    }

    private static func page(_ content: String) -> String {
        """
        <!doctype html>
        <html lang="en">
        <meta charset="utf-8">
        <meta name="viewport" content="width=device-width, initial-scale=1">
        <title>Sign in</title>
        <link rel="icon" href="/ui/favicon.svg">
        <link rel="stylesheet" href="/ui/link.css">
        <main class="sign-in">
        <div class="card">
        <img src="/ui/favicon.svg" alt="">
        <h1>Holdfast</h1>
        \(content)
        </div>
        </main>
        </html>

        """
    }
}
