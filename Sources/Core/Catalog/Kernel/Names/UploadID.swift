import Primitives
import Wire

/// Identifies an upload within its bucket. The value is the version of the command that opened it,
/// and also the ID of the manifest that holds its parts and later becomes the object's.
public struct UploadID: RawRepresentable, Hashable, Comparable, WireMessage,
    CustomStringConvertible
{
    public let version: VersionID
    public init(_ version: VersionID) { self.version = version }
    public var rawValue: UInt128 { self.version.rawValue }
    public init(rawValue: UInt128) { self.init(VersionID(rawValue: rawValue)) }
    public var manifest: ManifestID { ManifestID(self.version) }
    public static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
    public var description: String { String(self.rawValue, radix: 16) }
}
