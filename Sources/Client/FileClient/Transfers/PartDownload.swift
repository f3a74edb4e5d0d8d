import Cryptography
import IORuntime
import Primitives
import Synchronization

/// Downloads a large object in parts, in parallel and across edges, into a temporary file. The file
/// is renamed once it is complete and verified. If the download is interrupted, the next run
/// resumes it.
final class PartDownload: Sendable {
    private let client: FileClient
    private let object: ObjectMetadata
    private let directory: String
    private let name: String
    private let temporary: String
    private let progress: TransferProgress
    private let state = Mutex(PartCounts())

    private struct Opened: Sendable {
        let file: any File
        let record: PartialRecord
    }

    /// - Parameter name: The path below `directory`, which `DownloadName` must have validated.
    init(
        _ client: FileClient, _ object: ObjectMetadata, as name: String, in directory: String,
        _ progress: TransferProgress
    ) {
        self.client = client
        self.object = object
        self.directory = directory
        self.name = name
        self.progress = progress
        let folder = PartialDownload.folders(of: name).last.map { "\(directory)/\($0)" }
        // The name is deterministic, so that the next run finds the file.
        let digits = Hex.encode(SHA256.hash(Array(name.utf8))).prefix(16)
        self.temporary = "\(folder ?? directory)/\(PartialFiles.name(digits: digits))"
    }

    func run(sync: Bool) async throws(FileClientError) {
        try await PartialDownload.createFolders(
            PartialDownload.folders(of: self.name), in: self.directory, self.client.environment)
        for round in 1... {
            let opened = try await self.open()
            defer { opened.file.close() }
            do throws(FileClientError) { try await self.fetchParts(into: opened) } catch {
                let isOver = error.endsDownload
                self.progress.ended(
                    self.state.withLock { $0 }, isWhole: false, isResumable: !isOver)
                if isOver { try await self.remove() }
                throw error
            }
            guard let mismatch = try await self.mismatch(of: opened.file) else {
                try await self.finish(opened.file, sync: sync)
                return self.progress.ended(
                    self.state.withLock { $0 }, isWhole: true, isResumable: false)
            }
            self.progress.ended(self.state.withLock { $0 }, isWhole: false, isResumable: false)
            self.state.withLock { $0 = PartCounts() }
            try await self.remove()
            guard round < TransferLimits.maxCorruptResponses else {
                throw .corrupted(
                    subject: self.object.path.description, expected: mismatch.expected,
                    received: mismatch.received)
            }
        }
    }

    /// Opens the temporary file from an earlier run, or creates one.
    private func open() async throws(FileClientError) -> Opened {
        let (files, path) = (self.client.environment.files, self.temporary)
        let size = self.object.sizeBytes
        let fresh = PartialRecord(
            etag: self.object.etag,
            plan: PartPlan(sizeBytes: size, wanted: self.client.options.partBytes))
        enum Opening: Sendable {
            case opened(Opened)
            case obstacle(FileKind)
            case busy
        }
        let opening = try await self.client.environment.onDisk { () throws(FileError) -> Opening in
            let kind = try files.kind(path)
            guard kind == nil || kind == .file else { return .obstacle(kind ?? .special) }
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
        case .obstacle(let kind): throw .blockedByEntry(path: path, kind)
        case .busy: throw .busy(path: "\(self.directory)/\(self.name)")
        }
    }

    private func fetchParts(into opened: Opened) async throws(FileClientError) {
        let record = opened.record
        for part in record.isPresent.indices where record.isPresent[part] {
            let range = record.plan.range(part)
            self.recordPart(range.upperBound - range.lowerBound, isKept: true)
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
                try await self.client.environment.onDisk { () throws(FileError) in
                    try file.write(bytes, at: offset)
                }
                movedBytes += bytes.count
                self.progress.moved(bytes.count)
                return true
            }
            let mark = opened.record.markOffset(part)
            try await self.client.environment.onDisk { () throws(FileError) in
                try file.write([1], at: mark)
            }
        } catch {
            self.progress.rolledBack(UInt64(movedBytes))
            throw error
        }
        self.recordPart(UInt64(movedBytes), isKept: false)
    }

    private func recordPart(_ bytes: UInt64, isKept: Bool) {
        self.state.withLock { counts in
            if isKept { counts.keptBytes += bytes } else { counts.movedBytes += bytes }
            counts.resumableBytes += bytes
        }
        if isKept { self.progress.kept(bytes) }
        self.progress.addResumable(bytes)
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
        let obstacle = try await self.client.environment.onDisk {
            () throws(FileError) -> FileKind? in
            if try files.kind(path) == .directory { return .directory }
            try file.truncate(to: size)
            if isExecutable { try files.makeExecutable(temporary) }
            if sync { try file.sync() }
            try files.rename(temporary, to: path)
            if sync { try files.syncDirectory(PartialDownload.parent(of: path)) }
            return nil
        }
        if let obstacle { throw .blockedByEntry(path: path, obstacle) }
    }

    private func remove() async throws(FileClientError) {
        let (files, temporary) = (self.client.environment.files, self.temporary)
        try await self.client.environment.onDisk { () throws(FileError) in
            try files.remove(temporary)
        }
    }
}

extension FileClientError {
    /// Whether the error makes the downloaded parts useless to a later run.
    fileprivate var endsDownload: Bool {
        if case .changedWhileRead = self { true } else { false }
    }
}
