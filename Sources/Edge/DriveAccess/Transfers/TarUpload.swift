import Catalog
import Formats
import IORuntime
import ObjectAccess
import Primitives

/// Stores the files of a tar archive while it arrives. Small files are stored by the hundred.
///
/// If a path comes twice, as after `tar --append`, the later entry becomes the newer version.
package struct TarUpload: Sendable {
    package struct Report: Equatable, Sendable {
        package var files = 0
        package var folders = 0
        package var bytes: UInt64 = 0
        /// What a drive can't have, or wouldn't take. At most `maxFailures`.
        package var failures: [Failure] = []
        package var failureCount = 0

        static let maxFailures = 1_000

        mutating func add(_ path: String, _ reason: Reason) {
            self.failureCount += 1
            guard self.failures.count < Self.maxFailures else { return }
            self.failures.append(Failure(path: path, reason: reason))
        }
    }

    package struct Failure: Equatable, Sendable {
        package let path: String
        package let reason: Reason
    }

    package enum Reason: Equatable, Sendable {
        /// A drive has files, folders and symbolic links, with names in UTF-8 of 1 to 255 bytes.
        case impossible
        /// The archive doesn't have the entry as a plain file, folder or symbolic link.
        case skipped(TarReader.SkipReason)
        /// A drive takes the names for the same. What the file had before is kept as a version.
        case replaced(ItemName)
        case error(DriveError)
    }

    /// Why the rest of an archive was not read. The files before are stored.
    package enum ArchiveError: Error, Equatable, Sendable {
        case body(BodyError)
        case malformed(String)
    }

    /// Folders, or batches of files, that are stored at the same time. Larger files are stored while they arrive, one at a time.
    private static let together = 16
    private static let stepTimeout: Duration = .seconds(60)

    private let drives: DriveAccess
    private let folder: ItemPath
    private let drive: BucketName
    private let subject: LiveSubject
    private let loop: any EventLoop

    package init(
        into folder: ItemPath, of drive: BucketName, by subject: Subject, _ drives: DriveAccess,
        on loop: any EventLoop
    ) {
        self.drives = drives
        self.folder = folder
        self.drive = drive
        self.subject = LiveSubject(subject, drives)
        self.loop = loop
    }

    package func run(_ source: any BodySource) async -> (Report, ArchiveError?) {
        var report = Report()
        var failure: ArchiveError?
        let body = BlockBody(source)
        await withTaskGroup(of: [Stored].self) { group in
            var running = 0
            var batch = Batch(files: FileBatch(for: self.drives))
            // The folded paths of the entries that are read and not yet stored.
            var pending: Set<[UInt8]> = []
            func record(_ stored: [Stored]) {
                for one in stored { pending.remove(FoldedName.of(one.entry.path)) }
                report.add(stored)
            }
            func wait(untilRunning most: Int) async {
                while running > most, let stored = await group.next() {
                    running -= 1
                    record(stored)
                }
            }
            func begin(_ work: @escaping @Sendable () async -> [Stored]) async {
                await wait(untilRunning: Self.together - 1)
                running += 1
                group.addTask { await work() }
            }
            func beginBatch() async {
                guard !batch.entries.isEmpty else { return }
                let full = batch
                batch = Batch(files: FileBatch(for: self.drives))
                await begin { await self.store(full) }
            }
            do throws(ArchiveError) {
                var reader = TarReader()
                while let entry = try await self.nextEntry(of: body, &reader, &report) {
                    let key = FoldedName.of(entry.path)
                    if pending.contains(key) {
                        await beginBatch()
                        await wait(untilRunning: 0)
                    }
                    pending.insert(key)
                    if entry.kind == .file, entry.sizeBytes > FileBatch.largestFileBytes {
                        let part = BodyPart(body, entry.sizeBytes)
                        record([await self.store(entry, part)])
                        if let failure = part.error { throw .body(failure) }
                        try await body.skip(part.leftBytes)
                    } else {
                        var bytes = try await body.read(Int(entry.sizeBytes))
                        if case .symbolicLink(let target) = entry.kind {
                            bytes = Array(target.utf8)
                        }
                        if let file = self.file(of: entry, bytes) {
                            batch.entries.append(entry)
                            batch.files.add(file)
                            if batch.files.isFull { await beginBatch() }
                        } else {
                            await begin { [bytes] in
                                [await self.store(entry, BytesSource(bytes))]
                            }
                        }
                    }
                    try await body.skip(Self.padding(after: entry.sizeBytes))
                }
            } catch { failure = error }
            await beginBatch()
            await wait(untilRunning: 0)
        }
        return (report, failure)
    }

    private static func padding(after sizeBytes: UInt64) -> UInt64 {
        UInt64(TarWriter.padding(after: sizeBytes).count)
    }

    /// Nil at the end of the archive.
    private func nextEntry(
        of body: BlockBody, _ reader: inout TarReader, _ report: inout Report
    ) async throws(ArchiveError) -> ArchiveEntry? {
        while true {
            let block = try await body.read(TarWriter.blockBytes)
            let step: TarReader.Step
            do throws(TarReader.Failure) { step = try reader.read(header: block) } catch {
                throw ArchiveError(error)
            }
            switch step {
            case .next: continue
            case .entry(let entry): return entry
            case .end:
                try await body.checkPadding()
                return nil
            case .readDetails(let count):
                let details = try await body.read(count)
                try await body.skip(Self.padding(after: UInt64(count)))
                do throws(TarReader.Failure) { try reader.read(details: details) } catch {
                    throw ArchiveError(error)
                }
            case .skip(let path, let size, let reason):
                report.add(path, .skipped(reason))
                try await body.skip(size)
                try await body.skip(Self.padding(after: size))
            }
        }
    }

    struct Stored: Sendable {
        let entry: ArchiveEntry
        let error: Reason?
    }

    private func store(_ entry: ArchiveEntry, _ body: any BodySource) async -> Stored {
        guard let path = self.path(of: entry) else {
            return Stored(entry: entry, error: .impossible)
        }
        do throws(DriveError) {
            let deadline = self.loop.now + Self.stepTimeout
            let subject = try await self.subject.current(deadline: deadline)
            guard entry.kind != .folder else {
                _ = try await self.drives.change(
                    CreateFolder(path, in: self.drive, by: subject, makesFolders: true),
                    deadline: deadline)
                return Stored(entry: entry, error: nil)
            }
            var upload = DriveAccess.Upload(to: path, in: self.drive, by: subject)
            upload.makesFolders = true
            if entry.kind == .file { upload.stated.sizeBytes = entry.sizeBytes }
            upload.details = entry.details
            let stored = try await self.drives.store(
                body, upload, on: self.loop, deadline: deadline)
            let isOther = stored.item.name != path.names.last
            return Stored(entry: entry, error: isOther ? .replaced(stored.item.name) : nil)
        } catch { return Stored(entry: entry, error: .error(error)) }
    }

    /// Small files that one command stores.
    private struct Batch: Sendable {
        var entries: [ArchiveEntry] = []
        var files: FileBatch
    }

    /// Nil for what can't be stored with others. The target of a link may be too long.
    private func file(of entry: ArchiveEntry, _ bytes: [UInt8]) -> FileBatch.File? {
        guard entry.kind != .folder, bytes.count <= FileBatch.largestFileBytes,
            let path = self.path(of: entry)
        else { return nil }
        var file = FileBatch.File(bytes, to: path)
        file.details = entry.details
        return file
    }

    private func store(_ batch: Batch) async -> [Stored] {
        do throws(DriveError) {
            let outcomes = try await self.drives.store(
                batch.files, in: self.drive, by: self.subject, on: self.loop,
                deadline: self.loop.now + Self.stepTimeout)
            return zip(zip(batch.entries, batch.files.files), outcomes).map { sent, outcome in
                let (entry, file) = sent
                switch outcome {
                case .success(let name):
                    let isOther = name != file.path.names.last
                    return Stored(entry: entry, error: isOther ? .replaced(name) : nil)
                case .failure(let failure): return Stored(entry: entry, error: .error(failure))
                }
            }
        } catch { return batch.entries.map { Stored(entry: $0, error: .error(error)) } }
    }

    /// Nil if a drive can't have it.
    private func path(of entry: ArchiveEntry) -> ItemPath? {
        var names = self.folder.names
        for word in entry.path.splitBytes(separator: "/") {
            guard let name = ItemName(String(word)) else { return nil }
            names.append(name)
        }
        guard names.count <= CatalogLimits.itemDepth else { return nil }
        return ItemPath(from: self.folder.start, names)
    }
}

