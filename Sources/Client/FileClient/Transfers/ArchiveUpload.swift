import Formats
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives

/// Uploads many small files to a drive as one tar archive.
package struct ArchiveUpload {
    /// Larger files are uploaded individually.
    package static let maxFileBytes: UInt64 = 1 << 20
    /// The size limit of an archive, which stays in memory until an edge acknowledges it.
    private static let maxBytes: UInt64 = 8 << 20
    private static let maxFiles = 1_000
    /// Fewer files are uploaded individually, which gives each its own checksum.
    private static let minFiles = 4

    /// The drive, or a folder by ID.
    let drive: RemotePath
    let client: FileClient

    /// Splits uploads into archives and files to upload individually.
    package static func split(
        _ uploads: [PlannedUpload]
    ) -> (archives: [[PlannedUpload]], others: [PlannedUpload]) {
        var others = uploads.filter { $0.sizeBytes > Self.maxFileBytes }
        var archives: [[PlannedUpload]] = []
        var archive: [PlannedUpload] = []
        var bytes: UInt64 = 0
        for upload in uploads where upload.sizeBytes <= Self.maxFileBytes {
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

    /// Sends one archive, and returns the files that were not confirmed as stored. Uploading them
    /// individually reveals why.
    func send(
        _ uploads: [PlannedUpload], _ progress: TransferProgress
    ) async throws(FileClientError) -> [PlannedUpload] {
        let files = self.client.environment.files
        let archive = await self.client.environment.blocking(.disk) { Archive(of: uploads, files) }
        let (body, sent) = (archive.bytes, archive.files)
        var left = archive.excluded
        guard !sent.isEmpty else { return left }
        var request = EdgeRequest(
            .put, filesAPI: ["archive", self.drive.bucket], subject: self.drive.description)
        request.headers = [("content-type", "application/x-tar")]
        let response: EdgeResponse
        do throws(FileClientError) {
            response = try await self.client.objects.edges.fetch(
                request, bodyBytes: UInt64(body.count)
            ) { .bytes(body) }
        } catch {
            guard case .refused = error, !error.isFatal else { throw error }
            return uploads
        }
        guard let report = ArchiveReport(response.body), report.isWhole(of: sent.count) else {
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

    /// A tar archive in memory. Building one blocks on file I/O.
    private struct Archive: Sendable {
        private(set) var bytes: [UInt8] = []
        private(set) var files: [(upload: PlannedUpload, sizeBytes: UInt64)] = []
        /// The files that were unreadable or have grown too large.
        private(set) var excluded: [PlannedUpload] = []

        init(of uploads: [PlannedUpload], _ system: any FileSystem) {
            // A header, an extended header, its data, and padding.
            let extraBytes = 4 * TarWriter.blockBytes
            self.bytes.reserveCapacity(
                uploads.reduce(TarWriter.end.count) { $0 + Int($1.sizeBytes) + extraBytes })
            for upload in uploads where !self.append(upload, system) {
                self.excluded.append(upload)
            }
            self.bytes += TarWriter.end
        }

        private mutating func append(_ upload: PlannedUpload, _ system: any FileSystem) -> Bool {
            let limit = ArchiveUpload.maxFileBytes
            do throws(FileError) {
                guard let status = try system.status(upload.path), !status.isDirectory,
                    status.sizeBytes <= limit
                else { return false }
                let content = try system.contents(of: upload.path, limit: Int(limit))
                var entry = ArchiveEntry(
                    upload.key, .file, sizeBytes: UInt64(content.count),
                    modifiedNanoseconds: status.modified.nanoseconds)
                entry.isExecutable = UploadAttributes(status, keepsTime: false).isExecutable
                self.bytes += TarWriter.header(of: entry)
                self.bytes += content
                self.bytes += TarWriter.padding(after: entry.sizeBytes)
                self.files.append((upload, entry.sizeBytes))
                return true
            } catch { return false }
        }
    }
}

/// An edge's response to an uploaded archive.
package struct ArchiveReport: Equatable, Sendable {
    package let storedFiles: Int
    package let failedCount: Int
    /// The failed paths, as named in the archive.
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

    /// Returns whether the report accounts for every file.
    package func isWhole(of fileCount: Int) -> Bool {
        self.storedFiles + self.failedCount == fileCount
            && self.failedPaths.count == self.failedCount
    }
}
