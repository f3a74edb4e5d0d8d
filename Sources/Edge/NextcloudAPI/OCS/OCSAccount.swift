import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives
import WebDAV

/// What the apps show around the files: users' profiles, and the organization's branding.
enum OCSAccount {
    /// The web app's `--accent`.
    private static let defaultColor = "0b6e6a"

    /// Desktop clients request these whatever the capabilities say.
    private static let constants: [[String]: JSONValue] = [
        ["core", "navigation", "apps"]: .array([]),
        ["apps", "terms_of_service", "terms"]: [
            "hasSigned": true, "terms": .array([]), "languages": .object([]),
        ],
    ]
    /// The paths that are followed by a username.
    private static let profiles = [["cloud", "users"], ["hovercard", "v1"]]

    static func handles(_ words: [String]) -> Bool {
        words == ["cloud", "user"] || self.constants[words] != nil
            || self.profiles.contains(Array(words.dropLast()))
    }

    /// Answers a `GET` of a path that `handles` accepts.
    static func call(_ words: [String], _ request: DAVRequest) async throws -> JSONValue {
        if let constant = self.constants[words] { return constant }
        let user = request.signedIn.user
        var (name, title, email) = (user.name, user.displayName, user.email)
        if words.count == 3, words[2] != name.text {
            // This reveals what the search for a share's recipient does, and no more.
            guard request.subject.scope == nil else {
                throw DAVProblem(.outsideScope, "A scoped session can't look up users")
            }
            let login = PercentCoding.decodeText(Array(words[2].utf8)[...]) ?? ""
            let found = try await request.directory.search(
                login, by: request.signedIn, isExact: true)
            guard let entry = found.exact else { throw DAVProblem(.notFound, "No such user") }
            (name, title, email) = (entry.name, entry.displayName, entry.email)
        }
        let shown = JSONValue.text(title.isEmpty ? name.text : title)
        if words[0] == "hovercard" {
            return ["userId": .text(name.text), "displayName": shown, "actions": .array([])]
        }
        var profile: [JSONValue.Member] = [
            .init("id", .text(name.text)), .init("display-name", shown),
            .init("displayname", shown), .init("email", .text(email)), .init("enabled", true),
        ]
        if name == user.name { profile.append(.init("quota", try await self.quota(request))) }
        return .object(profile)
    }

    private static func quota(_ request: DAVRequest) async throws -> JSONValue {
        let use = try await request.drive(request.user.drive).usage()
        let used = use.root.bytes + use.row.reservedBytes
        var quota: [JSONValue.Member] = [.init("used", .integer(used))]
        if let total = use.row.quotaBytes {
            let share = total > 0 ? Double(used) / Double(total) * 100 : 100
            quota += [
                .init("free", .integer(total - min(total, used))), .init("total", .integer(total)),
                .init("relative", .number("\((share * 100).rounded() / 100)")),
                .init("quota", .integer(total)),
            ]
        } else {
            // -3 means unlimited.
            quota += [.init("relative", .integer(0)), .init("quota", .integer(-3))]
        }
        return .object(quota)
    }

    /// Returns the `theming` capability. Android rejects all capabilities if it lacks a slogan.
    static func theming(_ brand: PageBrand, _ exchange: APIExchange) -> JSONValue {
        let color = JSONValue.text("#\(brand.color ?? self.defaultColor)")
        let logo = brand.logoPath.map { exchange.url(of: $0) } ?? ""
        return [
            "name": .text(brand.name), "slogan": "", "url": .text(exchange.url(of: "/ui/")),
            "logo": .text(logo), "color": color, "color-text": "#ffffff", "color-element": color,
            "background": color, "background-plain": true, "background-default": false,
        ]
    }
}