extension ArchiveEntry {
    fileprivate var details: FileDetails {
        var details = FileDetails()
        details.modifiedNanoseconds = self.modifiedNanoseconds
        details.isExecutable = self.isExecutable
        if case .symbolicLink = self.kind { details.isSymbolicLink = true }
        return details
    }
}

extension TarUpload.Report {
    fileprivate mutating func add(_ stored: [TarUpload.Stored]) {
        for file in stored { self.add(file) }
    }

    private mutating func add(_ stored: TarUpload.Stored) {
        if let error = stored.error { return self.add(stored.entry.path, error) }
        if stored.entry.kind == .folder {
            self.folders += 1
        } else {
            self.files += 1
            self.bytes += stored.entry.sizeBytes
        }
    }
}

extension TarUpload.ArchiveError {
    fileprivate init(_ error: TarReader.Failure) {
        switch error {
        case .malformed(let reason): self = .malformed(reason)
        }
    }
}

/// A body of which exact numbers of bytes are read.
private final class BlockBody {
    private let source: any BodySource
    private var buffer: [UInt8] = []
    private var start = 0

    private static let pieceBytes = 256 << 10
    /// tar pads an archive to its record size, which is 10 KiB by default.
    private static let maxPaddingBytes = 16 << 20

    init(_ source: any BodySource) { self.source = source }

