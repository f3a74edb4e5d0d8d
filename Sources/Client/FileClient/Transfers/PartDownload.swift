import Cryptography
import IORuntime
import Primitives
import Synchronization

/// Gets a large object in parts, several at once and through several edges, into a temporary file.
/// The file gets its name when it has all bytes and the right checksum. Until then it stays, and
/// the next run continues with it.
final class PartDownload: Sendable {
    private let client: FileClient
    private let object: ObjectFacts
    private let directory: String
    private let name: String
    private let temporary: String
    private let progress: TransferProgress
    private let state = Mutex(PartCounts())

    private struct Opened: Sendable {
        let file: any File
        let record: PartialRecord
    }

    /// - Parameter name: the path below `directory`; must have been checked by `DownloadName`.
    init(
        _ client: FileClient, _ object: ObjectFacts, as name: String, in directory: String,
        _ progress: TransferProgress
    ) {
        self.client = client
        self.object = object
        self.directory = directory
        self.name = name
        self.progress = progress
        let folder = PartialDownload.folders(of: name).last.map { "\(directory)/\($0)" }
        // The same name in each run, so that the next one finds the file.
        let digits = Hex.encode(SHA256.hash(Array(name.utf8))).prefix(16)
        self.temporary = "\(folder ?? directory)/\(PartialFiles.name(digits: digits))"
    }

    func run(sync: Bool) async throws(FileClientError) {
        try await PartialDownload.makeFolders(
            PartialDownload.folders(of: self.name), in: self.directory, self.client.environment)
        for round in 1... {
            let opened = try await self.open()
            defer { opened.file.close() }
            do throws(FileClientError) { try await self.fetchParts(into: opened) } catch {
                let isOver = error.endsDownload
                self.progress.ended(self.state.withLock { $0 }, isWhole: false, waits: !isOver)
                if isOver { try await self.remove() }
                throw error
            }
            guard let mismatch = try await self.mismatch(of: opened.file) else {
                try await self.finish(opened.file, sync: sync)
                return self.progress.ended(
                    self.state.withLock { $0 }, isWhole: true, waits: false)
            }
            self.progress.ended(self.state.withLock { $0 }, isWhole: false, waits: false)
            self.state.withLock { $0 = PartCounts() }
            try await self.remove()
            guard round < TransferBounds.maxCorruptedAnswers else {
                throw .corrupted(
                    subject: self.object.path.description, expected: mismatch.expected,
                    received: mismatch.received)
            }
        }
    }

    /// Opens the file of an earlier run, or makes one.
    private func open() async throws(FileClientError) -> Opened {
        let (files, path) = (self.client.environment.files, self.temporary)
        let size = self.object.sizeBytes
        let fresh = PartialRecord(
            etag: self.object.etag,
            plan: PartPlan(sizeBytes: size, wanted: self.client.options.partBytes))
        enum Opening: Sendable {
            case opened(Opened)
            case inTheWay(FileKind)
            case busy
        }
        let opening = try await self.blocking { () throws(FileError) -> Opening in
            let kind = try files.kind(path)
            guard kind == nil || kind == .file else { return .inTheWay(kind ?? .special) }
            let file = try files.open(path, .openOrCreate)
            do throws(FileError) {
                guard try file.tryLock() else {
                    file.close()
                    return .busy
                }
                let bytes = try file.read(PartialRecord.limitBytes, at: size)
                if let record = PartialRecord(bytes, etag: fresh.etag, sizeBytes: size) {
                    return .opened(Opened(file: file, record: record))
                }
                try file.truncate(to: 0)
                try file.write(fresh.bytes, at: size)
                return .opened(Opened(file: file, record: fresh))
            } catch {
                file.close()
                throw error
            }
        }
        switch opening {
        case .opened(let opened): return opened
        case .inTheWay(let kind): throw .blockedByEntry(path: path, kind)
        case .busy: throw .busy(path: "\(self.directory)/\(self.name)")
        }
    }

    private func fetchParts(into opened: Opened) async throws(FileClientError) {
        let record = opened.record
        for part in record.isThere.indices where record.isThere[part] {
            let range = record.plan.range(part)
            self.stands(range.upperBound - range.lowerBound, isKept: true)
        }
        let stop = TransferStop()
        await self.client.inParallel(record.missing, until: stop) { part in
            do throws(FileClientError) {
                try await self.client.slots.holding { () async throws(FileClientError) in
                    try await self.fetch(part, into: opened)
                }
            } catch {
                stop.end(with: error)
            }
        }
        if let failure = stop.error { throw failure }
    }

    private func fetch(_ part: Int, into opened: Opened) async throws(FileClientError) {
        let (file, range) = (opened.file, opened.record.plan.range(part))
        var movedBytes = 0
        do throws(FileClientError) {
            try await self.client.objects.read(range, of: self.object) {
                (bytes, offset) async throws(FileClientError) -> Bool in
                try await self.blocking { () throws(FileError) in
                    try file.write(bytes, at: offset)
                }
                movedBytes += bytes.count
                self.progress.moved(bytes.count)
                return true
            }
            let mark = opened.record.markOffset(part)
            try await self.blocking { () throws(FileError) in try file.write([1], at: mark) }
        } catch {
            self.progress.takenBack(UInt64(movedBytes))
            throw error
        }
        self.stands(UInt64(movedBytes), isKept: false)
    }

    private func stands(_ bytes: UInt64, isKept: Bool) {
        self.state.withLock { counts in
            if isKept { counts.keptBytes += bytes } else { counts.movedBytes += bytes }
            counts.standingBytes += bytes
        }
        if isKept { self.progress.kept(bytes) }
        self.progress.stands(bytes)
    }

    private func mismatch(
        of file: any File
    ) async throws(FileClientError) -> (expected: String, received: String)? {
        try await self.object.check.mismatch(
            in: file, sizeBytes: self.object.sizeBytes, self.client.environment)
    }

    private func finish(_ file: any File, sync: Bool) async throws(FileClientError) {
        let (files, temporary) = (self.client.environment.files, self.temporary)
        let (path, size) = ("\(self.directory)/\(self.name)", self.object.sizeBytes)
        let isExecutable = self.object.isExecutable
        let inTheWay = try await self.blocking { () throws(FileError) -> FileKind? in
            if try files.kind(path) == .directory { return .directory }
            try file.truncate(to: size)
            if isExecutable { try files.makeExecutable(temporary) }
            if sync { try file.sync() }
            try files.rename(temporary, to: path)
            if sync { try files.syncDirectory(PartialDownload.parent(of: path)) }
            return nil
        }
        if let inTheWay { throw .blockedByEntry(path: path, inTheWay) }
    }

    private func remove() async throws(FileClientError) {
        let (files, temporary) = (self.client.environment.files, self.temporary)
        try await self.blocking { () throws(FileError) in try files.remove(temporary) }
    }

    private func blocking<Value: Sendable>(
        _ work: @escaping @Sendable () throws(FileError) -> Value
    ) async throws(FileClientError) -> Value {
        do throws(FileError) {
            return try await self.client.environment.blocking(.disk, throwing: work)
        } catch {
            throw .file(error)
        }
    }
}

extension FileClientError {
    /// Whether a later run cannot use the parts so far.
    fileprivate var endsDownload: Bool {
        if case .changedWhileRead = self { true } else { false }
    }
}
