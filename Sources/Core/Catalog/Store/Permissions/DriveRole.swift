import Primitives
import Wire

/// A user's permissions on an item and its descendants. Raw values are stored and never change.
public enum DriveRole: UInt8, CaseIterable, Comparable, WireMessage {
    /// Can add files to a folder, but can't see its contents.
    case uploader = 2
    /// Can read.
    case viewer = 1
    /// Can read, write, delete and restore.
    case editor = 3
    /// Can also share and permanently delete.
    case manager = 4

    private var strength: UInt8 { self == .uploader ? 0 : self.rawValue }
    public static func < (a: Self, b: Self) -> Bool { a.strength < b.strength }
}
