import Formats
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives

/// Downloads a drive folder as one tar archive, unpacking it as it arrives.
struct ArchiveDownload {
    /// The minimum number of files for which an archive pays off.
    private static let minFiles = 8

    let client: FileClient
    let path: RemotePath
    let directory: String
    let progress: TransferProgress
    let report: @Sendable (TransferEvent) -> Void
    let keepsTimes: Bool

    /// Returns whether an archive is faster and supports all of the requested options. Folders
    /// of larger files are downloaded file by file, in parallel.
    static func suits(
        _ folder: DriveFile, _ options: TransferOptions, _ client: FileClient
    ) -> Bool {
        folder.isFolder && folder.fileCount >= Self.minFiles
            && folder.sizeBytes / UInt64(folder.fileCount) <= client.maxSingleRequestBytes
            && options.filter.choosesAll && !options.verifies && !options.syncs
    }

    /// Returns the keys that were handled, and whether those are all of them. An interrupted
    /// archive can't be resumed.
    func run() async throws(FileClientError) -> (done: Set<String>, isWhole: Bool) {
        var request = EdgeRequest(
            .get, filesAPI: ["archive", self.path.bucket] + self.path.names,
            query: [("format", "tar"), ("hashes", "true")], subject: self.path.description)
        request.acceptedRefusals = [.notFound, .conflict]
        request.acceptsCompression = true
        var attempts = self.client.objects.edges.attempts()
        let response = try await self.client.objects.edges.send(request, &attempts)
        guard response.head.status.isSuccess else {
            await EdgeClient.drain(response)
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
            await EdgeClient.drain(response)
            return (done, isWhole)
        } catch {
            response.close()
            if case .file(let failure) = error { throw failure }
            return (done, false)
        }
    }

    /// Returns an entry's key. Paths in the archive start with the folder's name.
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
            case .readExtendedHeader(let count):
                let details = try await body.read(count)
                try await body.skip(UInt64(TarWriter.padding(after: UInt64(count)).count))
                do throws(TarReader.Failure) { try reader.read(extendedHeader: details) } catch {
                    throw .broken
                }
            case .skip(_, let size, _):
                try await body.skip(size)
                try await body.skip(UInt64(TarWriter.padding(after: size).count))
            }
        }
    }

    /// Extracts one file or folder. A file that can't be written is reported and skipped.
    ///
    /// - Returns: `false` after a checksum mismatch, in which case the file must be downloaded
    ///   separately.
    private func take(
        _ entry: ArchiveEntry, _ key: String, from body: ArchiveBody
    ) async throws(ArchiveBody.Failure) -> Bool {
        var bytes = entry.sizeBytes
        // As in S3, a symbolic link's content is its target.
        var link: [UInt8]?
        if case .symbolicLink(let target) = entry.kind {
            link = Array(target.utf8)
            bytes = UInt64(target.utf8.count)
        }
        // Folders are not counted.
        if entry.kind != .folder { self.progress.found(files: 1, bytes: bytes) }
        var left = entry.sizeBytes
        do throws(FileClientError) {
            let place: DownloadName.Place
            do throws(DownloadName.Refusal) {
                place = try DownloadName.place(of: key, askedFor: self.path)
            } catch {
                throw .invalidDownloadPath(subject: self.path.with(key: key).description, error)
            }
            switch place {
            case .folder(let name):
                try await PartialDownload.createFolders(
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
                        self.progress.excluded(bytes: bytes)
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
                self.progress.excluded(bytes: bytes)
                throw .broken
            }
            if entry.kind != .folder { self.progress.failed(bytes: bytes) }
            guard !error.isFatal else { throw .file(error) }
            self.report(.failed(error))
            try await body.skip(left)
        }
        return true
    }

    /// Writes and finalizes a file. Returns `false` after a checksum mismatch.
    private func fill(
        _ partial: PartialDownload, link: [UInt8]?, from body: ArchiveBody, _ left: inout UInt64
    ) async throws(FileClientError) -> Bool {
        if let link { return try await partial.finish(whole: link) }
        let isSmall = left <= TransferLimits.pieceBytes
        repeat {
            let piece: [UInt8]
            do throws(ArchiveBody.Failure) {
                piece = try await body.read(Int(min(left, UInt64(TransferLimits.pieceBytes))))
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
    /// The components of the key.
    var names: [String] { self.key.utf8.split(separator: .slash).map { String(Substring($0)) } }
}

/// Reads exact byte counts from a response body.
private final class ArchiveBody {
    enum Failure: Error {
        /// The archive is truncated or malformed.
        case broken
        /// An error that prevents writing any more files.
        case file(FileClientError)
    }

    private let response: StreamedResponse
    private var buffer: [UInt8] = []
    private var start = 0
    private(set) var isBroken = false

    init(_ response: StreamedResponse) { self.response = response }

    /// Returns between 1 and `limit` bytes.
    private func next(upTo limit: Int) async throws(Failure) -> ArraySlice<UInt8> {
        if self.start == self.buffer.count {
            do throws(HTTPClientError) {
                self.buffer = try await self.response.read(upTo: TransferLimits.readBytes)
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
