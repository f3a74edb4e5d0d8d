/// A file or folder in an archive.
package struct ArchiveEntry: Equatable, Sendable {
    package enum Kind: Equatable, Sendable {
        case file
        case folder
        /// A symbolic link, whose target need not exist.
        case symbolicLink(target: String)
    }

    /// The slash-separated path, without a leading or trailing slash.
    package var path: String
    package var kind: Kind
    package var sizeBytes: UInt64
    package var isExecutable = false
    /// The modification time in nanoseconds since 1970.
    package var modifiedNanoseconds: Int64
    /// The content hash of a drive file: the SHA-256 of the SHA-256s of its 4 MiB blocks. It is
    /// `nil` unless a tar archive records it.
    package var contentHash: [UInt8]?

    package init(
        _ path: String, _ kind: Kind, sizeBytes: UInt64 = 0, modifiedNanoseconds: Int64 = 0
    ) {
        self.path = path
        self.kind = kind
        self.sizeBytes = sizeBytes
        self.modifiedNanoseconds = modifiedNanoseconds
    }

    var modifiedSeconds: Int64 {
        let (seconds, rest) = self.modifiedNanoseconds.quotientAndRemainder(
            dividingBy: 1_000_000_000)
        return rest < 0 ? seconds - 1 : seconds
    }
}
