import Primitives
import Wire

/// What administrators allow of links into drives. Edges apply the rules at every use and leave the
/// links' rows alone, so relaxing a rule brings links back. See `ops/design/share.md`.
@Wire public struct LinkRules: WireMessage, Equatable {
    /// A signed URL that ends this soon and with its session serves a transfer, and is no link.
    public static let maxTransferTime: Duration = .seconds(900)

    public var allowsLinks = true
    public var requiresPassword = false
    /// How long a link works after it was created, or `nil` if there is no limit.
    public var maxLifetimeDays: UInt16?

    /// Returns why the rules forbid a link, whatever its age.
    public func violation(hasPassword: Bool) -> LinkRuleError? {
        guard self.allowsLinks else { return .forbidden }
        return self.requiresPassword && !hasPassword ? .passwordRequired : nil
    }

    /// Returns why the rules block a link that hasn't expired by itself.
    public func violation(by link: ShareLink, at now: Timestamp) -> LinkRuleError? {
        if let error = self.violation(hasPassword: link.password != nil) { return error }
        return self.maxLifetimeDays.flatMap {
            link.created + .days($0) <= now ? .tooLong(days: $0) : nil
        }
    }

    /// Returns why the rules block a signed or presigned URL, which has no password.
    public func violation(byURLFor remaining: Duration) -> LinkRuleError? {
        if self.violation(hasPassword: false) != nil { return .signedURL }
        return self.maxLifetimeDays.flatMap { remaining > .days($0) ? .tooLong(days: $0) : nil }
    }

    /// Returns a link with the expiry that the rules give it.
    public func limiting(_ link: ShareLink) -> ShareLink {
        guard let end = self.maxLifetimeDays.map({ link.created + .days($0) }) else { return link }
        var link = link
        link.expires = min(link.expires ?? end, end)
        return link
    }

    /// Returns the lifetime to store for one that a user has asked for. Clients choose a day, so
    /// one that ends within the last day allowed is cut to the limit.
    ///
    /// - Parameter age: The link's age, or `nil` for a new link, whose default is the limit.
    public func lifetime(for seconds: UInt32?, age: Duration?) throws(LinkRuleError) -> UInt32? {
        guard let days = self.maxLifetimeDays else { return seconds }
        let left = (.days(days) - max(.zero, age ?? .zero)).components.seconds
        guard let wanted = seconds.map({ Int64($0) }) ?? (age == nil ? left : nil),
            left > 0, wanted < left + 86_400
        else { throw .tooLong(days: days) }
        return UInt32(clamping: min(wanted, left))
    }
}

/// A rule that a link breaks.
public enum LinkRuleError: Error, Equatable, Sendable {
    case forbidden
    case passwordRequired
    case tooLong(days: UInt16)
    case signedURL

    /// The rule, as the end of a sentence about an inactive link.
    public var reason: String { "an administrator \(self.rule)" }

    /// The message for somebody whose request is refused.
    public var message: String {
        let advice =
            switch self {
            case .forbidden: "Share with users or teams instead"
            case .passwordRequired: "Give the link a password"
            case .tooLong: "Choose an earlier expiry, or create a new link"
            case .signedURL: "Ask for a share link, or sign in"
            }
        return "An administrator \(self.rule). \(advice)"
    }

    private var rule: String {
        switch self {
        case .forbidden: "has turned off public links"
        case .passwordRequired: "requires a password for links"
        case .tooLong(let days):
            "limits links to \(days) day\(days == 1 ? "" : "s") from their creation"
        case .signedURL: "has restricted links, which includes signed URLs into drives"
        }
    }
}
