import Catalog
import Primitives

/// The name of a lock, which nobody can guess. It says who has locked what, so that an edge which has forgotten the lock can
/// take it up again when its holder comes back.
///
/// `opaquelocktoken:UUID/USER/ITEM-SECONDS-KIND` (RFC 4918 §6.5 and appendix C).
package struct LockToken: Equatable {
    private static let scheme = "opaquelocktoken:"

    package let text: String
    package let user: UserName
    package let item: ItemNumber
    /// In seconds.
    package let granted: Timestamp
    package let isDeep: Bool
    package let isShared: Bool

    /// - Parameter random: 16 bytes.
    package init(
        _ random: [UInt8], of user: UserName, on item: ItemNumber, at time: Timestamp,
        isDeep: Bool, isShared: Bool
    ) {
        var rest = Hex.encode(random)[...]
        let uuid = [8, 4, 4, 4, 12].map { count in
            defer { rest = rest.dropFirst(count) }
            return String(rest.prefix(count))
        }.joined(separator: "-")
        let seconds = time.milliseconds / 1_000
        self.text =
            "\(Self.scheme)\(uuid)/\(user)/\(item)-\(seconds)-\(isDeep ? "deep" : "flat")"
            + (isShared ? "-shared" : "")
        self.user = user
        self.item = item
        self.granted = Timestamp(milliseconds: seconds * 1_000)
        self.isDeep = isDeep
        self.isShared = isShared
    }

    /// Nil if it is none of ours.
    package init?(_ text: String) {
        let parts = text.splitBytes(separator: "/", omittingEmptySubsequences: false)
        guard text.hasPrefix(Self.scheme), parts.count == 3,
            let user = UserName(String(parts[1]))
        else { return nil }
        let words = parts[2].split(separator: "-", omittingEmptySubsequences: false)
        guard (3...4).contains(words.count), let item = ItemNumber(text: words[0]),
            let seconds = UInt32(words[1]), ["deep", "flat"].contains(words[2]),
            words.count == 3 || words[3] == "shared"
        else { return nil }
        self.text = text
        self.user = user
        self.item = item
        self.granted = Timestamp(milliseconds: Int64(seconds) * 1_000)
        self.isDeep = words[2] == "deep"
        self.isShared = words.count == 4
    }
}
