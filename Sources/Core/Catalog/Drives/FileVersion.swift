package import Primitives
internal import Wire

/// Content that a file had before it was replaced.
package struct FileVersion: Equatable, Sendable {
    package let file: StoredFile
    package let updatedBy: UserName
    package let replaced: Timestamp
    /// For a version that came from another drive: the users and teams that could read it there.
    /// It is hidden from all others. Empty for any other version.
    package internal(set) var readers: [UserName] = []

    /// The most `readers` that a version records. Further ones lose access to it in a move.
    static let maxReaders = 32

    var isShortLived: Bool { self.file.isShortLived(at: self.replaced) }

    /// An estimate of the rows that deleting it touches: its own, and those of its chunks.
    var rowsToDelete: Int {
        12 + 4 * min(CatalogLimits.chunksPerRow, Int(clamping: self.file.head.size >> 22))
    }

    /// Whether a subject that has this access to the file may read this version of it.
    func isReadable(by subject: Subject, with access: ItemAccess) -> Bool {
        guard !self.readers.isEmpty else { return access.reaches(back: self.replaced) }
        // A link acts in its creator's name, but those who hold it are not that user.
        guard subject.scope?.item == nil else { return false }
        return self.readers.contains(subject.user)
            || subject.teams.contains { $0.role >= .viewer && self.readers.contains($0.team) }
    }
}

extension FileVersion: WireMessage {
    /// Version 2 adds the readers at the end. A row without any is written in version 1.
    private static let versionWithReaders: UInt8 = 2

    package func encode(into writer: inout ByteWriter) {
        writer.write(self.readers.isEmpty ? 1 : Self.versionWithReaders)
        writer.write(self.file.head)
        writer.write(self.file.details)
        writer.write(self.updatedBy)
        writer.write(self.replaced)
        if !self.readers.isEmpty { writer.writeMessages(self.readers) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let version = try reader.readVersion(upTo: Self.versionWithReaders)
        let head = try ObjectHead(from: &reader)
        self.init(
            file: StoredFile(head: head, details: try FileDetails(from: &reader)),
            updatedBy: try UserName(from: &reader), replaced: try reader.readTimestamp())
        guard version == Self.versionWithReaders else { return }
        self.readers = try reader.readMessages(field: "readers", limit: Self.maxReaders)
    }
}
