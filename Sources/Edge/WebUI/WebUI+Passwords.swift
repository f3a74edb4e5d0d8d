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

    /// Returns whether the request may use the link. If not, it has been answered.
    ///
    /// - Throws: 401 or 403 if a program lacks the password, or 429 after too many guesses.
    func checkPassword(of opened: ShareLinkVisit) async throws -> Bool {
        let (link, request, exchange) = (opened.link, opened.request, opened.exchange)
        guard let record = link.password else { return true }
        let head = exchange.head
        // The form may have stayed open in a second tab, so a cookie doesn't settle it.
        if head.method == .post,
            head.headers.text("content-type")?.hasBytePrefix("multipart/") != true
        {
            let password = try await Self.password(in: exchange)
            if let key = try await self.key(of: password, record, link, exchange) {
                await Self.redirect(to: request.urls.last ?? request.root, exchange) {
                    $0.addChecked(
                        "Set-Cookie", ShareLinkCookie.header(key, link, isSecure: exchange.isSecure)
                    )
                }
            } else {
                await self.sendPasswordForm(isWrong: true, exchange)
            }
            return false
        }
        if ShareLinkCookie.isPresented(by: head, for: record, link) { return true }
        if let password = UserAuthenticator.credentials(of: head)?.password,
            try await self.key(of: password, record, link, exchange) != nil
        {
            return true
        }
        if request.client == .browser || request.client == .robot {
            await self.sendPasswordForm(isWrong: false, exchange)
            return false
        }
        // A challenge to a page's own request would open the browser's sign-in dialog.
        guard !head.headers.contains("sec-fetch-mode") else {
            throw Refusal(.forbidden, "This link needs its password. Reload the page to enter it")
        }
        exchange.extendHeaders {
            $0.addChecked("WWW-Authenticate", "Basic realm=\"link\", charset=\"UTF-8\"")
        }
        throw Refusal(
            .unauthorized, code: "password-required",
            "This link needs its password. Open it in a browser, or use curl -u :PASSWORD")
    }

    /// Returns the key that proves a password, or `nil` if the password is wrong.
    private func key(
        of password: String, _ record: PasswordRecord, _ link: ShareLink, _ exchange: APIExchange
    ) async throws -> [UInt8]? {
        // A cache node could state another client for every guess.
        let address = exchange.cacheNode?.address ?? exchange.clientAddress
        switch try await self.drives.linkPasswords.check(password, record, of: link, from: address)
        {
        case .right(let key): return key
        case .wrong: return nil
        case .mustWait(let seconds): throw Refusal.tooManyPasswords(waitSeconds: seconds)
        }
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
    private static func name(of link: ShareLink) -> String {
        WebUI.linkCookiePrefix + Hex.encode(link.token.sha256.prefix(8))
    }

    static func header(_ key: [UInt8], _ link: ShareLink, isSecure: Bool) -> String {
        "\(self.name(of: link))=\(Hex.encode(key)); Path=/s/; HttpOnly; SameSite=Lax"
            + (isSecure ? "; Secure" : "")
    }

    static func isPresented(
        by head: RequestHead, for password: PasswordRecord, _ link: ShareLink
    ) -> Bool {
        let root = self.name(of: link) + "="
        let value = head.headers.text("cookie")?.split(separator: ";")
            .map { $0.drop { $0 == " " } }.first { $0.hasPrefix(root) }
        guard let key = value.flatMap({ Hex.decode(String($0.dropFirst(root.utf8.count))) })
        else { return false }
        return ConstantTime.equal(SHA256.hash(key), password.sha256)
    }
}
