import Gateway
import HTTPSyntax
import Primitives

/// A host name or phone model that tells a user's sessions apart.
///
/// Whoever starts a sign-in chooses it, so the sign-in page never shows it.
struct DeviceName {
    /// The header in which Chrome names a phone's model, once a response has asked for it.
    static let modelHeader = "Sec-CH-UA-Model"
    private static let maxBytes = 40
    private static let parameter = "device="

    let text: String

    /// Keeps the characters that are safe in emails and terminals. Returns `nil` if there are none.
    init?(_ text: String) {
        let words = text.split { !$0.isLetter && !$0.isNumber && !"-_.'’".contains($0) }
        self.text = words.joined(separator: " ").prefix(bytes: Self.maxBytes)
        if self.text.isEmpty { return nil }
    }

    /// Splits a `User-Agent` of the form `HOST (Desktop Client - Linux)` or `MODEL (Android)`.
    static func split(userAgent: String) -> (device: DeviceName?, app: String) {
        guard let start = userAgent.lastIndex(of: "(") else { return (nil, userAgent) }
        let (device, app) = (DeviceName(String(userAgent[..<start])), String(userAgent[start...]))
        if app == "(Android)" { return (device, "Nextcloud \(app)") }
        return app.hasPrefix("(Desktop Client") ? (device, app) : (nil, userAgent)
    }

    /// The query that carries the name from the app to the sign-in page.
    var query: String { "?" + Self.parameter + Base64.encodeForURL(Array(self.text.utf8)) }

    /// Returns the name that the app has given, from a request for the sign-in page.
    static func declared(in head: RequestHead) -> DeviceName? {
        let pairs = String(repairing: head.query ?? []).splitBytes(separator: "&")
        guard let pair = pairs.first(where: { $0.hasPrefix(Self.parameter) }),
            let bytes = Base64.decodeForURL(pair.dropFirst(Self.parameter.count))
        else { return Self.split(userAgent: head.userAgent ?? "").device }
        return DeviceName(String(repairing: bytes[...]))
    }

    /// Returns the model of the phone whose browser sent a request. The mobile apps don't name it.
    static func model(in head: RequestHead) -> DeviceName? {
        let agent = head.userAgent ?? ""
        let apple = ["iPhone", "iPad"].first { agent.containsBytes("(\($0)") }
        return DeviceName(apple ?? head.headers.text("sec-ch-ua-model") ?? "")
    }
}
