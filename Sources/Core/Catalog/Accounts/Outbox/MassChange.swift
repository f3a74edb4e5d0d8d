import Primitives
import Wire

/// What a warning says about a device that has overwritten or deleted a large share of a drive.
@Wire public struct MassChange: WireMessage, Equatable {
    /// The `VersionID.position` at which its `ChangeStreak` began.
    let id: UInt64
    @Limit(RequestOrigin.maxDeviceBytes) public let device: String
    /// The last time before it began.
    public let before: Timestamp
    public let changed: UInt64
    public let deleted: UInt64
}
