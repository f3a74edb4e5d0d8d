package import OrderedStorage
package import Primitives
internal import Wire

/// An item that is shared with a user, as the user's group knows it. The drive's group decides what the user
/// may do.
package struct Share: Equatable, Sendable {
    /// The latest one.
    package let notice: ShareNotice
    package let recorded: Timestamp
    /// When the user lost the role. Devices that keep a copy of the item learn from this that they must remove
    /// it, so the row stays for 90 days.
    package let ended: Timestamp?
    /// The user doesn't want to see it in their list.
    package internal(set) var isHidden: Bool
}

/// What is shared with users.
enum ShareRows: SlotRowKind {
    static let section: UInt8 = 26
    static let firstByte: CatalogKeys.Kind? = .share
    static let leavesTraces = true

    static func end(of value: [UInt8]) throws(FormatError) -> Timestamp? {
        try Share(decoding: value).ended.map { $0 + CatalogLimits.itemTombstoneLifetime }
    }
}

/// Asks for one page of what is shared with a user, or was until lately.
package struct SharesQuery: Query {
    package static let rules = QueryRules(tag: 71, answerTag: 71, mayAnswerFromMemory: false)

    package let user: UserName
    /// The last item of the page before; nil: the first page.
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
        writer.writeOptional(self.ended) { $0.write($1) }
        writer.write(self.isHidden)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(Self.formatVersion)
        self.init(
            notice: try ShareNotice(from: &reader), recorded: try reader.readTimestamp(),
            ended: try reader.readOptional { (reader) throws(FormatError) in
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
