import OrderedStorage
import Primitives
import Wire

/// An entry in a user's list of items shared with them. It is informational: the drive's group
/// authorizes all access.
package struct Share: Equatable, Sendable {
    /// The most recent notice.
    package let notice: ShareNotice
    package let recorded: Timestamp
    /// When the user lost access. The row is kept for 90 days, so that sync clients learn to remove
    /// their copies.
    package let revoked: Timestamp?
    /// The recipient's answer. In a team's row it applies to the members who haven't answered.
    package var state: ShareState
    /// The answers of a team's members, oldest first.
    var answers: [Answer] = []

    struct Answer: Equatable {
        let member: UserName
        let isDeclined: Bool
    }

    /// Leaves space for former members. Beyond it, the oldest answer is forgotten.
    static let maxAnswers = 2 * CatalogLimits.usersPerTeam

    /// Returns the share with one user's answer as its state.
    fileprivate func resolved(for user: UserName) -> Share {
        var share = self
        if let answer = self.answers.last(where: { $0.member == user }) {
            share.state = answer.isDeclined ? .declined : .accepted
        }
        share.answers = []
        return share
    }
}

/// Whether a user wants a share on their devices. It doesn't affect their access.
///
/// Raw values are stored and never change. The files API exposes the case names.
package enum ShareState: UInt8, CaseIterable, Sendable {
    case accepted = 0
    case declined = 1
    /// The user hasn't answered yet.
    case pending = 2
}

/// The items shared with each user or team.
enum ShareRows: SlotRowKind {
    static let section: UInt8 = 26
    static let firstByte: CatalogKeys.Kind? = .share
    static let isIndexed = true

    static func expiry(of value: [UInt8]) throws(FormatError) -> Lifespan? {
        try Share(decoding: value).revoked.map {
            Lifespan(from: $0, for: CatalogLimits.itemTombstoneLifetime)
        }
    }
}

/// Returns one page of the items shared with a user, including recently revoked ones.
package struct SharesQuery: PagedQuery {
    package static let rules = QueryRules(tag: 71, answerTag: 71, mayAnswerFromMemory: false)

    /// The user or team that the items are shared with.
    package let user: UserName
    /// The user whose answers determine the shares' states.
    package let member: UserName
    package var after: KeySuffix?
    /// At most `CatalogLimits.listPage`.
    package let limit: Int

    package init(
        with user: UserName, for member: UserName? = nil, after: KeySuffix? = nil,
        limit: Int = CatalogLimits.listPage
    ) {
        self.user = user
        self.member = member ?? user
        self.after = after
        self.limit = limit
    }

    package var slot: Slot? { self.user.slot }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<Page<Share, KeySuffix>> {
        let prefix = CatalogKeys.shares(with: self.user)
        return .found(
            try PageBudget(self.limit, in: view).page(at: prefix, after: self.after?.bytes) {
                (row) throws(StoreError) in
                try row.decoded(as: Share.self).resolved(for: self.member)
            })
    }
}

extension Share: WireMessage {
    /// Version 2 appends `answers`, and is written only if there are any.
    private static let formatVersion: UInt8 = 2

    package func encode(into writer: inout ByteWriter) {
        writer.write(self.answers.isEmpty ? 1 : Self.formatVersion)
        writer.write(self.notice)
        writer.write(self.recorded)
        writer.writeOptional(self.revoked) { $0.write($1) }
        writer.write(self.state.rawValue)
        guard !self.answers.isEmpty else { return }
        writer.writeArray(self.answers) {
            $0.write($1.member)
            $0.write($1.isDeclined)
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let version = try reader.readVersion(upTo: Self.formatVersion)
        self.notice = try ShareNotice(from: &reader)
        self.recorded = try reader.readTimestamp()
        self.revoked = try reader.readOptional { (reader) throws(FormatError) in
            try reader.readTimestamp()
        }
        let at = reader.offset
        guard let state = ShareState(rawValue: try reader.read()) else {
            throw .invalid(field: "share state", offset: at)
        }
        self.state = state
        guard version >= 2 else { return }
        self.answers = try reader.readArray(field: "answers", limit: Self.maxAnswers) {
            (reader) throws(FormatError) in
            Answer(member: try UserName(from: &reader), isDeclined: try reader.readBool())
        }
    }
}

extension SharesQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.user)
        writer.write(self.member)
        writer.writeOptionalMessage(self.after)
        writer.write(UInt32(self.limit))
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            with: try UserName(from: &reader), for: try UserName(from: &reader),
            after: try reader.readOptionalMessage(),
            limit: try reader.readPageLimit(CatalogLimits.listPage))
    }
}
