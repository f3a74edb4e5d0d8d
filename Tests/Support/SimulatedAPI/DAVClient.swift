import Catalog
import Formats
import HTTPSyntax
import Primitives
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// A WebDAV client of simulated edges, which uses Basic authentication.
///
/// Targets are as for `APIClient.request`, but relative ones are below `root`. Properties are named
/// by the prefixes `d:` (WebDAV), `oc:` (ownCloud) and `nc:` (Nextcloud).
package struct DAVClient: Sendable {
    /// The URL path below which a user's files are, without the user's name.
    package enum Dialect: String, Sendable {
        case plain = "/dav/"
        case nextcloud = "/remote.php/dav/files/"
    }

    fileprivate static let namespaces = [
        "d": "DAV:", "oc": "http://owncloud.org/ns", "nc": "http://nextcloud.org/ns",
        "x1": "http://open-collaboration-services.org/ns",
    ]

    /// The same user as a client of the files API.
    package private(set) var api: APIClient
    package let root: String
    package private(set) var password: String? = APIClient.password
    /// The headers of every request.
    package private(set) var headers: [String: String] = [:]

    package init(_ api: APIClient, root: String) {
        self.api = api
        self.root = root
    }

    /// Runs a test on a new three-node cluster with two ordinary users, `dora` and `carl`.
    ///
    /// - Parameters:
    ///   - names: Further names of users or teams that the test mentions.
    ///   - hasAllSlots: Allows rows in random slots, such as approvals of sign-ins. It is slower.
    package static func run(
        _ dialect: Dialect, withSlotsFor names: [String] = [], hasAllSlots: Bool = false,
        _ test: @escaping @Sendable (_ dora: DAVClient, _ carl: DAVClient) async throws -> Void
    ) throws {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = 3
        settings.hasAllSlots = hasAllSlots
        settings.buckets += (["dora", "carl"] + names).compactMap { BucketName($0) }
        try Testbed(settings).run { testbed in
            try await test(
                DAVClient(APIClient(testbed, "dora"), root: dialect.rawValue + "dora/"),
                DAVClient(APIClient(testbed, "carl"), root: dialect.rawValue + "carl/"))
        }
    }

    /// The scheme and host of the client's edge.
    package var origin: String { "http://\(self.api.testbed[self.api.edge].host)" }

    /// Returns a client that adds headers to every request.
    package func with(headers: [String: String]) -> DAVClient {
        var client = self
        client.headers.merge(headers) { $1 }
        return client
    }

    package func with(agent: String) -> DAVClient { self.with(headers: ["User-Agent": agent]) }

    /// Returns a client with another password or a token, or an anonymous one for `nil`.
    package func with(password: String?) -> DAVClient {
        var client = self
        client.password = password
        return client
    }

    package var anonymous: DAVClient { self.with(password: nil) }

    /// Returns a client that sends its requests to another node.
    package func at(_ edge: Int) -> DAVClient {
        var client = self
        client.api = self.api.at(edge)
        return client
    }

    /// Returns the absolute URL of a target.
    package func url(_ target: String) -> String { self.origin + self.path(target) }

    // MARK: Requests

    /// Sends a request such as `PUT a.txt`, and returns its status.
    package func status(
        _ line: String, _ text: String? = nil, headers: [String: String] = [:]
    ) async throws -> Int {
        let (line, headers) = self.resolve(line, headers, nil)
        return Int(
            try await self.api.anonymous.request(line, text: text, headers: headers).status.rawValue
        )
    }

    /// Sends a request such as `PUT a.txt`, and ends the test unless the response has this status.
    ///
    /// - Parameter destination: The target for `Destination`. Only an absolute path stays a path.
    @discardableResult
    package func expect(
        _ status: Int, _ line: String, _ text: String? = nil, body: [UInt8] = [],
        to destination: String? = nil, headers: [String: String] = [:],
        sourceLocation: SourceLocation = #_sourceLocation
    ) async throws -> APIResponse {
        let (line, headers) = self.resolve(line, headers, destination)
        return try await self.api.anonymous.expect(
            status, line, text: text, body: body, headers: headers, sourceLocation: sourceLocation)
    }

    /// Creates folders, whose paths end with a slash, and files that contain `old`, in order.
    package func create(_ targets: String..., sourceLocation: SourceLocation = #_sourceLocation)
        async throws
    {
        for target in targets {
            let isFolder = target.hasSuffix("/")
            try await self.expect(
                201, isFolder ? "MKCOL \(target.dropLast())" : "PUT \(target)",
                isFolder ? nil : "old", sourceLocation: sourceLocation)
        }
    }

    /// Downloads a file and checks its content.
    @discardableResult
    package func expectFile(
        _ target: String, _ text: String? = nil, body: [UInt8] = [],
        sourceLocation: SourceLocation = #_sourceLocation
    ) async throws -> APIResponse {
        let response = try await self.expect(200, "GET \(target)", sourceLocation: sourceLocation)
        expectTrue(
            response.body == text.map { Array($0.utf8) } ?? body,
            "for the content: \(response.text.prefix(100))", sourceLocation: sourceLocation)
        return response
    }

    /// Shares an item of the user's drive through the files API, accepts it, and returns its ID.
    @discardableResult
    package func share(
        _ path: String, with recipient: DAVClient, as role: String = "editor",
        sourceLocation: SourceLocation = #_sourceLocation
    ) async throws -> String {
        let id = try await self.id(of: path, sourceLocation: sourceLocation)
        try await self.api.expect(
            201, "POST files/\(id)/grants",
            ["username": .text(recipient.api.name), "role": .text(role)],
            sourceLocation: sourceLocation)
        try await recipient.api.accept(id)
        return id
    }

    /// Returns the ID that the files API has for an item of the user's drive.
    package func id(of path: String, sourceLocation: SourceLocation = #_sourceLocation)
        async throws -> String
    {
        try await self.api.get(
            "files?path=\(self.api.name)/\(path)", sourceLocation: sourceLocation
        )
        .string("id")
    }

    // MARK: Properties

    /// Returns a `prop` element that asks for properties, whose names are separated by white space.
    package static func prop(_ names: String) -> String {
        let elements = names.split(whereSeparator: \.isWhitespace).map { name in
            let parts = name.split(separator: ":")
            return "<\(parts[1]) xmlns=\"\(Self.namespaces[String(parts[0])] ?? "")\"/>"
        }
        return "<d:prop>\(elements.joined())</d:prop>"
    }

    /// Sends PROPFIND, and returns the item followed by its children.
    package func list(
        _ target: String, _ names: String = "d:getetag", depth: Int = 1,
        sourceLocation: SourceLocation = #_sourceLocation
    ) async throws -> [DAVItem] {
        try await self.multiStatus(
            "PROPFIND \(target)", "<d:propfind xmlns:d=\"DAV:\">\(Self.prop(names))</d:propfind>",
            depth: depth, sourceLocation: sourceLocation)
    }

    /// Returns properties of one item.
    package func item(
        _ target: String, _ names: String, sourceLocation: SourceLocation = #_sourceLocation
    ) async throws -> DAVItem {
        try await self.list(target, names, depth: 0, sourceLocation: sourceLocation)
            .only(sourceLocation: sourceLocation)
    }

    /// Returns a property that an item must have.
    package func property(
        _ name: String, of target: String, sourceLocation: SourceLocation = #_sourceLocation
    ) async throws -> String {
        try await self.item(target, name, sourceLocation: sourceLocation)
            .string(name, sourceLocation: sourceLocation)
    }

    /// Sends PROPPATCH to set the properties in `xml`, and returns the statuses in the response.
    @discardableResult
    package func patch(
        _ target: String, _ xml: String, sourceLocation: SourceLocation = #_sourceLocation
    ) async throws -> Set<Int> {
        let document = """
            <d:propertyupdate xmlns:d="DAV:" xmlns:oc="http://owncloud.org/ns">
            <d:set><d:prop>\(xml)</d:prop></d:set></d:propertyupdate>
            """
        let response = try await self.expect(
            207, "PROPPATCH \(target)", document, sourceLocation: sourceLocation)
        let groups = try XMLElement.read(response.body).all("response").flatMap {
            $0.all("propstat")
        }
        return Set(groups.map(\.statusCode))
    }

    /// Sends a request that must get 207, and returns the items of the response.
    package func multiStatus(
        _ line: String, _ document: String, depth: Int = 1,
        sourceLocation: SourceLocation = #_sourceLocation
    ) async throws -> [DAVItem] {
        let xml = "application/xml"
        let response = try await self.expect(
            207, line, document,
            headers: ["Depth": "\(depth)", "Accept": xml, "Content-Type": xml],
            sourceLocation: sourceLocation)
        let items = try XMLElement.read(response.body).all("response").map {
            DAVItem($0, self.root)
        }
        // Nextcloud's iOS app finds elements by their prefix, not by their namespace.
        let tags = response.body.split(separator: UInt8(ascii: "<")).map { rest in
            String(decoding: rest.prefix { $0 > 0x2f && $0 != 0x3e || $0 == 0x2d }, as: UTF8.self)
        }
        let frame = ["d:response", "d:href", "d:propstat", "d:prop", "d:status"]
        let missing = Set(items.flatMap { frame + ($0.json.names ?? []) }).subtracting(tags)
        expectEqual(missing, [], "with another prefix", sourceLocation: sourceLocation)
        return items
    }

    // MARK: Locks

    /// The body that requests an exclusive write lock.
    package static let lockInfo = """
        <d:lockinfo xmlns:d="DAV:"><d:lockscope><d:exclusive/></d:lockscope>
        <d:locktype><d:write/></d:locktype></d:lockinfo>
        """

    /// Takes an exclusive write lock, and returns its token in angle brackets.
    @discardableResult
    package func lock(
        _ target: String, status: Int = 200, sourceLocation: SourceLocation = #_sourceLocation
    ) async throws -> String {
        try await self.expect(
            status, "LOCK \(target)", Self.lockInfo, sourceLocation: sourceLocation
        ).headers.text("lock-token") ?? ""
    }

    package func unlock(
        _ target: String, _ token: String, status: Int = 204,
        sourceLocation: SourceLocation = #_sourceLocation
    ) async throws {
        try await self.expect(
            status, "UNLOCK \(target)", headers: ["Lock-Token": token],
            sourceLocation: sourceLocation)
    }

    private func path(_ target: String) -> String {
        let isRelative = !target.hasPrefix("/") && !target.hasPrefix("http://")
        return APIClient.parse("GET " + (isRelative ? self.root : "") + target).target
    }

    private func resolve(_ line: String, _ extra: [String: String], _ destination: String?) -> (
        line: String, headers: [String: String]
    ) {
        var headers = self.headers.merging(extra) { $1 }
        headers["Authorization"] = self.password.map {
            "Basic " + Base64.encode(Array("\(self.api.name):\($0)".utf8))
        }
        if let destination {
            headers["Destination"] =
                destination.hasPrefix("/") ? self.path(destination) : self.url(destination)
        }
        let method = line.prefix { $0 != " " }
        return ("\(method) \(self.path(String(line.dropFirst(method.count + 1))))", headers)
    }
}

/// One item of a multistatus response.
package struct DAVItem: JSONContent, Equatable, Sendable {
    /// The URL path as the server wrote it.
    package let href: String
    /// The decoded path, relative to the client's root if it is below that.
    package let path: String
    /// The text of each property, or the name of its child element if it has no text.
    ///
    /// Like the mobile apps, this reads only the first `propstat`, and only if its status is 200.
    package let json: JSONValue

    fileprivate init(_ response: XMLElement, _ root: String) {
        self.href = response.first("href")?.text ?? ""
        let path = String(
            decoding: PercentCoding.decode(ArraySlice(self.href.utf8)) ?? [], as: UTF8.self)
        self.path = path.hasPrefix(root) ? String(path.dropFirst(root.count)) : path
        let group = response.first("propstat")
        let properties = group?.statusCode == 200 ? group?.first("prop")?.children ?? [] : []
        self.json = .object(
            properties.map { element in
                let prefix = DAVClient.namespaces.first { $1 == element.fullName.space }?.key ?? ""
                let text = element.allText.isEmpty ? element.children.first?.name : element.allText
                return JSONValue.Member("\(prefix):\(element.name)", .text(text ?? ""))
            })
    }

    package subscript(_ name: String) -> String? { self.json[name]?.text }
}

extension Array {
    /// Returns the element that meets a condition, and ends the test unless there is exactly one.
    package func only(
        sourceLocation: SourceLocation = #_sourceLocation,
        where condition: (Element) -> Bool = { _ in true }
    ) throws -> Element {
        let matches = self.filter(condition)
        if matches.count == 1 { return matches[0] }
        Issue.record("expected one match in \(self)", sourceLocation: sourceLocation)
        throw APIClient.Stop()
    }
}

extension XMLElement {
    fileprivate var statusCode: Int {
        self.first("status")?.text.split(separator: " ").dropFirst().first.flatMap { Int($0) } ?? 0
    }

    fileprivate var allText: String {
        self.children.isEmpty ? self.text : self.children.map(\.allText).joined()
    }
}
