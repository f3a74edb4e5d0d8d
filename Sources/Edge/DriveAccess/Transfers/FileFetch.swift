import Catalog
import IORuntime
import ObjectAccess
import Primitives

/// Reads many files of one drive, or byte ranges of them, in order and in bounded memory.
///
/// Files are looked up a page at a time. Small ones are read ahead with one call per store, and
/// large ones are streamed.
package final class FileFetch {
    /// A version of a file, and which of its bytes to read.
    @Memberwise package struct File: Sendable {
        @Label("_") package let version: ContentsQuery.File
        /// Byte ranges, which are clamped to the file's size.
        package let ranges: [Range<UInt64>]
    }

    /// Each file yields either `failure`, or `start` and then its `bytes`.
    package enum Part: Sendable {
        case start(ObjectHead, lengthBytes: UInt64)
        case bytes(ArraySlice<UInt8>)
        case failure(any Error)
    }

    /// A file that has been looked up.
    private struct Found: Sendable {
        /// The content, or `nil` if the subject can't read it.
        let object: FoundObject?
        let ranges: [Range<UInt64>]

        var lengthBytes: UInt64 { self.ranges.reduce(0) { $0 + $1.upperBound - $1.lowerBound } }
        var isWhole: Bool { self.ranges == [0..<(self.object?.head.size ?? 0)] }
    }

    /// The most content to read ahead. A file with more is streamed.
    private static let readAheadBytes: UInt64 = 1 << 20

    private let drives: DriveAccess
    private let drive: BucketName
    private let subject: LiveSubject
    /// The check that the files of the current page are still readable.
    private var permission: ReadPermission?
    private let loop: any EventLoop
    private var waiting: ArraySlice<File>
    private var found: ArraySlice<Found> = []
    private var ready: ArraySlice<Part> = []
    private var streamed: RangeReader?

    package init(
        _ files: [File], in drive: BucketName, for subject: Subject, _ drives: DriveAccess,
        on loop: any EventLoop
    ) {
        self.drives = drives
        self.drive = drive
        self.subject = LiveSubject(subject, drives)
        self.loop = loop
        self.waiting = files[...]
    }

    /// Returns the next part, or `nil` after the last file.
    ///
    /// - Throws: If a lookup fails, access is revoked, or a large file can't be read.
    package func next() async throws -> Part? {
        if let bytes = try await self.streamed?.next() { return .bytes(bytes) }
        self.streamed = nil
        if let part = self.ready.popFirst() { return part }
        if self.found.isEmpty, !self.waiting.isEmpty { try await self.lookUpPage() }
        guard let first = self.found.first, let permission = self.permission else { return nil }
        if let object = first.object, first.lengthBytes > Self.readAheadBytes {
            self.found.removeFirst()
            self.streamed = try await RangeReader(object, first.ranges, under: permission)
            return .start(object.head, lengthBytes: first.lengthBytes)
        }
        try await self.readAhead(under: permission)
        return self.ready.popFirst()
    }

    private func readAhead(under permission: ReadPermission) async throws {
        var bytes: UInt64 = 0
        let files = self.found.prefix { file in
            bytes += file.lengthBytes
            return bytes <= Self.readAheadBytes
        }
        self.found.removeFirst(files.count)
        let known = try await permission.read(small: files.map { $0.isWhole ? $0.object : nil })
        let others: [Found] = zip(files, known).filter { $0.1 == nil }.map { $0.0 }
        let results = await others.concurrentResults(limit: SmallFiles.maxConcurrency) {
            (file) async throws -> [UInt8] in
            guard let object = file.object else { throw DriveRefusal.noSuchItem }
            let reader = try await RangeReader(object, file.ranges, under: permission)
            var content: [UInt8] = []
            while let bytes = try await reader.next() { content += bytes }
            return content
        }
        var rest = results[...]
        self.ready = []
        for (file, result) in zip(files, known) {
            switch result ?? rest.removeFirst() {
            case .success(let content):
                guard let head = file.object?.head else { brokenInvariant("content has a head") }
                self.ready.append(.start(head, lengthBytes: file.lengthBytes))
                self.ready.append(.bytes(content[...]))
            case .failure(let error): self.ready.append(.failure(error))
            }
        }
    }

    private func lookUpPage() async throws {
        // The caller may still hold bytes of the previous page, whose check is replaced below.
        try await self.drives.authority.validate()
        let deadline = self.drives.stepDeadline
        let subject = try await self.subject.current(deadline: deadline)
        let wanted = self.waiting.prefix(ContentsQuery.maxFiles)
        var contents = [FoundContent?](repeating: nil, count: wanted.count)
        do {
            contents = try await VerdictWait(
                in: self.drive, for: subject, self.drives, by: deadline
            )
            .contents(of: wanted.map(\.version))
        } catch DriveRefusal.noSuchDrive {
            // A missing drive must look like one in which the subject can read nothing.
        }
        self.waiting = self.waiting.dropFirst(contents.count)
        self.found =
            zip(wanted, contents).map { file, content in
                let whole = 0..<(content?.object.head.size ?? 0)
                // Without ranges it counts as small, so its failure doesn't end the response.
                let ranges = content?.object.blockingVerdict == nil ? file.ranges : []
                return Found(object: content?.object, ranges: ranges.map { $0.clamped(to: whole) })
            }[...]
        let readable = zip(wanted, contents).compactMap { file, content in
            content.map { (number: file.version.number, content: $0) }
        }.filter { $0.content.object.blockingVerdict == nil }
        self.audit(readable, by: subject)
        let checked = readable.map { ContentsQuery.File($0.number, reading: $0.content.object) }
        self.permission?.release()
        self.permission = ReadPermission(
            toRead: checked, in: self.drive, for: subject, self.drives, on: self.loop)
    }

    /// Records a read of each file, or a single one of their folder if it has several of them. A
    /// first sync would otherwise flood the audit log.
    private func audit(_ files: [(number: ItemNumber, content: FoundContent)], by subject: Subject)
    {
        let folders = Dictionary(grouping: files, by: \.content.folder)
        for (number, content) in files {
            let isAlone = folders[content.folder]?.count == 1
            self.drives.reads.note(
                isAlone ? number : content.folder,
                named: (isAlone ? content.name : content.folderName)?.description
                    ?? self.drive.text,
                in: self.drive, by: subject, on: self.loop)
        }
    }
}

/// Reads byte ranges of one version, one after another.
private final class RangeReader {
    private let reader: ObjectReader
    private var ranges: ArraySlice<Range<UInt64>>

    init(
        _ object: FoundObject, _ ranges: [Range<UInt64>], under permission: ReadPermission
    ) async throws {
        self.reader = try await permission.open(object)
        self.ranges = ranges[...]
        self.reader.restrict(to: 0..<0)
    }

    func next() async throws -> ArraySlice<UInt8>? {
        while self.reader.remainingBytes == 0, let range = self.ranges.popFirst() {
            self.reader.restrict(to: range)
        }
        return try await self.reader.next()
    }
}
