import Primitives
import Signing

/// Decides every request for a bucket, whatever its API. See `ops/design/buckets.md`.
///
/// The first of these rules that applies decides:
///
/// 1. A key's scope denies whatever lies outside it, even to the owner. A retention that conflicts
///    with the bucket's default is denied too.
/// 2. The owner is allowed actions of the kind `.own` whatever the policy says.
/// 3. In a drive, everyone else needs a role.
/// 4. A Deny statement denies, and so does a policy that can't be parsed or evaluated.
/// 5. The owner is allowed. So is a user or team that an Allow statement names, unless the policy
///    is public and the bucket restricts public policies.
/// 6. An Allow for everyone, or an ACL, allows unless public access is blocked.
///
/// For example, if a policy allows everyone to read `photos/*` and denies everyone
/// `photos/private/*`, not even the owner can read `photos/private/a.jpg`.
public final class BucketPermissions: Sendable {
    public enum Decision: Equatable, Sendable {
        case denied(BucketDenial)
        /// The requester is the owner or in the owning team, or the policy names them.
        case allowed
        /// Allowed by a statement for everyone, or by an ACL.
        case allowedPublicly
        /// The bucket is another owner's drive, on whose root the requester needs this role.
        case needsRole(DriveRole)

        public var denial: BucketDenial? { if case .denied(let rule) = self { rule } else { nil } }
    }

    public let bucket: Bucket
    private let policy: BucketPolicy?

    /// - Parameter earlier: The same bucket's last permissions, whose parsed policy may be reused.
    public init(_ bucket: Bucket, after earlier: BucketPermissions? = nil) {
        self.bucket = bucket
        self.policy = bucket.settings.policy.flatMap { text in
            earlier?.bucket.settings.policy?.utf8.elementsEqual(text.utf8) == true
                ? earlier?.policy : try? BucketPolicy(text, of: bucket.name)
        }
    }

    /// Whether the policy or the bucket's ACL allows anything to strangers.
    public var isPublic: Bool {
        let settings = self.bucket.settings
        return self.policy?.isPublic == true && !self.isRestricted
            || settings.isListable && settings.honorsACLs
    }

    /// Whether equal requests may get different decisions, so that none may be cached.
    public var hasConditions: Bool { self.policy?.keys.isEmpty == false }

    /// Whether a request that is denied behind a cache node may be allowed at an edge.
    public var dependsOnClient: Bool {
        self.policy?.keys.isDisjoint(with: ConditionKey.ofClient) == false
    }

    /// Whether any statement allows everyone to delete something.
    public var mayLetStrangersDelete: Bool {
        self.policy?.statements.contains {
            $0.isAllow && $0.isForEveryone
                && !$0.actions.isDisjoint(with: [.deleteObject, .deleteObjectVersion])
        } == true
    }

    private var isRestricted: Bool {
        self.bucket.settings.publicAccessBlock?.restrictsPolicy == true
            && self.policy?.isPublic == true
    }

    /// Returns whether the decision may depend on `AccessRequest.existing`.
    public func needsObject(for request: AccessRequest) -> Bool {
        guard request.key != nil, !self.bucket.isDrive, request.action != .putObject,
            request.action != .deleteObject
        else { return false }
        if self.policy?.keys.contains(.existingTag) == true { return true }
        if request.action == .putObjectRetention { return !self.respectsDefault(request) }
        return request.user != self.bucket.owner && request.action == .getObject
            && self.bucket.settings.honorsACLs && self.decide(request).denial != nil
    }

    /// Decides a request within a budget of its own.
    public func decide(_ request: AccessRequest) -> Decision {
        var budget = MatchBudget()
        return self.decide(request, within: &budget)
    }

    /// Decides a request and the read that it implies. A policy that exceeds the budget denies it.
    public func decide(_ request: AccessRequest, within budget: inout MatchBudget) -> Decision {
        let decision = self.decideAction(request, &budget)
        guard decision.denial == nil, let read = request.impliedRead else { return decision }
        // A write with `If-Match` reveals whether the object has that ETag. Without this, a user
        // who may only write could test guesses about its content.
        let reading = self.decideAction(read, &budget)
        return reading.denial != nil || reading == .allowedPublicly ? reading : decision
    }

