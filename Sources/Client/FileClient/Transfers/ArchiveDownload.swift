import Formats
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives

/// Gets a folder of a drive by one request, as a tar archive that is unpacked while it arrives.
struct ArchiveDownload {
    /// Folders whose files are larger on average are fetched file by file, several at once.
    private static let defaultFileBytes: UInt64 = 1 << 20
    /// Fewer files need no archive.
    private static let minFiles = 8

    let client: FileClient
    let path: RemotePath
    let directory: String
    let progress: TransferProgress
    let report: @Sendable (TransferEvent) -> Void
    let keepsTimes: Bool

    /// Whether an archive is the faster way, and leaves nothing out that the user wants.
    static func suits(_ folder: DriveFile, _ options: TransferOptions) -> Bool {
        folder.isFolder && folder.fileCount >= Self.minFiles
            && folder.sizeBytes / UInt64(folder.fileCount) <= Self.defaultFileBytes
            && options.filter.choosesAll && !options.verifies && !options.syncs
    }

    /// Returns the keys of the files that are done, and whether these are all. An archive that breaks off cannot be
    /// continued.
    func run() async throws(FileClientError) -> (done: Set<String>, isWhole: Bool) {
        var request = EdgeRequest(
            .get, filesAPI: ["archive", self.path.bucket] + self.path.names,
            query: [("format", "tar"), ("hashes", "true")], subject: self.path.description)
        request.acceptedRefusals = [.notFound, .conflict]
        var attempts = self.client.objects.edges.attempts()
        let response = try await self.client.objects.edges.send(request, &attempts)
        guard response.head.status.isSuccess else {
            await EdgeClient.readAway(response)
            return ([], false)
        }
        var done: Set<String> = []
        var isWhole = true
        let body = ArchiveBody(response)
        do throws(ArchiveBody.Failure) {
            var reader = TarReader()
            while let entry = try await Self.nextEntry(of: body, &reader) {
                if let key = self.key(of: entry) {
                    if try await self.take(entry, key, from: body) {
                        done.insert(key)
                    } else {
                        isWhole = false
                    }
                } else {
                    try await body.skip(entry.sizeBytes)
                }
                try await body.skip(UInt64(TarWriter.padding(after: entry.sizeBytes).count))
            }
            await EdgeClient.readAway(response)
            return (done, isWhole)
        } catch {
            response.close()
            if case .file(let failure) = error { throw failure }
            return (done, false)
        }
    }

    /// The paths in the archive begin with the name of the folder.
    private func key(of entry: ArchiveEntry) -> String? {
        let names = entry.path.utf8.split(separator: .slash).dropFirst()
        guard !names.isEmpty else { return nil }
        let key =
            self.path.folderPrefix + names.map { String(Substring($0)) }.joined(separator: "/")
        return entry.kind == .folder ? key + "/" : key
    }

    private static func nextEntry(
        of body: ArchiveBody, _ reader: inout TarReader
    ) async throws(ArchiveBody.Failure) -> ArchiveEntry? {
        while true {
            let step: TarReader.Step
            let block = try await body.read(TarWriter.blockBytes)
            do throws(TarReader.Failure) { step = try reader.read(header: block) } catch {
                throw .broken
            }
            switch step {
            case .next: continue
            case .entry(let entry): return entry
            case .end: return nil
            case .readDetails(let count):
                let details = try await body.read(count)
                try await body.skip(UInt64(TarWriter.padding(after: UInt64(count)).count))
                do throws(TarReader.Failure) { try reader.read(details: details) } catch {
                    throw .broken
                }
            case .skip(_, let size, _):
                try await body.skip(size)
                try await body.skip(UInt64(TarWriter.padding(after: size).count))
            }
        }
    }

