import Catalog
import Cryptography
import DriveAccess
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives

/// The passwords of links: a form and a cookie for browsers, and HTTP Basic for programs.
extension WebUI {
    private static let maxBodyBytes = 8 << 10

    /// Authorizes a request by its link. Returns `nil` if it has answered the request instead,
    /// with the password form or with the cookie for a password.
    ///
    /// - Throws: 404 if the link doesn't work; 401 or 403 if a program lacks the password; or 429
    ///   after too many guesses.
    func authorize(
        _ request: ShareLinkRequest, _ exchange: APIExchange
    ) async throws -> Authorized<LinkSecret.Holder>? {
        let head = exchange.head
        let isForm =
            head.method == .post
            && head.headers.text("content-type")?.hasBytePrefix("multipart/") != true
        do {
            var secret = try LinkSecret(request.secret, of: exchange, self.gateway)
            // The form may have stayed open in a second tab, so a cookie doesn't settle it.
            if !isForm {
                secret.key = ShareLinkCookie.key(in: head, for: secret.token)
                secret.password = UserAuthenticator.credentials(of: head)?.password
            }
            do { return try await self.gateway.authorize(secret, for: exchange) } catch {
                guard isForm, error as? Denial == .link(.passwordMissing) else { throw error }
            }
            secret.password = try await Self.password(in: exchange)
            let key = try await self.gateway.authorize(secret, for: exchange).holder.key ?? []
            let cookie = ShareLinkCookie.header(key, secret.token, isSecure: exchange.isSecure)
            await Self.redirect(to: request.urls.last ?? request.root, exchange) {
                $0.addChecked("Set-Cookie", cookie)
            }
        } catch let denial as Denial {
            guard denial == .link(.passwordMissing) || denial == .link(.wrongPassword) else {
                throw Self.linkNotFound.because(denial)
            }
            guard isForm || request.client == .browser || request.client == .robot else {
                throw Self.passwordRequired(denial, exchange)
            }
            await self.sendPasswordForm(isWrong: isForm, exchange)
        }
        return nil
    }

    private static func passwordRequired(_ denial: Denial, _ exchange: APIExchange) -> Refusal {
        // A challenge to a page's own request would open the browser's sign-in dialog.
        guard !exchange.head.headers.contains("sec-fetch-mode") else {
            return Refusal(denial, "This link needs its password. Reload the page to enter it")
        }
        exchange.extendHeaders {
            $0.addChecked("WWW-Authenticate", "Basic realm=\"link\", charset=\"UTF-8\"")
        }
        return .unauthenticated(
            denial, code: "password-required",
            "This link needs its password. Open it in a browser, or use curl -u :PASSWORD")
    }

    private func sendPasswordForm(isWrong: Bool, _ exchange: APIExchange) async {
        let form = await self.page("Password required").passwordForm(isWrong: isWrong)
        await Self.send(isWrong ? .forbidden : .ok, form, exchange)
    }

    /// Reads a small request body.
    static func body(of exchange: APIExchange) async throws -> [UInt8] {
        try await exchange.collectBody(limitBytes: Self.maxBodyBytes)
    }

    private static func password(in exchange: APIExchange) async throws -> String {
        let form = try await Self.body(of: exchange)
        let parameter = QueryParameter.split(form[...]).first {
            $0.name.elementsEqual("password".utf8)
        }
        let value = parameter.flatMap { PercentCoding.decodeForm($0.value ?? []) }
        return String(repairing: value ?? [])
    }
}

/// The cookie that proves that a browser has supplied a link's password. It holds the scrypt
/// output, so verifying it takes only one SHA-256.
private enum ShareLinkCookie {
    private static func name(of link: TokenHash) -> String {
        WebUI.linkCookiePrefix + Hex.encode(link.sha256.prefix(8))
    }

    static func header(_ key: [UInt8], _ link: TokenHash, isSecure: Bool) -> String {
        "\(self.name(of: link))=\(Hex.encode(key)); Path=/s/; HttpOnly; SameSite=Lax"
            + (isSecure ? "; Secure" : "")
    }

    static func key(in head: RequestHead, for link: TokenHash) -> [UInt8]? {
        let root = self.name(of: link) + "="
        let value = head.headers.text("cookie")?.split(separator: ";")
            .map { $0.drop { $0 == " " } }.first { $0.hasPrefix(root) }
        return value.flatMap { Hex.decode(String($0.dropFirst(root.utf8.count))) }
    }
}
