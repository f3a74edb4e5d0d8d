import Cryptography
import Formats
import HTTPSyntax
import IORuntime
import Primitives
import Signing
import Synchronization

/// Uploads a large file to a drive in chunks, in parallel and across edges.
///
/// The cluster identifies an unfinished upload by its chunk hashes. A later run can therefore
/// resume it without local state, and an edge refuses any chunk that has changed since.
package final class DriveUpload: Sendable {
    private let client: FileClient
    private let target: RemotePath
    private let path: String
    private let file: any File
    private let status: FileStatus
    private let details: UploadAttributes
    private let plan: PartPlan
    private let progress: TransferProgress
    private let state = Mutex(State())

    private struct State {
        var hashes: [Int: [UInt8]] = [:]
        var counts = PartCounts()
        /// Whether the cluster has assembled the chunks into a file.
        var isComplete = false
    }

    /// - Parameter status: The file's status when it was opened.
    init(
        _ client: FileClient, _ target: RemotePath, path: String, _ file: any File,
        _ status: FileStatus, _ details: UploadAttributes, _ progress: TransferProgress
    ) {
        self.client = client
        self.target = target
        self.path = path
        self.file = file
        self.status = status
        self.details = details
        self.plan = Self.plan(sizeBytes: status.sizeBytes, wanted: client.options.partBytes)
        self.progress = progress
    }

    /// Chooses a chunk size that is a multiple of 4 MiB. Only files uploaded in 4 MiB chunks get a
    /// content hash.
    ///
    /// - Parameter wanted: The preferred size, which is rounded up, or `nil` for the smallest
    ///   possible.
    package static func plan(sizeBytes: UInt64, wanted: UInt64?) -> PartPlan {
        let block = ContentCheck.driveBlockBytes
        var blocks = max(1, ((wanted ?? block) + block - 1) / block)
        while PartPlan(sizeBytes: sizeBytes, partBytes: blocks * block).partCount
            > Int(PartPlan.maxParts)
        {
            blocks += 1
        }
        return PartPlan(sizeBytes: sizeBytes, partBytes: blocks * block)
    }

    func run() async throws(FileClientError) {
        try await self.inParallel(Array(0..<self.plan.partCount)) {
            (index) async throws(FileClientError) in
            let slice = self.slice(index)
            do throws(FileError) {
                let hash = try await slice.hash()
                self.state.withLock { $0.hashes[index] = hash }
            } catch { throw .file(error) }
        }
        // If the file changed, the hashes may mix two versions of it.
        try await self.client.environment.checkUnchanged(self.path, since: self.status)
        let upload = try await self.open()
        do throws(FileClientError) {
            try await self.inParallel(upload.missing) { (index) async throws(FileClientError) in
                try await self.send(index, of: upload)
            }
            if !self.state.withLock({ $0.isComplete }) {
                _ = try await self.client.objects.drives.send(
                    .post, ["uploads", upload.id, "complete"], about: self.path)
            }
        } catch {
            let isResumable = !error.endsUpload
            self.progress.ended(
                self.state.withLock { $0.counts }, isWhole: false, isResumable: isResumable)
            if !isResumable { await self.cancel(upload) }
            throw error
        }
        self.progress.ended(self.state.withLock { $0.counts }, isWhole: true, isResumable: false)
    }

    private func inParallel(
        _ indices: [Int], _ work: @escaping @Sendable (Int) async throws(FileClientError) -> Void
    ) async throws(FileClientError) {
        let stop = TransferStop()
        await self.client.inParallel(indices, until: stop) { index in
            do throws(FileClientError) {
                try await self.client.slots.holding { () async throws(FileClientError) in
                    try await work(index)
                }
            } catch { stop.end(with: error) }
        }
        if let failure = stop.error { throw failure }
    }

    private func slice(_ index: Int) -> FileSlice {
        FileSlice(self.file, self.plan.range(index), self.client.environment, self.progress)
    }

    // MARK: - Requests

    /// Starts the upload, or finds the one from an earlier run.
    private func open() async throws(FileClientError) -> OpenedUpload {
        let hashes = self.state.withLock { $0.hashes }
        let chunks = (0..<self.plan.partCount).map { JSONValue.text(Hex.encode(hashes[$0] ?? [])) }
        var members: [JSONValue.Member] = [
            .init("path", .text(self.target.description)), .init("parents", true),
            .init("size", .text("\(self.plan.sizeBytes)")),
            .init("chunk_size", .text("\(self.plan.partBytes)")),
            .init("executable", .bool(self.details.isExecutable)), .init("chunks", .array(chunks)),
        ]
        if let time = self.details.modified {
            members.append(.init("modified_at", .text(ISOTime.text(time))))
        }
        let response = try await self.client.objects.drives.send(
            .post, ["uploads"], .object(members), about: self.path)
        guard let document = JSONValue(response.body), let upload = OpenedUpload(document),
            upload.isPresent.count == self.plan.partCount
        else { throw .malformedResponse(subject: self.path) }
        for (index, isPresent) in upload.isPresent.enumerated() where isPresent {
            let range = self.plan.range(index)
            self.progress.kept(range.upperBound - range.lowerBound)
            self.recordPart(range.upperBound - range.lowerBound, isKept: true)
        }
        return upload
    }

    private func send(_ index: Int, of upload: OpenedUpload) async throws(FileClientError) {
        let slice = self.slice(index)
        let hash = self.state.withLock { $0.hashes[index] } ?? []
        var request = EdgeRequest(
            .put, filesAPI: ["uploads", upload.id, "chunks", "\(index + 1)"],
            query: [("sha256", Hex.encode(hash))], subject: self.path)
        request.compressesBody = true
        let isComplete: Bool
        do throws(FileClientError) {
            let response = try await self.client.objects.edges.fetch(
                request, bodyBytes: slice.sizeBytes
            ) { slice.body() }
            isComplete = JSONValue(response.body)?["file"].map { $0 != .null } ?? false
        } catch {
            if case .refused(let refusal, _) = error, refusal.code == "upload-completed",
                try await self.isComplete(upload)
            {
                // The upload completed, but the response to this or another chunk was lost.
                slice.rollBack()
                self.progress.kept(slice.sizeBytes)
                self.recordPart(slice.sizeBytes, isKept: true)
                return self.state.withLock { $0.isComplete = true }
            } else {
                slice.rollBack()
                if let failure = slice.error { throw .file(failure) }
                if case .refused(let refusal, _) = error, refusal.code == "wrong-digest" {
                    throw .changedWhileSent(path: self.path)
                }
                throw error
            }
        }
        if isComplete { self.state.withLock { $0.isComplete = true } }
        self.recordPart(slice.sizeBytes, isKept: false)
    }

    private func isComplete(_ upload: OpenedUpload) async throws(FileClientError) -> Bool {
        let response = try await self.client.objects.drives.send(
            .get, ["uploads", upload.id], about: self.path)
        return JSONValue(response.body)?["status"]?.text == "uploaded"
    }

    private func cancel(_ upload: OpenedUpload) async {
        do throws(FileClientError) {
            _ = try await self.client.objects.drives.send(
                .delete, ["uploads", upload.id], about: self.path)
        } catch {
            // The cluster deletes uploads that receive no chunk for a week.
        }
    }

    // MARK: - Counts

    private func recordPart(_ bytes: UInt64, isKept: Bool) {
        self.state.withLock { state in
            if isKept {
                state.counts.keptBytes += bytes
            } else {
                state.counts.movedBytes += bytes
            }
            state.counts.resumableBytes += bytes
        }
        self.progress.addResumable(bytes)
    }
}

extension FileClientError {
    /// Whether the error makes the uploaded chunks useless to a later run.
    fileprivate var endsUpload: Bool {
        if case .refused(let refusal, _) = self { return refusal.code == "upload-completed" }
        if case .changedWhileSent = self { return true }
        return false
    }
}

/// A chunked upload as described by the files API.
package struct OpenedUpload: Equatable, Sendable {
    package let id: String
    /// Whether the cluster has each chunk.
    package let isPresent: [Bool]

    package var missing: [Int] { self.isPresent.indices.filter { !self.isPresent[$0] } }

    package init?(_ document: JSONValue) {
        guard let id = document["id"]?.text, case .array(let chunks)? = document["chunks"] else {
            return nil
        }
        self.id = id
        self.isPresent = chunks.map { $0["status"]?.text == "uploaded" }
    }
}
