import Primitives

/// A file or folder in an archive.
package struct ArchiveEntry: Equatable, Sendable {
    package enum Kind: Equatable, Sendable {
        case file
        case folder
        /// - `target`: what the link says, whether there is such a file or not.
        case symbolicLink(target: String)
    }

    /// With slashes between the names, and none at either end.
    package var path: String
    package var kind: Kind
    package var sizeBytes: UInt64
    package var isExecutable = false
    /// In nanoseconds since 1970.
    package var modifiedNanoseconds: Int64
    /// Of a file in a drive: the SHA-256 of the SHA-256s of each 4 MiB. Nil unless a tar archive states it.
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