    /// Returns whether nothing that concerns the other keys of a request's batch has changed since
    /// it was decided as `old`. The objects themselves aren't compared.
    public func decidesAlike(
        _ request: AccessRequest, as old: AccessRequest, by earlier: BucketPermissions
    ) -> Bool {
        let (now, then) = (self.bucket, earlier.bucket)
        guard now.version == then.version, now.owner == then.owner,
            (now.settings.policy ?? "").hasSameBytes(as: then.settings.policy ?? ""),
            now.settings == then.settings, request.teams == old.teams,
            request.allowsPublicAccess == old.allowsPublicAccess
        else { return false }
        // The settings are the same, but time has passed, which may have changed a condition.
        var budget = MatchBudget.unlimited
        return (self.policy?.statements ?? []).flatMap(\.conditions).allSatisfy { condition in
            guard ConditionKey.ofTime.contains(condition.key) else { return true }
            let held = condition.holds(for: old, &budget)
            return condition.holds(for: request, &budget) == held
        }
    }

    /// Returns the rule by which `decide` allows a request's action, or `nil` if none does.
    public func allowance(of request: AccessRequest) -> BucketAllowance? {
        var (budget, rule) = (MatchBudget(), BucketAllowance?.none)
        return self.decideAction(request, &budget) { rule = $0 }.denial == nil ? rule : nil
    }

    /// A key's scope and a Deny come first, then ownership, an Allow and ACLs.
    ///
    /// - Parameter note: Gets the rule that allows the request, unless the result is a denial.
    private func decideAction(
        _ request: AccessRequest, _ budget: inout MatchBudget,
        note: (BucketAllowance) -> Void = { _ in }
    ) -> Decision {
        guard request.scope?.covers(request, in: self.bucket.name) != false else {
            return .denied(.outsideKeyScope)
        }
        guard request.action != .putObjectRetention || self.respectsDefault(request) else {
            return .denied(.retentionBelowDefault)
        }
        let (isOwner, settings) = (self.actsAsOwner(request), self.bucket.settings)
        if isOwner, let role = request.role(in: self.bucket) {
            let owner = self.bucket.owner
            note(request.user == owner ? .owner : .owningTeam(owner, role: role))
        }
        if isOwner, settings.policy == nil || request.action.kind == .own { return .allowed }
        if self.bucket.isDrive { return Self.decideInDrive(request) }
        guard request.action.kind != .own else { return .denied(.ownerOnly) }
        // The stored policy couldn't be parsed. Treating it as absent would ignore its Denies.
        guard (settings.policy == nil) == (self.policy == nil) else {
            return .denied(.unreadablePolicy)
        }

        let resource =
            Array(self.bucket.name.text.utf8) + (request.key.map { [0x2f] + $0.utf8 } ?? [])
        let statements = (self.policy?.statements ?? []).enumerated().filter {
            $0.element.applies(to: request, on: resource, &budget)
        }
        // Once the budget has run out, statements no longer match, so a Deny may be missing.
        guard !budget.isExhausted else { return .denied(.policyTooComplex) }
        if let deny = statements.first(where: { !$0.element.isAllow }) {
            return .denied(.statement(number: deny.offset + 1, sid: deny.element.sid))
        }
        if isOwner { return .allowed }
        let allows = self.isRestricted ? [] : statements
        let named = allows.first { $0.element.names(request) }
        let allow = named ?? allows.first
        note(allow.map { .statement(number: $0.offset + 1, sid: $0.element.sid) } ?? .acl)
        if named != nil { return .allowed }

        let isAllowedByACL =
            request.action == .getObject && request.existing?.isPublic == true
            || request.action.kind == .list && settings.isListable
        guard !allows.isEmpty || isAllowedByACL && settings.honorsACLs else {
            // Only Allow statements are left here, so any of them was overruled by a block.
            let isBlocked = !statements.isEmpty || isAllowedByACL
            return .denied(isBlocked ? .publicAccessBlocked : .nothingAllows)
        }
        // `s3:*` for everyone must not hand the bucket, or its locks, to anonymous clients.
        let needsUser = request.action.kind == .administer || request.action == .putObjectRetention
        guard request.user != nil || !needsUser else { return .denied(.needsAccount) }
        return request.allowsPublicAccess ? .allowedPublicly : .denied(.linkRules)
    }

    /// Returns whether the requester is the owner, or has enough of a role in the owning team.
    private func actsAsOwner(_ request: AccessRequest) -> Bool {
        if request.user == self.bucket.owner { return true }
        // A signed URL acts as the owner, so it would outlast its creator's membership.
        guard request.action != .manageSignedURLs, let role = request.role(in: self.bucket) else {
            return false
        }
        return role >= request.effectiveAction.minRole
    }

    private static func decideInDrive(_ request: AccessRequest) -> Decision {
        guard request.user != nil else { return .denied(.needsAccount) }
        if request.action == .listBucketMultipartUploads { return .needsRole(.editor) }
        switch request.action.kind {
        case .probe, .list, .read: return .needsRole(.viewer)
        case .upload, .modify: return .needsRole(.editor)
        case .administer, .own: return .denied(.ownerOnly)
        }
    }
}
