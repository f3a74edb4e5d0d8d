import APIDocuments
import Formats
import HTTPSyntax
import IORuntime
import Primitives
import Synchronization

/// Finds the files that a drive already has, with one request per folder instead of one per file.
struct UnchangedFiles {
    let client: FileClient
    /// The destination of the uploads.
    let destination: RemotePath
    /// See `TransferOptions.trustsTimes`.
    let trustsTimes: Bool

    /// Fewer uploads into a folder are checked individually, since the folder may be large.
    private static let minFiles = 4

    /// The uploads that were not found to be unchanged.
    struct Verdict: Sendable {
        /// The files that are missing from the drive or differ.
        var new: [PlannedUpload] = []
        /// The files that must be checked individually.
        var unknown: [PlannedUpload] = []

        fileprivate static func + (one: Self, two: Self) -> Self {
            Self(new: one.new + two.new, unknown: one.unknown + two.unknown)
        }
    }

    /// Counts unchanged files in `progress`, and returns the others.
    func leavingOut(
        _ uploads: [PlannedUpload], _ progress: TransferProgress, until stop: TransferStop
    ) async -> Verdict {
        let folders = Dictionary(grouping: uploads) { Self.split($0.key).folder }
        let found = Mutex(Verdict())
        await self.client.inParallel(folders.sorted { $0.key < $1.key }, until: stop) {
            folder, uploads in
            do throws(FileClientError) {
                let verdict = try await self.compare(uploads, with: folder, progress)
                found.withLock { $0 = $0 + verdict }
            } catch {
                if error.isFatal { stop.end(with: error) }
                found.withLock { $0.unknown += uploads }
            }
        }
        return found.withLock { $0 }
    }

    private func compare(
        _ uploads: [PlannedUpload], with folder: String, _ progress: TransferProgress
    ) async throws(FileClientError) -> Verdict {
        guard uploads.count >= Self.minFiles,
            let there = try await self.client.permits.holding({ () async throws(FileClientError) in
                try await self.client.objects.drives.hashes(
                    inFolder: self.destination.with(key: folder))
            })
        else { return Verdict(unknown: uploads) }
        var verdict = Verdict()
        for upload in uploads {
            guard let file = there[Array(Self.split(upload.key).name.utf8)], file.hasTrustedHash,
                upload.isSame(as: file) != false
            else {
                verdict.new.append(upload)
                continue
            }
            let object = RemoteObject(file, key: upload.key)
            if upload.isSame(as: file) == true
                || (self.trustsTimes && object.stamp?.matches(upload) == true)
            {
                progress.foundUnchanged(bytes: file.sizeBytes)
                continue
            }
            guard let check = object.check else {
                verdict.unknown.append(upload)
                continue
            }
            do {
                if try await check.isContent(
                    ofFile: upload.path, sizeBytes: file.sizeBytes, self.client.environment)
                {
                    progress.foundUnchanged(bytes: file.sizeBytes)
                } else {
                    verdict.new.append(upload)
                }
            } catch {
                // The file is unreadable. Its own upload reports why, and the others continue.
                verdict.unknown.append(upload)
            }
        }
        return verdict
    }

    private static func split(_ key: String) -> (folder: String, name: String) {
        guard let slash = key.utf8.lastIndex(of: .slash) else { return ("", key) }
        return (String(key[...slash]), String(key[key.utf8.index(after: slash)...]))
    }
}

extension DriveClient {
    /// Returns a folder's files by the bytes of their names, or `nil` if the path is not a folder.
    /// A folder with another spelling counts as missing.
    package func hashes(
        inFolder wanted: RemotePath
    ) async throws(FileClientError) -> [[UInt8]: FileDocument]? {
        let path = wanted.description
        let fields = (
            "fields",
            "id,name,kind,size,content_hash,damaged,unchecked,modified_at,updated_at,executable,"
                + "owner_only"
        )
        let folder: FileDocument
        do throws(FileClientError) {
            folder = try await self.fetch(
                API.findFile(query: [("path", path), ("children", "10000"), fields], about: path))
        } catch .refused(let refusal, _) where refusal.isMissingFile { return [:] }
        guard folder.isSpelled(as: wanted) else { return [:] }
        guard var page = ChildrenDocument(json: folder.value(.children) ?? .null) else {
            return nil
        }
        var files: [[UInt8]: FileDocument] = [:]
        while true {
            for file in page.files where !file.isFolder { files[Array(file.name.utf8)] = file }
            guard let cursor = page.nextCursor else { return files }
            let query = [("limit", "10000"), ("cursor", cursor), fields]
            page = try await self.fetch(API.listChildren(folder.id, query: query, about: path))
            guard page.nextCursor != cursor else { throw .malformedResponse(subject: path) }
        }
    }
}
