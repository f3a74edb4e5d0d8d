import Primitives
import Wire

/// A user's role in a team. It applies to the drives that the team owns. Items shared with the team
/// are equally accessible to all members.
@Wire public struct Membership: WireMessage, Equatable {
    @Label("_") public let role: DriveRole
    @Label("in") public let team: UserName
}
