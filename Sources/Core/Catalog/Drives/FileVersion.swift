import Primitives
import Wire

/// An old version of a file's content.
@Wire public struct FileVersion: WireMessage, Equatable {
    public internal(set) var file: StoredFile
    public let updatedBy: UserName
    public let replaced: Timestamp
    let replacedChange: VersionID
    /// The users and teams that could read the version in the drive that it was imported from. It
    /// is hidden from everyone else. Empty if the version wasn't imported.
    @Limit(Self.maxReaders) public internal(set) var readers: [UserName] = []

    /// A lower bound for the bytes whose chunks the next newer version has too.
    var sharedBytes: UInt64 = 0
    /// How long the version is kept after it was replaced.
    var retentionDays: UInt16 = CatalogLimits.defaultRetentionDays

    /// The bytes that count against the drive's `HistoryAllowance`.
    public var chargedBytes: UInt64 {
        HistoryAllowance.charge(for: self.file.head.size, sharedBytes: self.sharedBytes)
    }

    /// The maximum number of `readers`. Any others lose access to the version in a move.
    static let maxReaders = 32

    public var weight: UInt64 { self.file.head.attributes.weight() }
    var isShortLived: Bool { self.file.isShortLived(at: self.replaced) }

    /// The estimated number of rows that deleting the version touches, including those of its
    /// chunks.
    var rowsToDelete: Int {
        12 + 4 * min(CatalogLimits.chunksPerRow, Int(clamping: self.file.head.size >> 22))
    }

    /// Returns whether a subject with this access to the file may read this version.
    func isReadable(by subject: Subject, with access: ItemAccess) -> Bool {
        guard !self.readers.isEmpty else { return access.seesHistory(at: self.replacedChange) }
        // A link acts on behalf of its creator, but its holders are not that user.
        guard subject.scope?.item == nil else { return false }
        return self.readers.contains(subject.user)
            || subject.teams.contains { $0.role >= .viewer && self.readers.contains($0.team) }
    }
}
