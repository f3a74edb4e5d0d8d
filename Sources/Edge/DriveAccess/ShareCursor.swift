import Catalog
import Primitives

/// Where a later page of a user's received shares begins.
package struct ShareCursor: Sendable {
    /// The user or team in whose list the page begins.
    let recipient: UserName
    let after: KeySuffix?
    /// What the later pages leave out.
    let first: FirstSharePage
}

extension ShareCursor {
    /// The form that clients pass back.
    package var text: String {
        let ranks = ([self.first.end] + self.first.cuts).joined(separator: ",")
        return "\(self.recipient):\(Hex.encode(self.after?.bytes ?? [])):\(ranks)"
    }

    package init?(_ text: String) {
        guard let parts = KeySuffix.parse(cursor: text), let recipient = UserName(parts.name)
        else { return nil }
        let ranks: [String] = parts.rest.splitBytes(separator: ",").map { String($0) }
        guard ranks.count <= 1 + FirstSharePage.maxCuts else { return nil }
        let first = FirstSharePage(end: ranks.first ?? "", cuts: Array(ranks.dropFirst()))
        self.init(recipient: recipient, after: parts.key, first: first)
    }
}

/// The bounds of the first page of received shares. Whether they contain a share depends only on
/// that share, so changes to others never move it between pages.
///
/// A share's *rank* is a text that sorts answered shares first, then by list (the user's own
/// first), by sender, and newest first. The part before `_` is the same for one sender's *run* of
/// pending shares in a list. `!` sorts before every character of a name.
struct FirstSharePage: Sendable {
    static let maxCuts = 10
    /// Follows all ranks.
    static let noEnd = "2"

    /// No higher rank is on the page.
    var end = FirstSharePage.noEnd
    /// The last rank on the page of each run that was cut short.
    var cuts: [String] = []

    static func rank(of share: Share, isPending: Bool? = nil, for user: UserName) -> String {
        let notice = share.notice
        let stage: Int = (isPending ?? (share.state == .pending)) ? 1 : 0
        let list: String = notice.recipient == user ? "" : notice.recipient.text
        let age = Self.digits(~UInt64(bitPattern: share.recorded.milliseconds))
        let number = Self.digits(notice.item.number.rawValue)
        return "\(stage)!\(list)!\(notice.sharedBy.text)!_\(age)\(notice.item.drive.text)!\(number)"
    }

    func contains(_ rank: String) -> Bool {
        rank <= self.end && !self.cuts.contains { rank > $0 && Self.run($0) == Self.run(rank) }
    }

    /// Returns whether the page has the whole list of a recipient.
    func covers(_ recipient: UserName, for user: UserName) -> Bool {
        let start = "1!\(recipient == user ? "" : recipient.text)!"
        return self.end == Self.noEnd && !self.cuts.contains { $0.hasBytePrefix(start) }
    }

    private static func run(_ rank: String) -> Substring { rank.prefix { $0 != "_" } }

    private static func digits(_ value: UInt64) -> String {
        let text = String(value, radix: 16)
        return String(repeating: "0", count: 16 - text.utf8.count) + text
    }
}

extension KeySuffix {
    /// Splits a cursor of the form `name:hex` or `name:hex:rest`.
    static func parse(cursor text: String) -> (name: String, key: KeySuffix?, rest: String)? {
        let parts = text.utf8.split(separator: UInt8(ascii: ":"), omittingEmptySubsequences: false)
            .map { String(repairing: Array($0)) }
        guard (2...3).contains(parts.count), let key = Hex.decode(parts[1]),
            key.count <= CatalogLimits.objectKeyBytes.upperBound
        else { return nil }
        return (parts[0], key.isEmpty ? nil : KeySuffix(key), parts.count == 3 ? parts[2] : "")
    }
}
