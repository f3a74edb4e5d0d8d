import OrderedStorage
import Primitives
import Wire

/// Leads from an identity at the single sign-on provider to its user. See ops/design/sign-on.md.
///
/// The user's row may be in another group, so a crash can fall between writing the two. A claim
/// therefore counts only while that user's row agrees, and is never deleted, only replaced. All
/// claims are in `AccountPolicy.slot`.
@Wire public struct IdentityClaim: WireMessage, Equatable {
    public static let maxSignIns = 100

    public internal(set) var user: UserName
    /// The latest sign-ins, oldest first.
    @Limit(Self.maxSignIns) public internal(set) var signIns: [SignIn] = []

    @Wire public struct SignIn: WireMessage, Equatable {
        public let nonce: TokenHash
        /// A random number that tells the leader's own retries from a replay.
        public let attempt: UInt64
        /// The hash of the provider's session ID, by which a logout may name the user.
        public let session: TokenHash?
        public internal(set) var time = Timestamp(milliseconds: 0)
    }
}

/// Spends an ID token's nonce, and claims its identity for a user, unless the claim has changed
/// since the caller read it.
///
/// Spending the nonce keeps anyone from signing in with the same token again. The condition keeps
/// an identity from getting two accounts: if two first sign-ins find no claim, and choose the names
/// ada and ada-2, the second gets `nameTaken`. So does one that has read a new claim for ada, whom
/// the first may still be about to create or link.
@Wire public struct ClaimIdentity: Command {
    public static let rules = CommandRules(
        tag: 98, scope: .dataGroups, proposer: .metaNode, isIdempotent: true)

    /// How long a nonce is kept at least. No token is accepted for so long.
    private static let nonceLifetime = Duration.seconds(900)
    /// How long no new user replaces another sign-in's claim. That sign-in gives up sooner.
    private static let holdTime = Duration.seconds(30)

    @Label("_") public let id: TokenHash
    @Label("for") public let user: UserName
    /// The user in the claim that the caller read, or `nil` if there was none.
    @Label("replacing") public let previous: UserName?
    public let signIn: IdentityClaim.SignIn
    /// Whether the user is yet to be created.
    public var isCreation = false

    public enum Outcome: UInt8, CommandOutcome {
        case identityClaimed = 133
        case nameTaken = 49
        case nonceSpent = 134
        /// The identity has signed in too often for another nonce to be kept.
        case limitReached = 5
    }

    public var slot: Slot? { AccountPolicy.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let key = Tables.identityClaims[AccountPolicy.slot, self.id.sha256]
        var claim = try entry.view.get(key) ?? IdentityClaim(user: self.user)
        guard claim.user == self.previous || claim.user == self.user else { return .nameTaken }
        if self.isCreation, claim.user != self.user, let last = claim.signIns.last,
            last.nonce != self.signIn.nonce,
            (.zero..<Self.holdTime).contains(entry.clock.age(of: last.time))
        {
            return .nameTaken
        }
        if let earlier = claim.signIns.first(where: { $0.nonce == self.signIn.nonce }) {
            guard earlier.attempt == self.signIn.attempt else { return .nonceSpent }
        } else {
            if claim.signIns.count == IdentityClaim.maxSignIns {
                // Forgetting a nonce while its token is valid would allow a replay, so refuse
                // instead. A negative age means that the clock was set back. Refusing then would
                // lock the user out until it has caught up.
                let age = entry.clock.age(of: claim.signIns.removeFirst().time)
                if (.zero..<Self.nonceLifetime).contains(age) { return .limitReached }
            }
            var signIn = self.signIn
            signIn.time = entry.now
            claim.signIns.append(signIn)
        }
        claim.user = self.user
        try entry.set(key, to: claim)
        return .identityClaimed
    }
}

/// Returns the user who last claimed an identity, by its ID or by one of its provider's sessions.
@Wire public struct IdentityClaimQuery: Query {
    public static let rules = QueryRules(tag: 97, mayAnswerFromMemory: false)

    @Label("_") public let hash: TokenHash

    public var slot: Slot? { AccountPolicy.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<UserName> {
        // Try the hash as a session's, and then as an identity's. They can't be confused, since the
        // hashed text begins with the name of the token's field.
        let rows = Tables.identitiesBySession.prefix(AccountPolicy.slot, self.hash.sha256)
        let id = try view.scan(rows).next()?.fields().2 ?? self.hash.sha256
        return try view.get(Tables.identityClaims[AccountPolicy.slot, id]).map { .found($0.user) }
            ?? .absent
    }
}
