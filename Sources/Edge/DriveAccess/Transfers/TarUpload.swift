import Catalog
import Formats
import IORuntime
import ObjectAccess
import Primitives

/// Extracts a tar archive into a drive while it arrives. Small files are stored in batches.
///
/// If a path occurs twice, as after `tar --append`, the later entry becomes the newer version.
package struct TarUpload: Sendable {
    /// A summary of what was extracted and what failed.
    package struct Report: Sendable {
        package var files = 0
        package var folders = 0
        package var bytes: UInt64 = 0
        /// The first `maxFailures` entries that were unsupported or refused.
        package var failures: [Failure] = []
        package var failureCount = 0

        static let maxFailures = 1_000

        mutating func add(_ path: String, _ reason: Reason) {
            self.failureCount += 1
            guard self.failures.count < Self.maxFailures else { return }
            self.failures.append(Failure(path: path, reason: reason))
        }
    }

    /// An entry that could not be extracted.
    package struct Failure: Sendable {
        package let path: String
        package let reason: Reason
    }

    package enum Reason: Sendable {
        /// Drives can't represent the entry's name or depth.
        case impossible
        /// The entry isn't a regular file, folder or symbolic link.
        case skipped(TarReader.SkipReason)
        /// The name is equivalent to an existing one. That file's previous content is kept as a
        /// version.
        case replaced(ItemName)
        case error(any Error)
    }

    /// Why the rest of an archive wasn't read. Earlier files are stored.
    package enum ArchiveError: Error, Equatable, Sendable {
        case body(BodyError)
        case malformed(String)
    }

    /// The number of folders or batches that are stored concurrently. Large files are streamed one
    /// at a time.
    private static let maxConcurrency = FileBatch.maxConcurrency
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

    /// Reads the archive to its end. Returns what was stored, and the error that stopped it early,
    /// if any.
    package func run(_ source: any BodySource) async -> (Report, ArchiveError?) {
        var report = Report()
        var failure: ArchiveError?
        let body = BlockBody(source)
        await withTaskGroup(of: [Stored].self) { group in
            var running = 0
            var batch = Batch(files: FileBatch(for: self.drives))
            // The case-folded paths of the entries that were read but not yet stored.
            var pending: Set<[UInt8]> = []
            func record(_ stored: [Stored]) {
                for one in stored { pending.remove(FoldedName.of(one.entry.path)) }
                report.add(stored)
            }
            func wait(untilRunning limit: Int) async {
                while running > limit, let stored = await group.next() {
                    running -= 1
                    record(stored)
                }
            }
            func begin(_ work: @escaping @Sendable () async -> [Stored]) async {
                await wait(untilRunning: Self.maxConcurrency - 1)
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
                        let bytes = try await self.content(of: entry, in: body)
                        if let file = self.file(of: entry, bytes) {
                            batch.entries.append(entry)
                            batch.files.add(file)
                            if batch.files.isFull { await beginBatch() }
                        } else {
                            await begin { [await self.store(entry, BytesSource(bytes))] }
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

    /// Reads a small entry into memory. The content of a symbolic link is its target.
    private func content(
        of entry: ArchiveEntry, in body: BlockBody
    ) async throws(ArchiveError) -> [UInt8] {
        let bytes = try await body.read(Int(entry.sizeBytes))
        if case .symbolicLink(let target) = entry.kind { return Array(target.utf8) }
        return bytes
    }

    private static func padding(after sizeBytes: UInt64) -> UInt64 {
        UInt64(TarWriter.padding(after: sizeBytes).count)
    }

    /// Returns the next entry, or `nil` at the end of the archive.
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
            case .readExtendedHeader(let count):
                let details = try await body.read(count)
                try await body.skip(Self.padding(after: UInt64(count)))
                do throws(TarReader.Failure) { try reader.read(extendedHeader: details) } catch {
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
        do {
            let deadline = self.loop.now + Self.stepTimeout
            let subject = try await self.subject.current(deadline: deadline)
            guard entry.kind != .folder else {
                try await self.drives.drive(self.drive, for: subject, deadline: deadline)
                    .createFolder(path, createsParents: true)
                return Stored(entry: entry, error: nil)
            }
            var upload = DriveAccess.Upload(to: path, in: self.drive, by: subject)
            upload.createsParents = true
            upload.mayOmitPreflight = false
            if entry.kind == .file { upload.stated.sizeBytes = entry.sizeBytes }
            upload.details = entry.details
            let stored = try await self.drives.store(
                body, upload, on: self.loop, deadline: deadline)
            let isOther = stored.item.name != path.names.last
            return Stored(entry: entry, error: isOther ? .replaced(stored.item.name) : nil)
        } catch { return Stored(entry: entry, error: .error(error)) }
    }

    /// Small files that are stored by one command.
    private struct Batch: Sendable {
        var entries: [ArchiveEntry] = []
        var files: FileBatch
    }

    /// Returns `nil` if the entry can't be batched, such as a folder or a link with a very long
    /// target.
    private func file(of entry: ArchiveEntry, _ bytes: [UInt8]) -> FileBatch.File? {
        guard entry.kind != .folder, bytes.count <= FileBatch.largestFileBytes,
            let path = self.path(of: entry)
        else { return nil }
        var file = FileBatch.File(bytes, to: path)
        file.details = entry.details
        return file
    }

    private func store(_ batch: Batch) async -> [Stored] {
        do {
            let outcomes = try await self.drives.store(
                batch.files, in: self.drive, by: self.subject, on: self.loop,
                deadline: self.loop.now + Self.stepTimeout)
            return zip(zip(batch.entries, batch.files.files), outcomes).map { sent, outcome in
                let (entry, file) = sent
                switch outcome {
                case .success(let stored):
                    let isOther = stored.name != file.path.names.last
                    return Stored(entry: entry, error: isOther ? .replaced(stored.name) : nil)
                case .failure(let failure): return Stored(entry: entry, error: .error(failure))
                }
            }
        } catch { return batch.entries.map { Stored(entry: $0, error: .error(error)) } }
    }

    /// Returns the entry's destination, or `nil` if its name or depth is invalid in a drive.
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

/// A buffered body from which exact numbers of bytes can be read.
private final class BlockBody {
    private let source: any BodySource
    private var buffer: [UInt8] = []
    private var start = 0

    private static let pieceBytes = 256 << 10
    /// tar pads an archive to its record size, which is 10 KiB by default.
    private static let maxPaddingBytes = 16 << 20

    init(_ source: any BodySource) { self.source = source }

    /// Returns between 1 and `limit` bytes, or none at the end.
    func next(upTo limit: Int) async throws -> ArraySlice<UInt8> {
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

    /// Throws if anything but zeros follows the end of the archive, as in two concatenated
    /// archives.
    func checkPadding() async throws(TarUpload.ArchiveError) {
        var count = 0
        while count < Self.maxPaddingBytes {
            let part: ArraySlice<UInt8>
            do { part = try await self.next(upTo: Self.pieceBytes) } catch {
                throw .body(error as? BodyError ?? .malformed("\(error)"))
            }
            if part.isEmpty { return }
            guard part.allSatisfy({ $0 == 0 }) else { break }
            count += part.count
        }
        throw .malformed("unexpected data after the end of the archive")
    }

    private func some(upTo limit: Int) async throws(TarUpload.ArchiveError) -> ArraySlice<UInt8> {
        let part: ArraySlice<UInt8>
        do { part = try await self.next(upTo: limit) } catch {
            throw .body(error as? BodyError ?? .malformed("\(error)"))
        }
        guard !part.isEmpty else { throw .malformed("unexpected end of archive") }
        return part
    }
}

/// The content of one large file within an archive.
private final class BodyPart: BodySource {
    private let body: BlockBody
    private(set) var leftBytes: UInt64
    private(set) var error: BodyError?

    init(_ body: BlockBody, _ sizeBytes: UInt64) {
        self.body = body
        self.leftBytes = sizeBytes
    }

    func next(upTo limit: Int) async throws -> [UInt8] {
        guard self.leftBytes > 0 else { return [] }
        do {
            let part = try await self.body.next(upTo: min(limit, Int(clamping: self.leftBytes)))
            self.leftBytes -= UInt64(part.count)
            return Array(part)
        } catch {
            self.error = error as? BodyError ?? .malformed("\(error)")
            throw error
        }
    }
}
