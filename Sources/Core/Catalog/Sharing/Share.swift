package import OrderedStorage
package import Primitives
internal import Wire

/// An entry in a user's list of items shared with them. It is informational: the drive's group
/// authorizes all access.
package struct Share: Equatable, Sendable {
    /// The most recent notice.
    package let notice: ShareNotice
    package let recorded: Timestamp
    /// When the user lost access. The row is kept for 90 days, so that sync clients learn to remove
    /// their copies.
    package let revoked: Timestamp?
    /// Whether the user has hidden the item from their list.
    package internal(set) var isHidden: Bool
}

/// The items shared with each user or team.
enum ShareRows: SlotRowKind {
    static let section: UInt8 = 26
    static let firstByte: CatalogKeys.Kind? = .share
    static let isIndexed = true

    static func expiry(of value: [UInt8]) throws(FormatError) -> Timestamp? {
        try Share(decoding: value).revoked.map { $0 + CatalogLimits.itemTombstoneLifetime }
    }
}

/// Returns one page of the items shared with a user, including recently revoked ones.
package struct SharesQuery: Query {
    package static let rules = QueryRules(tag: 71, answerTag: 71, mayAnswerFromMemory: false)

    package let user: UserName
    /// The previous page's last item, or `nil` for the first page.
    package let after: DriveItem?
    /// At most `CatalogLimits.listPage`.
    package let limit: Int

    package init(
        with user: UserName, after: DriveItem? = nil, limit: Int = CatalogLimits.listPage
    ) {
        self.user = user
        self.after = after
        self.limit = limit
    }

    package var slot: Slot? { self.user.slot }

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<[Share]> {
        let cursor = view.scan(
            CatalogFamilies.rows, KeyRange(prefix: CatalogKeys.shares(with: self.user)))
        if let after { cursor.seek(CatalogKeys.share(of: after, with: self.user) + [0]) }
        var shares: [Share] = []
        while shares.count < self.limit, let row = try cursor.next() {
            shares.append(try CatalogView.decode(row.value, of: CatalogFamilies.rows, row.key))
        }
        return .found(shares)
    }

    package static func write(_ answer: [Share], into writer: inout ByteWriter) {
        writer.writeMessages(answer)
    }

    package static func readAnswer(from reader: inout ByteReader) throws(FormatError) -> [Share] {
        try reader.readMessages(field: "shares", limit: CatalogLimits.listPage)
    }
}

extension Share: WireMessage {
    private static let formatVersion: UInt8 = 1

    package func encode(into writer: inout ByteWriter) {
        writer.write(Self.formatVersion)
        writer.write(self.notice)
        writer.write(self.recorded)
        writer.writeOptional(self.revoked) { $0.write($1) }
        writer.write(self.isHidden)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(Self.formatVersion)
        self.init(
            notice: try ShareNotice(from: &reader), recorded: try reader.readTimestamp(),
            revoked: try reader.readOptional { (reader) throws(FormatError) in
                try reader.readTimestamp()
            },
            isHidden: try reader.readBool())
    }
}

extension SharesQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.user)
        writer.writeOptionalMessage(self.after)
        writer.write(UInt32(self.limit))
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            with: try UserName(from: &reader), after: try reader.readOptionalMessage(),
            limit: try reader.readPageLimit(CatalogLimits.listPage))
    }
}
