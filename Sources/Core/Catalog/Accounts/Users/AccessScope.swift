import Primitives
import Wire

/// An upper bound on the permissions of a session or link, regardless of its user's.
@Wire public struct AccessScope: WireMessage, Equatable {
    /// The strongest role allowed.
    @Label("_") public let role: DriveRole
    /// The subtree that may be accessed, or `nil` for all drives.
    @Label("on") public private(set) var item: DriveItem?
}
