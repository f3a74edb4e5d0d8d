import Primitives
import Wire

/// The principal of a drive request: a user, their teams, and the scope of their session or link.
///
/// The edge supplies these from a cache that is at most one second old. The drive's group
/// authorizes the request from the subject alone. So only a credential may create one, for its own
/// holder, which `StyleTests` enforces. What the system must know, it asks with `OwnerQueries`.
@Wire public struct Subject: WireMessage, Equatable {
    @Label("_") public let user: UserName
    @Limit(CatalogLimits.teamsPerUser) public var teams: [Membership] = []
    /// The scope, or `nil` if the session has all of the user's permissions.
    public var scope: AccessScope?
    /// The origin of the request, or `nil` if it isn't audited.
    public var origin: RequestOrigin?
    /// The lock tokens that the request presents, at most `CatalogLimits.lockTokensPerRequest`.
    @Limit(CatalogLimits.lockTokensPerRequest) public var lockTokens: [LockToken] = []
    /// The token with which a sync client lets a later `FenceWriter` cancel the request.
    public var fencingToken: FencingToken?
    /// The share link through which the request came, if any.
    public var link: TokenHash?
    /// Whether the request is a rewind, a cleanup or a move. An owner's is no `MassChange`.
    public var isHarmless = false
    /// The job that makes the request, if the drive should mark what it creates. See `JobMark`.
    public var job: UInt64?

    /// The names whose grants apply: the user's and their teams'.
    public var recipients: [UserName] { [self.user] + self.teams.map(\.team) }

    /// Returns whether the user is this owner, or a manager of this team.
    public func manages(_ owner: OwnerID) -> Bool { self.role(inDriveOf: owner) == .manager }

    /// Returns the role that the user has without any grant, as the owner or in the owning team.
    func role(inDriveOf owner: OwnerID) -> DriveRole? {
        self.user.owner == owner ? .manager : self.teams.first { $0.team.owner == owner }?.role
    }
}

/// A subject, or a user name, which stands for that user without teams or scope.
public protocol SubjectConvertible {
    var subject: Subject { get }
}

/// Makes a derived initializer take `some SubjectConvertible` for the property `subject`.
@attached(peer)
macro Convertible() = #externalMacro(module: "Macros", type: "MarkerMacro")

extension Subject: SubjectConvertible {
    public var subject: Subject { self }
}

extension UserName: SubjectConvertible {
    public var subject: Subject { Subject(self) }
}