    /// Writes one file, or makes a folder. Reports a file that cannot be written, and skips its bytes. Returns false if the
    /// bytes are not those that the edge states: the file must be fetched again, by itself.
    private func take(
        _ entry: ArchiveEntry, _ key: String, from body: ArchiveBody
    ) async throws(ArchiveBody.Failure) -> Bool {
        var bytes = entry.sizeBytes
        // As in S3, the content of a link is where it leads.
        var link: [UInt8]?
        if case .symbolicLink(let target) = entry.kind {
            link = Array(target.utf8)
            bytes = UInt64(target.utf8.count)
        }
        // Only files count.
        if entry.kind != .folder { self.progress.found(files: 1, bytes: bytes) }
        var left = entry.sizeBytes
        do throws(FileClientError) {
            let place: DownloadName.Place
            do throws(DownloadName.Refusal) {
                place = try DownloadName.place(of: key, askedFor: self.path)
            } catch {
                throw .noDownloadPlace(subject: self.path.with(key: key).description, error)
            }
            switch place {
            case .folder(let name):
                try await PartialDownload.makeFolders(
                    PartialDownload.folders(of: name + "/"), in: self.directory,
                    self.client.environment)
            case .file(let name):
                let partial = PartialDownload(
                    name, in: self.directory, self.client.environment, self.progress,
                    self.client.partialFiles)
                let check = entry.contentHash.flatMap {
                    ContentCheck(Hex.encode($0), sizeBytes: entry.sizeBytes)
                }
                partial.restart(etag: nil, check: check ?? .none)
                partial.isExecutable = entry.isExecutable
                if self.keepsTimes {
                    partial.modified = Timestamp(
                        milliseconds: entry.modifiedNanoseconds / 1_000_000)
                }
                do throws(FileClientError) {
                    guard try await self.fill(partial, link: link, from: body, &left) else {
                        await partial.abandon()
                        self.progress.leftOut(bytes: bytes)
                        return false
                    }
                } catch {
                    await partial.abandon()
                    throw error
                }
            }
            if entry.kind != .folder { self.progress.finished() }
        } catch {
            if body.isBroken {
                self.progress.leftOut(bytes: bytes)
                throw .broken
            }
            if entry.kind != .folder { self.progress.failed(bytes: bytes) }
            guard !error.befallsAll else { throw .file(error) }
            self.report(.failed(error))
            try await body.skip(left)
        }
        return true
    }

    /// Reads the bytes that are left of a file, and finishes it. Returns false if they don't have its checksum.
    private func fill(
        _ partial: PartialDownload, link: [UInt8]?, from body: ArchiveBody, _ left: inout UInt64
    ) async throws(FileClientError) -> Bool {
        if let link { return try await partial.finish(whole: link) }
        let isSmall = left <= TransferBounds.pieceBytes
        repeat {
            let piece: [UInt8]
            do throws(ArchiveBody.Failure) {
                piece = try await body.read(Int(min(left, UInt64(TransferBounds.pieceBytes))))
            } catch { throw .changedWhileRead(self.path) }
            left -= UInt64(piece.count)
            if isSmall { return try await partial.finish(whole: piece) }
            try await partial.append(piece)
        } while left > 0
        guard partial.mismatch == nil else { return false }
        try await partial.finish(sync: false)
        return true
    }
}

extension RemotePath {
    /// The names of the key.
    var names: [String] { self.key.utf8.split(separator: .slash).map { String(Substring($0)) } }
}

/// The body of a response, of which exact numbers of bytes are read.
private final class ArchiveBody {
    enum Failure: Error {
        /// The archive broke off, or is none.
        case broken
        /// No file can be written any more.
        case file(FileClientError)
    }

    private let response: HTTPClientResponse
    private var buffer: [UInt8] = []
    private var start = 0
    private(set) var isBroken = false

    init(_ response: HTTPClientResponse) { self.response = response }

    /// At least one byte, and at most `limit`.
    private func next(upTo limit: Int) async throws(Failure) -> ArraySlice<UInt8> {
        if self.start == self.buffer.count {
            do throws(HTTPClientError) {
                self.buffer = try await self.response.read(upTo: TransferBounds.readBytes)
            } catch { self.buffer = [] }
            self.start = 0
            guard !self.buffer.isEmpty else {
                self.isBroken = true
                throw .broken
            }
        }
        let part = self.buffer[self.start...].prefix(limit)
        self.start += part.count
        return part
    }

    func read(_ count: Int) async throws(Failure) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(count)
        while bytes.count < count { bytes += try await self.next(upTo: count - bytes.count) }
        return bytes
    }

    func skip(_ count: UInt64) async throws(Failure) {
        var left = count
        while left > 0 { left -= UInt64(try await self.next(upTo: Int(clamping: left)).count) }
    }
}
