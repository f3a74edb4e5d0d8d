import Formats
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives

/// Puts many small files into a drive by one request, as a tar archive.
package struct ArchiveUpload {
    /// Larger files have a request of their own.
    package static let largestFileBytes: UInt64 = 1 << 20
    /// The bytes of an archive are in memory until an edge has confirmed it.
    private static let maxBytes: UInt64 = 8 << 20
    private static let maxFiles = 1_000
    /// Fewer files are sent one by one, which states a checksum for each.
    private static let minFiles = 4

    /// A drive, or a folder by its id.
    let drive: RemotePath
    let client: FileClient

    /// Splits a plan into archives, and files that have a request of their own.
    package static func split(
        _ uploads: [PlannedUpload]
    ) -> (archives: [[PlannedUpload]], others: [PlannedUpload]) {
        var others = uploads.filter { $0.sizeBytes > Self.largestFileBytes }
        var archives: [[PlannedUpload]] = []
        var archive: [PlannedUpload] = []
        var bytes: UInt64 = 0
        for upload in uploads where upload.sizeBytes <= Self.largestFileBytes {
            if archive.count == Self.maxFiles || bytes + upload.sizeBytes > Self.maxBytes {
                archives.append(archive)
                (archive, bytes) = ([], 0)
            }
            archive.append(upload)
            bytes += upload.sizeBytes
        }
        if archive.count >= Self.minFiles {
            archives.append(archive)
        } else {
            others += archive
        }
        return (archives, others)
    }

    /// Returns the files that were not stored, as far as an edge has said so. Each of them has its reason, which
    /// a request of its own tells.
    func send(
        _ uploads: [PlannedUpload], _ progress: TransferProgress
    ) async throws(FileClientError) -> [PlannedUpload] {
        let files = self.client.environment.files
        let archive = await self.client.environment.blocking(.disk) { Archive(of: uploads, files) }
        let (body, sent) = (archive.bytes, archive.files)
        var left = archive.leftOut
        guard !sent.isEmpty else { return left }
        var request = EdgeRequest(
            .put, filesAPI: ["archive", self.drive.bucket], subject: self.drive.description)
        request.headers = [("content-type", "application/x-tar")]
        let answer: EdgeAnswer
        do throws(FileClientError) {
            answer = try await self.client.objects.edges.fetch(
                request, bodyBytes: UInt64(body.count)
            ) { .bytes(body) }
        } catch {
            guard case .refused = error, !error.befallsAll else { throw error }
            return uploads
        }
        guard let report = ArchiveReport(answer.body), report.isWhole(of: sent.count) else {
            return uploads
        }
        for (upload, size) in sent {
            if report.failedPaths.contains(upload.key) {
                left.append(upload)
            } else {
                progress.moved(Int(size))
                progress.finished()
            }
        }
        return left
    }

    /// Making one blocks.
    private struct Archive: Sendable {
        private(set) var bytes: [UInt8] = []
        private(set) var files: [(upload: PlannedUpload, sizeBytes: UInt64)] = []
        /// These cannot be read, or have become large.
        private(set) var leftOut: [PlannedUpload] = []

        init(of uploads: [PlannedUpload], _ system: any FileSystem) {
            // A header, one with details, these, and padding.
            let extraBytes = 4 * TarWriter.blockBytes
            self.bytes.reserveCapacity(
                uploads.reduce(TarWriter.end.count) { $0 + Int($1.sizeBytes) + extraBytes })
            for upload in uploads where !self.append(upload, system) { self.leftOut.append(upload) }
            self.bytes += TarWriter.end
        }

        private mutating func append(_ upload: PlannedUpload, _ system: any FileSystem) -> Bool {
            let limit = ArchiveUpload.largestFileBytes
            do throws(FileError) {
                guard let status = try system.status(upload.path), !status.isDirectory,
                    status.sizeBytes <= limit
                else { return false }
                let content = try system.contents(of: upload.path, limit: Int(limit))
                var entry = ArchiveEntry(
                    upload.key, .file, sizeBytes: UInt64(content.count),
                    modifiedNanoseconds: status.modified.nanoseconds)
                entry.isExecutable = FileDetails(status, keepsTime: false).isExecutable
                self.bytes += TarWriter.header(of: entry)
                self.bytes += content
                self.bytes += TarWriter.padding(after: entry.sizeBytes)
                self.files.append((upload, entry.sizeBytes))
                return true
            } catch { return false }
        }
    }
}

/// What an edge says of an archive that it was sent.
package struct ArchiveReport: Equatable, Sendable {
    package let storedFiles: Int
    package let failedCount: Int
    /// Paths in the archive.
    package let failedPaths: Set<String>

    package init?(_ body: [UInt8]) {
        guard let document = JSONValue(body), let files = document["files"]?.integer(as: Int.self),
            let failed = document["failed"]?.integer(as: Int.self),
            case .array(let failures)? = document["failures"]
        else { return nil }
        self.storedFiles = files
        self.failedCount = failed
        self.failedPaths = Set(failures.compactMap { $0["path"]?.text })
    }

    /// Whether it says of each file what became of it.
    package func isWhole(of fileCount: Int) -> Bool {
        self.storedFiles + self.failedCount == fileCount
            && self.failedPaths.count == self.failedCount
    }
}
