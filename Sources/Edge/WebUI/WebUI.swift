// WebUI serves everything that users open in a browser: the web app at `/ui/`, and the pages and
// downloads of share links at `/s/`. The web app itself is in `Sources/Web` and is an ordinary
// client of the files API. Start reading at `WebUI.respond(to:)`; `StaticAssets` prepares the web
// app's files, `WebUI+ShareLinks.swift` handles links, and `ShareLinkPage` renders their HTML.

import Catalog
import Compression
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import HTTPTransport
import ObjectAccess
import Primitives

/// Serves the web app at `/ui/` and share links at `/s/`, and redirects browsers from `/`.
package struct WebUI: EdgeAPI {
    private static let appPrefix = Array("/ui/".utf8)
    static let linkPrefix = Array("/s/".utf8)
    /// The start of the names of the cookies that prove a link's password.
    package static let linkCookiePrefix = "holdfast-link-"
    /// The types of the files that link pages load. Without its HTML, the web app can't ask for a
    /// password at another origin.
    private static let assetSuffixes = [".css", ".js", ".svg", ".png"]

    package static func handles(_ head: RequestHead) -> Bool {
        let path = head.path
        return path.starts(with: Self.appPrefix) || path.starts(with: Self.linkPrefix)
            || path.elementsEqual("/ui".utf8) || Self.isBrowserAtRoot(head)
    }

    package static func classify(_ head: RequestHead) -> RequestClass {
        let path = head.path
        guard path.starts(with: Self.linkPrefix) else {
            let isAsset = Self.assetSuffixes.contains {
                path.reversed().starts(with: $0.utf8.reversed())
            }
            return RequestClass(head, for: Self.self, isAsset ? .asset : .other)
        }
        var link = RequestClass(head, for: Self.self, .shareLink, key: ShareLinkRequest.key(head))
        // A password may pass every cache. An upload is a multipart form.
        if head.method == .post, let type = head.headers.first("content-type") {
            link.isPublic = type.starts(with: "application/x-www-form-urlencoded".utf8)
        }
        return link
    }

    let gateway: Gateway
    var urls: DriveURLs { self.gateway.driveURLs }
    var directory: UserDirectory { self.gateway.users.directory }

    /// Returns the origins of the other edges, as seen by a client that used this scheme and host.
    package typealias OtherEdges =
        @Sendable (_ isSecure: Bool, _ host: ArraySlice<UInt8>?) -> [String]

    private let otherEdges: OtherEdges

    /// - Parameter otherEdges: The edges that the web app may fail over to.
    package init(_ gateway: Gateway, otherEdges: @escaping OtherEdges) {
        self.gateway = gateway
        self.otherEdges = otherEdges
    }

    /// The default Content Security Policy: same-origin scripts and styles only, and no framing.
    private static let policy = Self.policy(connectingTo: [])

    static func policy(connectingTo others: [String], downloadOrigin: String? = nil) -> String {
        let edges = (["'self'"] + others).joined(separator: " ")
        let cache = downloadOrigin.map { " \($0)" } ?? ""
        // An `http:` or `https:` source doesn't match WebSocket URLs.
        let sockets = others.map { " ws" + $0.dropFirst("http".count) }.joined()
        return "default-src 'none'; script-src 'self'; style-src 'self'; manifest-src 'self'; "
            + "img-src \(edges)\(cache) blob:; media-src \(edges) blob:; frame-src \(edges) blob:; "
            + "connect-src \(edges)\(sockets)\(cache); "
            + "form-action 'self'; base-uri 'none'; frame-ancestors 'none'"
    }

    /// Returns whether a browser is navigating to `/`, which S3 clients use to list buckets.
    private static func isBrowserAtRoot(_ head: RequestHead) -> Bool {
        head.path.elementsEqual("/".utf8) && head.method == .get && head.query == nil
            && !head.headers.contains("authorization")
            && head.acceptsHTML
    }

    package func respond(to exchange: APIExchange) async throws -> Download? {
        let path = exchange.head.path
        if exchange.requestClass.credential == .shareLink {
            return try await self.respond(toLink: exchange)
        } else if path.starts(with: Self.appPrefix) {
            try await self.sendFile(at: path.dropFirst(Self.appPrefix.count), exchange)
        } else {
            await self.sendFallback(exchange)
        }
        return nil
    }

    /// Answers a browser at a path that has no page: the root leads to the app, and others get 404.
    package func sendFallback(_ exchange: APIExchange) async {
        let path = exchange.head.path
        if path.elementsEqual("/".utf8) || path.elementsEqual("/ui".utf8) {
            await Self.redirect(to: "/ui/", exchange)
        } else {
            await self.sendNotFound(exchange)
        }
    }

    private func sendFile(at path: ArraySlice<UInt8>, _ exchange: APIExchange) async throws {
        guard exchange.head.method == .get || exchange.head.method == .head else {
            throw Refusal.methodNotAllowed(but: "GET, HEAD")
        }
        var name = path.isEmpty ? "index.html" : String(repairing: path)
        // After an upgrade, open tabs request an old version. Serve them the current files.
        let isCurrent = name.hasBytePrefix("\(StaticAssets.version)/")
        if name.hasPrefix("v-") {
            name = name.splitBytes(separator: "/").dropFirst().joined(separator: "/")
        }
        let others = self.otherEdges(exchange.isSecure, exchange.host)
        if name == "edges.json" {
            return await Self.send(.array(others.map { .text($0) }), exchange)
        }
        if name.hasBytePrefix("brand/") { return try await self.sendBrandFile(name, exchange) }
        let isDocument = name == "index.html"
        let branded = isDocument ? StaticAssets.document(with: await self.directory.brand()) : nil
        guard let file = branded ?? StaticAssets.all[name] else {
            throw Refusal(.noSuchKey, "The web app has no file named \(name)")
        }
        let content =
            exchange.head.accepts(.gzip) ? file.compressed ?? file.plain : file.plain
        // The policy of the document lists the other edges and the client's download origin, and a
        // 304 would leave a stale one in effect. So the document gets no ETag.
        let downloadOrigin = exchange.downloadOrigin()
        var headers = Self.headers(
            exchange,
            isDocument ? Self.policy(connectingTo: others, downloadOrigin: downloadOrigin) : nil)
        headers.addChecked(
            "Cache-Control", isCurrent ? "public, max-age=31536000, immutable" : "no-cache")
        if !isDocument { headers.add(etag: content.etag) }
        headers.addChecked("Vary", "Accept-Encoding")
        if !isDocument, let conditions = Conditions(exchange.head.headers),
            case .tags(let known)? = conditions.noneMatch, known.contains(content.etag)
        {
            return await exchange.respond(.notModified, headers)
        }
        headers.addChecked("Content-Type", file.type)
        if let coding = content.coding { headers.addChecked("Content-Encoding", coding.rawValue) }
        await exchange.respond(.ok, headers, body: content.bytes, isShared: true)
    }

    /// Serves the URLs of `PageBrand`. The policy forbids inline styles, so a color needs a file.
    private func sendBrandFile(_ name: String, _ exchange: APIExchange) async throws {
        var headers = Self.headers(exchange)
        let color = String(name.dropFirst("brand/".count).dropLast(".css".count))
        let isStyle = name.hasByteSuffix(".css") && Hex.decode(color)?.count == 3
        var (body, isCurrent) = (Array(":root{--brand:#\(color)}".utf8), true)
        if !isStyle {
            // The page may come from a cache, or from an edge that knows a newer logo.
            let brand = await self.directory.brand()
            (body, isCurrent) = (brand.branding.logo, brand.logoPath == "/ui/\(name)")
            guard name.hasByteSuffix(".png"), !body.isEmpty else { throw Refusal(.noSuchKey) }
        }
        headers.addChecked("Content-Type", isStyle ? "text/css" : "image/png")
        headers.addChecked("Cache-Control", isCurrent ? "public, max-age=86400" : "no-store")
        await exchange.respond(.ok, headers, body: body)
    }

    /// Returns a page with the organization's branding, and the name of a link's creator.
    func page(_ title: String, of visit: ShareLinkVisit? = nil) async -> ShareLinkPage {
        ShareLinkPage(
            title: title, brand: await self.directory.brand(), sender: visit?.creatorName,
            expires: visit?.link.expires)
    }

    private func sendNotFound(_ exchange: APIExchange) async {
        let page = await self.page("Page not found").message(
            "Check the address, or start from your files", icon: "link",
            action: "<a class=\"button primary\" href=\"/ui/\">Open Holdfast</a>")
        await Self.send(.notFound, page, exchange)
    }

    static func send(_ document: JSONValue, _ exchange: APIExchange) async {
        await self.send(.ok, document.line, as: "application/json", exchange)
    }

    /// Sends a response that must not be cached.
    static func send(
        _ status: Status, _ body: [UInt8], as type: String = "text/html; charset=utf-8",
        _ exchange: APIExchange
    ) async {
        var headers = self.headers(exchange)
        headers.addChecked("Cache-Control", "no-store")
        headers.addChecked("Content-Type", type)
        await exchange.respond(status, headers, body: body)
    }

    /// Returns the security headers, with the default Content Security Policy if `policy` is `nil`.
    static func headers(_ exchange: APIExchange, _ policy: String? = nil) -> HeaderBlock {
        var headers = exchange.makeHeaders()
        headers.addChecked("Content-Security-Policy", policy ?? Self.policy)
        headers.addChecked("Referrer-Policy", "no-referrer")
        return headers
    }

    static func redirect(
        to path: String, _ exchange: APIExchange, extend: (inout HeaderBlock) -> Void = { _ in }
    ) async {
        var headers = exchange.makeHeaders()
        headers.addChecked("Location", path)
        extend(&headers)
        await exchange.respond(.seeOther, headers)
    }

    /// Returns the heading of an error page.
    private static func title(of refusal: Refusal) -> String {
        switch refusal.status {
        case _ where refusal == Self.linkNotFound: "Link unavailable"
        case _ where refusal == Self.downloadLimitReached: "Download limit reached"
        case .notFound: "Not found"
        case .tooManyRequests, .unavailable: "Try again later"
        default: "Something went wrong"
        }
    }

    package func refuse(_ error: any Error, _ exchange: APIExchange) async {
        let refusal = Refusal(of: error)
        exchange.extendHeaders { $0.addChecked("Content-Security-Policy", Self.policy) }
        // The editor acts on a refusal's code, which plain text lacks.
        if exchange.head.accepts("application/problem+json") {
            return await exchange.refuse(withProblem: refusal)
        }
        guard exchange.head.acceptsHTML else {
            return await exchange.refuse(refusal, contentType: "text/plain; charset=utf-8") {
                Array("\(refusal.message)\n".utf8)
            }
        }
        let page = await self.page(Self.title(of: refusal))
        await exchange.refuse(refusal, contentType: "text/html; charset=utf-8") {
            page.message(refusal.message, icon: refusal.status == .notFound ? "link" : "warning")
        }
    }
}
