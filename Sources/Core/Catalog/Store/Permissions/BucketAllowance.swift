import Primitives

/// The rule by which a request for a bucket is allowed.
public enum BucketAllowance: Equatable, Sendable, CustomStringConvertible {
    case owner
    case owningTeam(OwnerID, role: DriveRole)
    /// An Allow applies. Statements count from 1, and `sid` is empty if the statement has none.
    case statement(number: Int, sid: String)
    case acl

    public var description: String {
        switch self {
        case .owner: "the requester is the owner"
        case .owningTeam(let team, let role):
            "the requester has the \(role) role in the team \(team), which owns the bucket"
        case .statement(let number, let sid):
            "statement \(number)\(sid.isEmpty ? "" : " (\(sid))") of the bucket's policy allows it"
        case .acl: "the ACL public-read allows it"
        }
    }
}
