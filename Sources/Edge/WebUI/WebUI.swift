import Catalog
import Formats
import DriveAccess
import Gateway
import HTTPSyntax
import HTTPTransport
import ObjectAccess
import Primitives

/// Serves the web page at `/ui/`, and at `/s/` what users share by links. The page uses the files API as any client
/// could.
package struct WebUI: Sendable {
    package static let pagePrefix = Array("/ui/".utf8)
    package static let linkPrefix = Array("/s/".utf8)

    let drives: DriveAccess

    /// Tells the origins of the other edges.
    package typealias OtherEdges =
        @Sendable (_ isSecure: Bool, _ host: ArraySlice<UInt8>?) -> [String]

    private let otherEdges: OtherEdges

    /// - Parameter otherEdges: the page goes on there when its own edge dies.
    package init(drives: DriveAccess, otherEdges: @escaping OtherEdges) {
        self.drives = drives
        self.otherEdges = otherEdges
    }

    /// Scripts and styles come from this origin alone, and no other page may put this one into a frame.
    private static let policy = Self.policy(connectingTo: [])

    private static func policy(connectingTo others: [String]) -> String {
        let edges = (["'self'"] + others).joined(separator: " ")
        // `http:` doesn't stand for `ws:` here, nor `https:` for `wss:`.
        let sockets = others.map { " ws" + $0.dropFirst("http".count) }.joined()
        return "default-src 'none'; script-src 'self'; style-src 'self'; img-src \(edges) blob:; "
            + "media-src \(edges) blob:; frame-src \(edges) blob:; connect-src \(edges)\(sockets); "
            + "form-action 'self'; base-uri 'none'; frame-ancestors 'none'"
    }

    /// Whether a browser opens the address of the edge itself.
    package static func isVisit(_ head: RequestHead) -> Bool {
        head.path.elementsEqual("/".utf8) && head.method == .get && head.query == nil
            && !head.headers.contains("authorization")
            && head.headers.text("accept")?.contains("text/html") == true
    }

    package func respond(to exchange: APIExchange) async {
        let path = exchange.head.path
        do throws(Refusal) {
            if path.starts(with: Self.linkPrefix) {
                let drives = DriveAccess(self.drives, lease: exchange.lease)
                try await Self(drives: drives, otherEdges: self.otherEdges).respond(
                    toLink: exchange)
            } else if path.starts(with: Self.pagePrefix) {
                try await self.sendFile(at: path.dropFirst(Self.pagePrefix.count), exchange)
            } else {
                await Self.redirect(to: "/ui/", exchange)
            }
        } catch {
            await self.refuse(error, exchange)
        }
    }

    private func sendFile(
        at path: ArraySlice<UInt8>, _ exchange: APIExchange
    ) async throws(Refusal) {
        guard exchange.head.method == .get || exchange.head.method == .head else {
            throw .methodNotAllowed(but: "GET, HEAD")
        }
        var name = path.isEmpty ? "index.html" : String(decoding: path, as: UTF8.self)
        // A page that was opened before an upgrade gets the new files.
        let isCurrent = name.hasBytePrefix("\(PageFiles.folder)/")
        if name.hasPrefix("v-") {
            name = name.splitBytes(separator: "/").dropFirst().joined(separator: "/")
        }
        let others = self.otherEdges(exchange.request.isSecure, exchange.head.host)
        if name == "edges.json" { return await Self.send(edges: others, exchange) }
        guard let file = PageFiles.all[name] else {
            throw Refusal(.noSuchKey, "The page has no file \(name)")
        }
        let content = Gzip.isTaken(by: exchange.head) ? file.compressed ?? file.plain : file.plain
        // A page that is not modified keeps the policy that it came with, so this one has no tag.
        let isDocument = name == "index.html" && !others.isEmpty
        var headers = Self.headers(exchange, isDocument ? Self.policy(connectingTo: others) : nil)
        headers.addChecked(
            "Cache-Control", isCurrent ? "public, max-age=31536000, immutable" : "no-cache")
        if !isDocument { headers.add(etag: content.tag) }
        headers.addChecked("Vary", "Accept-Encoding")
        if let conditions = Conditions(exchange.head.headers),
            case .tags(let known)? = conditions.noneMatch, known.contains(content.tag)
        {
            return await exchange.respond(.notModified, headers)
        }
        headers.addChecked("Content-Type", file.type)
        if let coding = content.coding { headers.addChecked("Content-Encoding", coding) }
        await exchange.respond(.ok, headers, body: content.bytes)
    }

    private static func send(edges: [String], _ exchange: APIExchange) async {
        var headers = self.headers(exchange)
        headers.addChecked("Cache-Control", "no-store")
        headers.addChecked("Content-Type", "application/json")
        await exchange.respond(
            .ok, headers, body: JSONValue.array(edges.map { .text($0) }).line)
    }

    /// - Parameter policy: nil: the usual one.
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

    /// For users, who don't know the phrases of HTTP.
    private static func title(of refusal: Refusal) -> String {
        switch refusal.status {
        case .notFound: "There is nothing here"
        case .tooManyRequests, .unavailable: "Try again later"
        default: "This didn't work"
        }
    }

    package func refuse(_ refusal: Refusal, _ exchange: APIExchange) async {
        exchange.extendHeaders { $0.addChecked("Content-Security-Policy", Self.policy) }
        await exchange.refuse(refusal, contentType: "text/html; charset=utf-8") {
            LinkPage(title: Self.title(of: refusal)).message(
                refusal.message, icon: refusal.status == .notFound ? "link" : "warning")
        }
    }
}