    /// At least one byte, and at most `limit`; none at the end.
    func next(upTo limit: Int) async throws(BodyError) -> ArraySlice<UInt8> {
        if self.start == self.buffer.count {
            self.buffer = try await self.source.next(upTo: Self.pieceBytes)
            self.start = 0
        }
        let part = self.buffer[self.start...].prefix(limit)
        self.start += part.count
        return part
    }

    func read(_ count: Int) async throws(TarUpload.ArchiveError) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(count)
        while bytes.count < count { bytes += try await self.some(upTo: count - bytes.count) }
        return bytes
    }

    func skip(_ count: UInt64) async throws(TarUpload.ArchiveError) {
        var left = count
        while left > 0 { left -= UInt64(try await self.some(upTo: Int(clamping: left)).count) }
    }

    /// Throws if more than zeros follow the end of the archive, as in two concatenated archives.
    func checkPadding() async throws(TarUpload.ArchiveError) {
        var count = 0
        while count < Self.maxPaddingBytes {
            let part: ArraySlice<UInt8>
            do throws(BodyError) { part = try await self.next(upTo: Self.pieceBytes) } catch {
                throw .body(error)
            }
            if part.isEmpty { return }
            guard part.allSatisfy({ $0 == 0 }) else { break }
            count += part.count
        }
        throw .malformed("more data follows the end of the archive")
    }

    private func some(upTo limit: Int) async throws(TarUpload.ArchiveError) -> ArraySlice<UInt8> {
        let part: ArraySlice<UInt8>
        do throws(BodyError) { part = try await self.next(upTo: limit) } catch {
            throw .body(error)
        }
        guard !part.isEmpty else { throw .malformed("the archive ends in the middle") }
        return part
    }
}

/// A large file in the middle of an archive.
private final class BodyPart: BodySource {
    private let body: BlockBody
    private(set) var leftBytes: UInt64
    private(set) var error: BodyError?

    init(_ body: BlockBody, _ sizeBytes: UInt64) {
        self.body = body
        self.leftBytes = sizeBytes
    }

    func next(upTo limit: Int) async throws(BodyError) -> [UInt8] {
        guard self.leftBytes > 0 else { return [] }
        do throws(BodyError) {
            let part = try await self.body.next(upTo: min(limit, Int(clamping: self.leftBytes)))
            self.leftBytes -= UInt64(part.count)
            return Array(part)
        } catch {
            self.error = error
            throw error
        }
    }
}
