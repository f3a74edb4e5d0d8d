import HTTPSyntax

/// All that a reusable lease may depend on in a request. It is the cache key of edges and cache
/// nodes.
package struct ReuseKey: Hashable, Sendable {
    private var host: ArraySlice<UInt8>
    private var target: ArraySlice<UInt8>
    private let wantsPage: Bool

    /// Creates a key for a lookup. It shares the memory of the request head.
    package init(_ head: RequestHead) {
        self.host = head.host ?? []
        self.target = head.target
        self.wantsPage =
            head.acceptsHTML
            || head.query == nil && head.path.starts(with: "/s/".utf8) && head.isRobot
    }

    /// A copy to store, which doesn't retain the rest of the request head.
    package var detached: ReuseKey {
        var copy = self
        copy.host = Array(self.host)[...]
        copy.target = Array(self.target)[...]
        return copy
    }

    package var sizeBytes: Int { self.host.count + self.target.count }

    /// Hashes all bytes in one call, whereas an array hashes them one by one.
    package func hash(into hasher: inout Hasher) {
        self.host.withUnsafeBytes { hasher.combine(bytes: $0) }
        self.target.withUnsafeBytes { hasher.combine(bytes: $0) }
    }
}

extension RequestHead {
    /// Whether a browser is navigating, so that a share link responds with a page.
    package var acceptsHTML: Bool {
        guard let accept = self.headers.first("accept") else { return false }
        return accept.indices.contains { accept[$0...].starts(with: "text/html".utf8) }
    }

    /// Parts of the `User-Agent` of programs that fetch a URL to preview, check or index it.
    private static let robots = [
        "Slackbot", "WhatsApp/", "TelegramBot", "facebookexternalhit", "Twitterbot", "Discordbot",
        "LinkedInBot", "SkypeUriPreview", "MicrosoftPreview", "BingPreview", "Microsoft Office",
        "ms-office", "Mattermost-Bot", "Synapse", "Mastodon/", "Iframely", "Googlebot", "bingbot",
        "Applebot",
    ].map { Array($0.utf8) }

    /// Whether the client is known to fetch share links on its own, such as a chat's preview robot.
    package var isRobot: Bool {
        guard let agent = self.headers.first("user-agent") else { return false }
        return Self.robots.contains { name in
            agent.indices.contains { agent[$0] == name[0] && agent[$0...].starts(with: name) }
        }
    }
}
