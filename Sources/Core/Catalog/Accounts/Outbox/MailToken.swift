import OrderedStorage
import Primitives
import Wire

/// What a token in a mail allows. It ends when the user's password or address changes.
@Wire public struct MailToken: WireMessage, Equatable {
    /// Raw values are stored and never change.
    public enum Purpose: UInt8, CaseIterable, WireMessage {
        /// Stands for the pending `Invitation`.
        case invitation = 1
        case reset = 2
        case confirmation = 3

        public var lifetime: Duration {
            switch self {
            case .invitation: .seconds(7 * 86_400)
            case .reset: .seconds(3_600)
            case .confirmation: .seconds(86_400)
            }
        }
    }

    /// More than `MailContent.rateLimit` lets a user get within the tokens' lifetimes.
    static let maxPerUser = 128

    public let purpose: Purpose
    public let user: UserName
    public let address: EmailAddress
    /// See `QueuedMail.epoch`.
    let epoch: UInt32
    let expires: Timestamp

    func isValid(for user: User, at now: Timestamp) -> Bool {
        user.name == self.user && user.sessionEpoch == self.epoch && self.expires > now
            && user.allows(.token(self.purpose), to: self.address)
            && (self.purpose != .invitation || user.invitation.map { $0.expires > now } == true)
    }
}

/// Stores the hash of the token that the leader is about to send in a mail.
@Wire public struct IssueMailToken: Command {
    public static let rules = CommandRules(
        tag: 25, scope: .dataGroups, proposer: .leader, isIdempotent: true)

    @Label("_") public let hash: TokenHash
    @Label("for") public let mail: QueuedMail

    public enum Outcome: UInt8, CommandOutcome {
        case tokenIssued = 106
        /// The token wouldn't be valid.
        case mailRefused = 103
    }

    public var slot: Slot? { self.mail.user.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let mail = self.mail
        guard case .token(let purpose) = mail.content, try entry.view.contains(mail.key),
            let user = try entry.view.users.user(mail.user)
        else { return .mailRefused }
        let token = MailToken(
            purpose: purpose, user: mail.user, address: mail.recipient, epoch: mail.epoch,
            expires: entry.now + purpose.lifetime)
        guard token.isValid(for: user, at: entry.now) else { return .mailRefused }
        try entry.set(Tables.mailTokens[mail.user.slot, self.hash.sha256], to: token)
        return .tokenIssued
    }
}

/// Looks up a token from a mail. The result is absent unless it is valid.
@Wire public struct MailTokenQuery: Query {
    public static let rules = QueryRules(tag: 21, mayAnswerFromMemory: true)

    @Label("_") public let hash: TokenHash
    @Label("in") public let tokenSlot: Slot

    public var slot: Slot? { self.tokenSlot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<MailToken> {
        guard let token = try view.get(Tables.mailTokens[self.tokenSlot, self.hash.sha256]),
            let user = try view.users.user(token.user), let now = try view.applied()?.time,
            token.isValid(for: user, at: now)
        else { return .absent }
        return .found(token)
    }
}
