import Catalog
import Gateway
import HTTPSyntax
import Primitives

/// What a request below `/s/` asks for, and who is asking. URLs arrive with whatever mail programs
/// and trackers have appended, so anything unknown is ignored.
struct ShareLinkRequest {
    enum Action { case download, show, thumbnail }

    enum Client {
        /// A browser that is navigating.
        case browser
        /// A program that fetches URLs which nobody has opened, such as a chat's preview robot.
        case robot
        /// curl, which by default doesn't follow redirects.
        case curl
        /// Another program that is made for downloading, or one that doesn't name itself.
        case downloader
        case unknown
    }

    /// Parts of a `User-Agent`, in lower case. HTTP libraries, such as Python's, don't belong here,
    /// because robots and mail scanners use them too.
    private static let downloaders = ["wget", "aria2", "httpie", "powershell", "rclone"]
    private static let punctuation = Array(".,;:!?)]>'\"* ".utf8)
    /// The parameters that get every client the content instead of a page, whatever their values.
    private static let actionParameters = ReuseKey.names(
        "relay", "thumbnail", "download", "archive", "show", "detect")
    static let knownParameters =
        Self.actionParameters
        + ReuseKey.names("size", "page", "after", "ticket", "upload", "chunk", "encoding")
        + ReuseKey.names("text", "item", "save_id", "keep", "text_size", "state_size", "sha256")
    private static let pageVariant = Array("page".utf8)

    let secret: String
    /// The path below the shared item, or `nil` if no item can have it.
    let names: [ItemName]?
    let client: Client
    private let parameters: [QueryParameter]

    init(_ head: RequestHead) {
        let segments = head.path.dropFirst(WebUI.linkPrefix.count).split(
            separator: UInt8(ascii: "/"))
        let secret = (segments.first ?? []).prefix(BearerToken.textBytes)
        self.secret = String(repairing: secret)
        let names = segments.dropFirst().prefix(CatalogLimits.itemDepth).compactMap { segment in
            PercentCoding.decodeText(segment).flatMap { ItemName($0) }
        }
        self.names = names.count == segments.dropFirst().count ? names : nil
        self.parameters = QueryParameter.split(head.query ?? []).filter {
            Self.knownParameters.contains($0.name)
        }
        self.client = Self.client(of: head)
    }

    /// Returns what the answer depends on: the known parameters, and whether it is a page.
    static func key(_ head: RequestHead) -> ReuseKey {
        let query = head.query ?? []
        let parameters = QueryParameter.split(query)
        let wantsPage =
            !parameters.contains { Self.actionParameters.contains($0.name) }
            && (head.acceptsHTML || head.isRobot)
        let known = ReuseKey.reduce(
            query, parameters, to: Self.knownParameters, flags: Self.actionParameters)
        return ReuseKey(head, query: known, variant: wantsPage ? Self.pageVariant : [])
    }

    private static func client(of head: RequestHead) -> Client {
        if head.isRobot { return .robot }
        if head.acceptsHTML { return .browser }
        guard let agent = head.userAgent?.lowercased() else { return .downloader }
        if agent.hasBytePrefix("curl/") { return .curl }
        let isKnown = Self.downloaders.contains { agent.containsBytes($0) }
        return isKnown ? .downloader : .unknown
    }

    /// Returns one of `knownParameters`, not decoded. It is empty if it has no value.
    subscript(name: String) -> String? {
        self.parameters.first { $0.name.elementsEqual(name.utf8) }
            .map { String(repairing: $0.value ?? []) }
    }

    /// What the query asks for, or `nil` if that is left to the kind of client.
    var action: Action? {
        if self["thumbnail"] != nil { return .thumbnail }
        if self["download"] != nil || self["archive"] != nil { return .download }
        return self["show"] != nil ? .show : nil
    }

    var root: String { "/s/\(self.secret)" }

    /// The URLs of the shared item and of each of `names`.
    var urls: [String] {
        (self.names ?? []).reduce(into: [self.root]) { urls, name in
            urls.append(Self.url(of: name.utf8, in: urls[urls.count - 1]))
        }
    }

    /// The URL without the end of a sentence that it stood in, or `nil` if it has no such end.
    var pathWithoutPunctuation: String? {
        guard let name = self.names?.last?.utf8, let folder = self.urls.dropLast().last else {
            return nil
        }
        let count = name.reversed().prefix(while: Self.punctuation.contains).count
        return count == 0 ? nil : Self.url(of: Array(name.dropLast(count)), in: folder)
    }

    static func url(of name: [UInt8], in folder: String) -> String {
        "\(folder)/\(String(repairing: PercentCoding.encode(name)))"
    }
}
