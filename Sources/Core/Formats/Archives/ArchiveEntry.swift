import Primitives

/// A file or folder in an archive.
@Memberwise public struct ArchiveEntry: Equatable, Sendable {
    public enum Kind: Equatable, Sendable {
        case file
        case folder
        /// A symbolic link, whose target need not exist.
        case symbolicLink(target: String)
    }

    /// The slash-separated path, without a leading or trailing slash.
    @Label("_") public var path: String
    @Label("_") public var kind: Kind
    public var sizeBytes: UInt64 = 0
    public var isExecutable = false
    /// The modification time in nanoseconds since 1970.
    public var modifiedNanoseconds: Int64 = 0

    var modifiedSeconds: Int64 {
        let (seconds, rest) = self.modifiedNanoseconds.quotientAndRemainder(
            dividingBy: 1_000_000_000)
        return rest < 0 ? seconds - 1 : seconds
    }
}
