import Cryptography
import Formats
import HTTPSyntax
import IORuntime
import Primitives
import Signing
import Synchronization

/// Puts a large file into a drive in chunks, several at once and through several edges.
///
/// The cluster knows an unfinished upload by the hashes of its chunks. So a later run continues with it
/// without a record on this machine, and an edge refuses a chunk that has changed since.
package final class DriveUpload: Sendable {
    private let client: FileClient
    private let target: RemotePath
    private let path: String
    private let file: any File
    private let status: FileStatus
    private let details: FileDetails
    private let plan: PartPlan
    private let progress: TransferProgress
    private let state = Mutex(State())

    private struct State {
        var hashes: [Int: [UInt8]] = [:]
        var counts = PartCounts()
        /// Whether the cluster has made a file of the chunks.
        var isComplete = false
    }

    /// - Parameter status: of the file as it was when it was opened.
    init(
        _ client: FileClient, _ target: RemotePath, path: String, _ file: any File,
        _ status: FileStatus, _ details: FileDetails, _ progress: TransferProgress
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

    /// Chunks are whole blocks of 4 MiB. Files in chunks of one block have a hash of their whole content.
    ///
    /// - Parameter wanted: rounded up to whole blocks; nil: the smallest size that is possible.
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
        // The hashes may be those of a mixture of two contents.
        guard try await self.isUnchanged() else { throw .changedWhileSent(path: self.path) }
        let upload = try await self.open()
        do throws(FileClientError) {
            try await self.inParallel(upload.missing) { (index) async throws(FileClientError) in
                try await self.send(index, of: upload)
            }
            if !self.state.withLock({ $0.isComplete }) {
                _ = try await self.client.objects.drives.ask(
                    .post, ["uploads", upload.id, "complete"], about: self.path)
            }
        } catch {
            let waits = !error.endsUpload
            self.progress.ended(
                self.state.withLock { $0.counts }, isWhole: false, waits: waits)
            if !waits { await self.cancel(upload) }
            throw error
        }
        self.progress.ended(self.state.withLock { $0.counts }, isWhole: true, waits: false)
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

    /// Announces the file, or finds the upload of an earlier run.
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
        let answer = try await self.client.objects.drives.ask(
            .post, ["uploads"], .object(members), about: self.path)
        guard let document = JSONValue(answer.body), let upload = OpenedUpload(document),
            upload.isThere.count == self.plan.partCount
        else { throw .malformedAnswer(subject: self.path) }
        for (index, isThere) in upload.isThere.enumerated() where isThere {
            let range = self.plan.range(index)
            self.progress.kept(range.upperBound - range.lowerBound)
            self.stands(range.upperBound - range.lowerBound, isKept: true)
        }
        return upload
    }

    private func send(_ index: Int, of upload: OpenedUpload) async throws(FileClientError) {
        let slice = self.slice(index)
        let hash = self.state.withLock { $0.hashes[index] } ?? []
        var request = EdgeRequest(
            .put, filesAPI: ["uploads", upload.id, "chunks", "\(index + 1)"],
            query: [("sha256", Hex.encode(hash))], subject: self.path)
        request.payload = .hash(hash)
        let isComplete: Bool
        do throws(FileClientError) {
            let answer = try await self.client.objects.edges.fetch(
                request, bodyBytes: slice.sizeBytes
            ) { slice.body() }
            isComplete = JSONValue(answer.body)?["file"].map { $0 != .null } ?? false
        } catch {
            if case .refused(let refusal, _) = error, refusal.code == "upload-ended",
                try await self.isComplete(upload)
            {
                // The answer to an earlier attempt, or to another chunk, was lost.
                slice.takeBack()
                self.progress.kept(slice.sizeBytes)
                self.stands(slice.sizeBytes, isKept: true)
                return self.state.withLock { $0.isComplete = true }
            } else {
                slice.takeBack()
                if let failure = slice.error { throw .file(failure) }
                if case .refused(let refusal, _) = error, refusal.code == "wrong-digest" {
                    throw .changedWhileSent(path: self.path)
                }
                throw error
            }
        }
        if isComplete { self.state.withLock { $0.isComplete = true } }
        self.stands(slice.sizeBytes, isKept: false)
    }

    private func isComplete(_ upload: OpenedUpload) async throws(FileClientError) -> Bool {
        let answer = try await self.client.objects.drives.ask(
            .get, ["uploads", upload.id], about: self.path)
        return JSONValue(answer.body)?["status"]?.text == "uploaded"
    }

    private func cancel(_ upload: OpenedUpload) async {
        do throws(FileClientError) {
            _ = try await self.client.objects.drives.ask(
                .delete, ["uploads", upload.id], about: self.path)
        } catch {
            // The cluster deletes uploads that receive no chunk for a week.
        }
    }

    // MARK: - Counts

    private func stands(_ bytes: UInt64, isKept: Bool) {
        self.state.withLock { state in
            if isKept {
                state.counts.keptBytes += bytes
            } else {
                state.counts.movedBytes += bytes
            }
            state.counts.standingBytes += bytes
        }
        self.progress.stands(bytes)
    }

    private func isUnchanged() async throws(FileClientError) -> Bool {
        let (files, path) = (self.client.environment.files, self.path)
        do throws(FileError) {
            let now = try await self.client.environment.blocking(.disk) {
                () throws(FileError) in try files.status(path)
            }
            return now?.sizeBytes == self.status.sizeBytes && now?.modified == self.status.modified
        } catch { throw .file(error) }
    }
}

extension FileClientError {
    /// Whether a later run cannot use the chunks so far.
    fileprivate var endsUpload: Bool {
        if case .refused(let refusal, _) = self { return refusal.code == "upload-ended" }
        if case .changedWhileSent = self { return true }
        return false
    }
}

/// An upload in chunks as the files API describes it.
package struct OpenedUpload: Equatable, Sendable {
    package let id: String
    /// For each chunk whether the cluster has it.
    package let isThere: [Bool]

    package var missing: [Int] { self.isThere.indices.filter { !self.isThere[$0] } }

    package init?(_ document: JSONValue) {
        guard let id = document["id"]?.text, case .array(let chunks)? = document["chunks"] else {
            return nil
        }
        self.id = id
        self.isThere = chunks.map { $0["status"]?.text == "uploaded" }
    }
}
