import Catalog
import Formats
import IORuntime
import ObjectAccess
import Primitives
import Wire

/// Generates a zip archive of a folder. The layout is computed before any file is sent, so an
/// interrupted download can resume at any edge.
///
/// Every header and offset follows from the files' names, sizes and CRC-32s, so any byte range can
/// be produced without the bytes before it. A download may last for hours, so the permission is
/// checked again for each group of files: a revoked share must stop it.
@Memberwise package final class ZipDownload {
    /// The maximum number of files, since their list is kept in memory.
    private static let maxFiles = 200_000
    /// Roughly what an entry takes besides its path and manifest, also in the central directory.
    private static let entryBytes = 448
    private static let firstListingBytes = 64 << 10
    /// How often the listing starts again because a folder disappeared, or an item moved.
    private static let maxRestarts = 3

    private let layout: ZipLayout
    /// The files' sources, in layout order.
    private let sources: [Source]
    /// The files to check in the same order, or `nil` for folders and notes.
    private let sentFiles: [ContentsQuery.File?]
    /// A checksum of the notes and their places, or 0 without any. A verdict changes the archive
    /// but not its folder, so the ETag needs this.
    package let notesChecksum: UInt32
    private let files: SmallFiles
    private let permission: ArchivePermission
    /// The places of the files that `permission` covers.
    private var covered: Range<Int> = 0..<0
    /// The range that remains to be sent.
    private var range: Range<UInt64> = 0..<0
    private var open: ObjectReader?
    private var lookup: SmallFiles.Lookup = SmallFiles.Lookup()
    /// Prefetched small files, keyed by index.
    private var ready: [Int: [UInt8]] = [:]

    /// Where a file's content comes from. It stays readable if the file is replaced or goes to
    /// the trash during the download.
    enum Source {
        case none
        case object(FoundObject)
        /// An inline file. Its manifest contains the content, so it is fetched again, together with
        /// its neighbors, rather than kept in memory.
        case version(ItemPath, VersionID)
        /// See `DriveWalk.Entry.note`.
        case note([UInt8])

        init(_ entry: DriveWalk.Entry) {
            if let note = entry.note {
                self = .note(note)
                return
            }
            switch entry.object {
            case let object? where object.head.isInline:
                self = .version(ItemPath(from: entry.item.number), object.head.version)
            case let object?: self = .object(object)
            case nil: self = .none
            }
        }
    }

    /// The listing has outgrown its memory, and gets no more without waiting.
    private struct ListingMemoryError: Error {
        let neededBytes: Int
    }

    /// Returns about how many files with paths of a usual length fit an archive at this edge.
    package static func fileLimit(in memory: RequestMemory) -> Int {
        let listingBytes = memory.maxBytes(for: .buffers) - SmallFiles.archiveBytes
        return min(Self.maxFiles, listingBytes / (2 * Self.entryBytes))
    }

    package var sizeBytes: UInt64 { self.layout.sizeBytes }

    /// Lists the folder recursively and computes the layout.
    ///
    /// - Parameter only: The items to include, or `nil` for all.
    /// - Returns: `nil` if there are more than `maxFiles` entries, or they need more memory
    ///   than one request can have.
    /// - Throws: If a folder can't be listed, or the tenant gets no memory in time.
    package static func prepare(
        _ folder: LocatedItem, only: Set<ItemNumber>?, named name: String, in drive: BucketName,
        for subject: Subject, _ drives: DriveAccess, _ memory: RequestMemory, on loop: any EventLoop
    ) async throws -> ZipDownload? {
        var (restarts, sizeBytes) = (0, SmallFiles.archiveBytes + Self.firstListingBytes)
        var top = folder.item
        while true {
            try await memory.reserve(sizeBytes, for: .buffers)
            do {
                return try await Self.list(
                    top, only, name, drive, subject, drives, memory, loop,
                    isLastTry: restarts == Self.maxRestarts)
            } catch DriveRefusal.noSuchItem where restarts < Self.maxRestarts {
                restarts += 1
                top = try await drives.drive(drive, for: subject).find(ItemPath(from: top.number))
                    .item
            } catch let error as ListingMemoryError {
                // Waiting for more memory while holding some could deadlock with other requests. So
                // release it all, wait for a larger amount, and list again.
                memory.release(.buffers)
                sizeBytes = 2 * error.neededBytes
            }
        }
    }

    private static func list(
        _ top: Item, _ only: Set<ItemNumber>?, _ name: String, _ drive: BucketName,
        _ subject: Subject, _ drives: DriveAccess, _ memory: RequestMemory, _ loop: any EventLoop,
        isLastTry: Bool
    ) async throws -> ZipDownload? {
        var layout = ZipLayout()
        var sources: [Source] = []
        var sentFiles: [ContentsQuery.File?] = []
        var notesChecksum: UInt32 = 0
        var neededBytes = SmallFiles.archiveBytes
        let permission = ArchivePermission(in: drive, for: subject, drives)
        let files = SmallFiles(of: top, in: drive, for: subject, drives, on: loop)
        var walk = DriveWalk(
            top.number, with: top, only: only, named: name, in: drive,
            for: LiveSubject(subject, drives), drives)
        while true {
            let entries = try await walk.next(deadline: drives.stepDeadline)
            guard let first = entries.first else { break }
            // A new listing has a moved file only once. The last one may have it at both paths.
            guard isLastTry || !first.hasMoved else { throw DriveRefusal.noSuchItem }
            neededBytes += entries.reduce(0) { $0 + Self.memoryBytes(of: $1) }
            guard sources.count + entries.count <= Self.maxFiles,
                neededBytes <= memory.maxBytes(for: .buffers)
            else { return nil }
            guard
                neededBytes <= memory.reservedBytes(for: .buffers)
                    || memory.reserveNow(neededBytes + neededBytes / 8, for: .buffers)
            else { throw ListingMemoryError(neededBytes: neededBytes) }
            for entry in entries {
                var header = ArchiveEntry(of: entry)
                if entry.isSymbolicLink {
                    // A zip stores the target as the entry's content, so the header doesn't need
                    // it.
                    header.kind = .symbolicLink(target: "")
                }
                var sum: UInt32 = 0
                if let note = entry.note {
                    sum = note.withUnsafeBytes { CRC32.of($0, after: 0) }
                    let mark = Array("\(sources.count) \(sum) ".utf8)
                    notesChecksum = mark.withUnsafeBytes { CRC32.of($0, after: notesChecksum) }
                } else if let object = entry.object {
                    sum = try await Self.crc32(of: object, files)
                }
                layout.append(header, crc32: sum)
                sources.append(Source(entry))
                sentFiles.append(entry.sentFile)
            }
        }
        return ZipDownload(
            layout: layout, sources: sources, sentFiles: sentFiles, notesChecksum: notesChecksum,
            files: files, permission: permission
        )
    }

    private static func memoryBytes(of entry: DriveWalk.Entry) -> Int {
        let bytes = Self.entryBytes + 2 * entry.path.utf8.count
        guard case .object(let object) = Source(entry) else { return bytes }
        return bytes + object.encoded.count
    }

    /// Returns the stored CRC-32, or reads the file if it has none.
    private static func crc32(of object: FoundObject, _ files: SmallFiles) async throws -> UInt32 {
        // A checksum with parts is one of the parts' checksums, not of the content.
        let known = object.head.checksums.first { $0.algorithm == .crc32 && $0.partCount == 0 }
        if let known { return known.value.reduce(0) { $0 << 8 | UInt32($1) } }
        let reader = try await files.open(object)
        var sum: UInt32 = 0
        while let bytes = try await reader.nextCharged() {
            sum = bytes.withUnsafeBytes { CRC32.of($0, after: sum) }
        }
        return sum
    }

    /// Sets the byte range of the archive that `next()` returns.
    package func restrict(to range: Range<UInt64>) {
        self.range = range
        self.open = nil
    }

    /// Returns the next bytes, or `nil` at the end of the range.
    ///
    /// - Throws: If a file can't be read.
    package func next() async throws -> ArraySlice<UInt8>? {
        // A reader is charged for its last bytes, so it must last until they have been sent.
        if self.open?.remainingBytes == 0 { self.open = nil }
        guard !self.range.isEmpty else { return nil }
        let start = self.range.lowerBound
        guard start < self.layout.directoryStart else {
            return self.take(self.layout.directory, from: self.layout.directoryStart)
        }
        let place = self.file(at: start)
        let file = self.layout.files[place]
        if !self.covered.contains(place) {
            let places = place..<min(place + SmallFiles.maxConcurrency, self.sources.count)
            try await self.permission.cover(self.sentFiles[places].compactMap { $0 })
            self.covered = places
        }
        if start < file.content.lowerBound {
            return self.take(self.layout.header(of: file), from: file.start)
        }
        return try await self.read(place, file.content)
    }

    private func take(_ bytes: [UInt8], from start: UInt64) -> ArraySlice<UInt8> {
        let first = Int(self.range.lowerBound - start)
        let rest = bytes[first...].prefix(
            Int(clamping: self.range.upperBound - self.range.lowerBound))
        self.range = (self.range.lowerBound + UInt64(rest.count))..<self.range.upperBound
        return rest
    }

    /// Returns the index of the last file that begins at or before an offset.
    private func file(at place: UInt64) -> Int {
        max(0, self.layout.files.partitioningIndex { $0.start > place } - 1)
    }

    private func read(_ place: Int, _ content: Range<UInt64>) async throws -> ArraySlice<UInt8>? {
        if content.upperBound - content.lowerBound <= SmallFiles.maxBytes {
            return try await self.readSmall(place, content)
        }
        if self.open == nil {
            guard case .object(let object) = self.sources[place] else {
                throw AccessError.broken("a large file has no chunks")
            }
            let reader = try await self.files.open(object)
            let end = min(content.upperBound, self.range.upperBound)
            reader.restrict(
                to: (self.range.lowerBound - content.lowerBound)..<(end - content.lowerBound))
            self.open = reader
        }
        let bytes = try await self.open?.next()
        // The headers have promised this size, so ending early would shift all that follows.
        guard let bytes else {
            throw AccessError.broken("a file is shorter than its recorded size")
        }
        self.range = (self.range.lowerBound + UInt64(bytes.count))..<self.range.upperBound
        return bytes
    }

    private func readSmall(
        _ place: Int, _ content: Range<UInt64>
    ) async throws -> ArraySlice<UInt8>? {
        if self.ready[place] == nil {
            if !self.lookup.places.contains(place) {
                self.lookup = try await self.files.lookUp(self.sources, from: place)
            }
            let end = min(place + SmallFiles.maxConcurrency, self.lookup.places.upperBound)
            self.ready = try await self.files.read(self.sources, at: place..<end, with: self.lookup)
        }
        guard let bytes = self.ready.removeValue(forKey: place),
            UInt64(bytes.count) == content.upperBound - content.lowerBound
        else { throw AccessError.broken("a file is shorter than its recorded size") }
        return self.take(bytes, from: content.lowerBound)
    }
}
