import Catalog
import Primitives

/// An unguessable lock token. It encodes the user and the item, so that an edge that has lost the
/// lock can recover it when the holder returns.
///
/// The format is `opaquelocktoken:UUID/USER/ITEM-SECONDS-KIND` (RFC 4918 §6.5 and appendix C).
package struct LockToken: Equatable {
    private static let scheme = "opaquelocktoken:"

    package let text: String
    package let user: UserName
    package let item: ItemNumber
    /// The time of creation, in whole seconds.
    package let granted: Timestamp
    package let isDeep: Bool
    package let isShared: Bool

    /// Creates a token from 16 random bytes.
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

    /// Parses a token. Returns `nil` if Holdfast didn't issue it.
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
