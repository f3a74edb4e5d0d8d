import Catalog
import IORuntime
import PeerTransport
import Primitives
import Wire

/// Asks a group's leader to propose a command on a user's behalf. The leader verifies the user's
/// token itself, so an edge can act only for users who send it requests.
@Wire package struct UserCommandRequest: LeaderCall {
    package typealias Answer = UserCommandAnswer
    package static let kind = MetaCallKind.userCommand

    package let group: GroupID
    /// A `BearerToken`.
    @Limit(Self.secretLimitBytes) package let secret: String
    /// An encoded `CatalogCommand`.
    @Limit(PeerLimits.bodyLimitBytes) package let command: [UInt8]
    /// See `CommandDeadline`.
    package let deadline: Timestamp?

    private static let secretLimitBytes = 256
}

/// The response to a command submitted on a user's behalf.
@Wire package enum UserCommandAnswer: WireMessage, Equatable {
    @Tag(1) case decided(CommandResult)
    /// The token is invalid, or its user may not run the command.
    @Tag(2) case forbidden
}
