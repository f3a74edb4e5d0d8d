/// The rule by which a request for a bucket was denied.
public enum BucketDenial: Equatable, Sendable {
    /// The access key is limited to other buckets, keys or actions.
    case outsideKeyScope
    case retentionBelowDefault
    /// No policy can give this action to anybody else.
    case ownerOnly
    /// A later release has stored the policy, which may have a Deny.
    case unreadablePolicy
    /// A Deny applies. Statements count from 1, and `sid` is empty if the statement has none.
    case statement(number: Int, sid: String)
    /// The policy has exceeded its `MatchBudget`.
    case policyTooComplex
    /// The request is anonymous, and the action needs an account whatever the policy says.
    case needsAccount
    /// The bucket's own public access block overrides what its policy or an ACL allows.
    case publicAccessBlocked
    /// The `LinkRules` override what the policy or an ACL allows.
    case linkRules
    case nothingAllows
    /// The bucket is a drive, on whose root the requester lacks this role.
    case needsRole(DriveRole)
    case ownerInactive
    /// The request names another owner than the bucket has.
    case otherOwner
    /// The object doesn't exist. Without permission to list the bucket, that is 403, not 404.
    case missingAndUnlistable
}

extension BucketDenial: CustomStringConvertible {
    public var description: String {
        switch self {
        case .outsideKeyScope: "the access key's scope doesn't cover it"
        case .retentionBelowDefault: "the retention is below the bucket's default"
        case .ownerOnly: "only the bucket's owner may do that"
        case .unreadablePolicy: "this release can't read the bucket's policy"
        case .statement(let number, let sid):
            "statement \(number)\(sid.isEmpty ? "" : " (\(sid))") of the bucket's policy denies it"
        case .policyTooComplex: "the bucket's policy is too complex to evaluate for this request"
        case .needsAccount: "anonymous requests may never do that"
        case .publicAccessBlocked: "the bucket blocks public access"
        case .linkRules: "the administrators' rules for links forbid public access"
        case .nothingAllows: "neither ownership, a team, the bucket's policy nor an ACL allows it"
        case .needsRole(let role): "it needs the \(role) role on the whole drive"
        case .ownerInactive: "the bucket's owner is disabled or suspended"
        case .otherOwner: "the bucket has another owner than the request expects"
        case .missingAndUnlistable: "the object doesn't exist, and the requester may not list it"
        }
    }
}
