import Catalog
import Formats
import IORuntime
import ObjectAccess
import Primitives

/// Generates a tar archive of a folder while it is sent.
package final class TarDownload {
    /// The amount of output to buffer before returning it.
    private static let pieceBytes = 256 << 10

    private let drives: DriveAccess
    private var walk: DriveWalk
    private var small: SmallFiles
    private let permission: ArchivePermission
    /// The rest of the listed page, whose small files have not been read yet.
    private var listed: ArraySlice<DriveWalk.Entry> = []
    private var entries: ArraySlice<(entry: DriveWalk.Entry, content: [UInt8]?)> = []
    /// The large file being sent, and the padding for its last block.
    private var open: (reader: ObjectReader, padding: [UInt8])?
    private var piece: [UInt8] = []
    private var isOver = false

    package init(
        of folder: LocatedItem, named name: String, in drive: BucketName, for subject: Subject,
        _ drives: DriveAccess, _ memory: RequestMemory, on loop: any EventLoop
    ) async throws {
        try await memory.reserve(SmallFiles.archiveBytes, for: .buffers)
        self.drives = drives
        self.permission = ArchivePermission(in: drive, for: subject, drives)
        self.small = SmallFiles(of: folder.item, in: drive, for: subject, drives, on: loop)
        let subject = LiveSubject(subject, drives)
        self.walk = DriveWalk(
            folder.item.number, with: folder.item, named: name, in: drive, for: subject, drives)
    }

    /// Returns the next bytes, or `nil` at the end.
    ///
    /// - Throws: If a folder or file can't be read.
    package func next() async throws -> ArraySlice<UInt8>? {
        while true {
            if let open = self.open {
                if !self.piece.isEmpty { return self.takePiece() }
                if let bytes = try await open.reader.next() { return bytes }
                self.piece = open.padding
                self.open = nil
            }
            guard self.piece.count < Self.pieceBytes, !self.isOver else {
                return self.piece.isEmpty ? nil : self.takePiece()
            }
            if let (entry, content) = self.entries.popFirst() {
                try await self.append(entry, content)
                continue
            }
            if self.listed.isEmpty {
                let page = try await self.walk.next(deadline: self.drives.stepDeadline)
                self.listed = page[...]
            }
            let entries = Array(self.listed.prefix(SmallFiles.maxConcurrency))
            self.listed.removeFirst(entries.count)
            if entries.isEmpty {
                self.piece += TarWriter.end
                self.isOver = true
            } else {
                try await self.permission.cover(entries.compactMap(\.sentFile))
                self.entries = try await self.small.reading(entries)[...]
            }
        }
    }

    private func takePiece() -> ArraySlice<UInt8> {
        defer { self.piece = [] }
        return self.piece[...]
    }

    private func append(_ entry: DriveWalk.Entry, _ content: [UInt8]?) async throws {
        var header = ArchiveEntry(of: entry)
        if entry.isSymbolicLink, let content {
            header.kind = .symbolicLink(target: String(repairing: content))
            header.sizeBytes = 0
            self.piece += TarWriter.header(of: header)
            return
        }
        self.piece += TarWriter.header(of: header)
        let padding = TarWriter.padding(after: header.sizeBytes)
        if let content {
            self.piece += content
            self.piece += padding
        } else if let object = entry.object {
            self.open = (try await self.small.open(object), padding)
        }
    }
}

extension ArchiveEntry {
    init(of entry: DriveWalk.Entry) {
        let file = entry.item.file
        let modified =
            file?.details.modifiedNanoseconds ?? entry.item.updated.milliseconds * 1_000_000
        self.init(
            entry.path, entry.item.isFolder ? .folder : .file, sizeBytes: file?.head.size ?? 0,
            modifiedNanoseconds: modified)
        self.isExecutable = file?.details.isExecutable ?? false
        guard let note = entry.note else { return }
        self.path += ".blocked.txt"
        (self.sizeBytes, self.isExecutable) = (UInt64(note.count), false)
    }
}
