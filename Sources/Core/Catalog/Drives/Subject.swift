import Primitives
import Wire

/// The principal of a drive request: a user, their teams, and the scope of their session or link.
///
/// The edge supplies these from a cache that is at most one second old. The drive's group
/// authorizes the request from the subject alone.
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

    /// The names whose grants apply: the user's and their teams'.
    public var recipients: [UserName] { [self.user] + self.teams.map(\.team) }

    /// Returns whether the user is this owner, or a manager of this team.
    public func manages(_ owner: OwnerID) -> Bool { self.role(inDriveOf: owner) == .manager }

    /// Returns the role that the user has without any grant, as the owner or in the owning team.
    func role(inDriveOf owner: OwnerID) -> DriveRole? {
        self.user.owner == owner ? .manager : self.teams.first { $0.team.owner == owner }?.role
    }
}

/// A user's role in a team. It applies to the drives that the team owns. Items shared with the team
/// are equally accessible to all members.
@Wire public struct Membership: WireMessage, Equatable {
    @Label("_") public let role: DriveRole
    @Label("in") public let team: UserName
}

/// An upper bound on the permissions of a session or link, regardless of its user's.
@Wire public struct AccessScope: WireMessage, Equatable {
    /// The strongest role allowed.
    @Label("_") public let role: DriveRole
    /// The subtree that may be accessed, or `nil` for all drives.
    @Label("on") public private(set) var item: DriveItem?
}

/// The origin of a request, for the audit log.
@Wire public struct RequestOrigin: WireMessage, Equatable {
    /// The client's network address.
    @Limit(CatalogLimits.addressBytes) public let address: String
    /// The label of the session or link.
    @Limit(CatalogLimits.userLabelBytes) public let label: String

    static let maxDeviceBytes = 80

    /// The label, shortened for lists and notifications.
    var device: String { self.label.prefix(bytes: Self.maxDeviceBytes) }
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
