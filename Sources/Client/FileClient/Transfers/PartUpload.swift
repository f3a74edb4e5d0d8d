import Cryptography
import IORuntime
import Primitives
import Synchronization

/// Uploads a file in parts, in parallel and across edges. Parts from an interrupted run are reused
/// if their checksums still match the file.
final class PartUpload: Sendable {
    private let client: FileClient
    private let object: RemotePath
    private let path: String
    private let file: any File
    private let status: FileStatus
    private let headers: [(name: String, value: String)]
    private let progress: TransferProgress
    /// The resume record, or `nil` if this upload can't be resumed.
    private let recordFile: UploadRecordFile?
    private let state = Mutex(State())

    private struct State {
        /// The finished parts and their hashes, in completion order.
        var parts: [(part: UploadedPart, hash: [UInt8])] = []
        var counts = PartCounts()
    }

    private struct Opened: Sendable {
        let upload: MultipartUpload
        let plan: PartPlan
        let there: [Int: UploadedPart]
    }

    /// - Parameters:
    ///   - status: The file's status when it was opened.
    ///   - headers: The object's headers.
    init(
        _ client: FileClient, _ object: RemotePath, path: String, _ file: any File,
        _ status: FileStatus, headers: [(name: String, value: String)],
        _ progress: TransferProgress
    ) async {
        self.client = client
        self.object = object
        self.path = path
        self.file = file
        self.status = status
        self.headers = headers
        self.progress = progress
        if let directory = client.options.stateDirectory {
            self.recordFile = await UploadRecordFile.open(
                for: object, in: directory, client.environment)
        } else {
            self.recordFile = nil
        }
    }

    func run() async throws(FileClientError) {
        let opened = try await self.open()
        do throws(FileClientError) {
            _ = try await self.client.inSlots(Array(0..<opened.plan.partCount)) {
                (index) async throws(FileClientError) in try await self.send(index, of: opened)
            }
            try await self.complete(opened.upload)
        } catch {
            let isOver = self.recordFile == nil || error.endsUpload
            self.progress.ended(self.counts, isWhole: false, isResumable: !isOver)
            if isOver {
                await opened.upload.abandon()
                await self.recordFile?.remove()
            }
            throw error
        }
        self.progress.ended(self.counts, isWhole: true, isResumable: false)
        await self.recordFile?.remove()
    }

    private var counts: PartCounts { self.state.withLock { $0.counts } }

    /// Resumes the upload of an earlier run, or starts and records a new one.
    private func open() async throws(FileClientError) -> Opened {
        let resumption = UploadResumption.decide(
            await self.recordFile?.read(), object: self.object, sizeBytes: self.status.sizeBytes,
            modified: self.status.modified)
        switch resumption {
        case .begin: break
        case .resume(let record):
            let plan = PartPlan(sizeBytes: record.sizeBytes, partBytes: record.partBytes)
            let upload = self.client.objects.upload(record.uploadID, of: self.object)
            if let there = try await upload.parts() {
                return Opened(upload: upload, plan: plan, there: there)
            }
        case .restart(let old):
            try await self.client.objects.upload(old.uploadID, of: self.object).abort()
        }
        let plan = PartPlan(
            sizeBytes: self.status.sizeBytes, wanted: self.client.options.partBytes)
        let upload = try await self.client.objects.openUpload(
            of: self.object, partBytes: plan.partBytes, headers: self.headers)
        let record = UploadRecord(
            object: self.object, uploadID: upload.id, sizeBytes: self.status.sizeBytes,
            modified: self.status.modified, partBytes: plan.partBytes)
        do throws(FileError) { try await self.recordFile?.write(record) } catch {
            await upload.abandon()
            throw .file(error)
        }
        return Opened(upload: upload, plan: plan, there: [:])
    }

    /// Uploads one part, unless an identical one is already there.
    private func send(_ index: Int, of opened: Opened) async throws(FileClientError) {
        let slice = FileSlice(
            self.file, opened.plan.range(index), self.client.environment, self.progress)
        let hash: [UInt8]
        do throws(FileError) { hash = try await slice.hash() } catch { throw .file(error) }
        let sha256 = Base64.encode(hash)
        let number = index + 1
        if let there = opened.there[number], there.sha256 == sha256,
            there.sizeBytes == slice.sizeBytes
        {
            self.progress.kept(slice.sizeBytes)
            return self.recordPart(there, hash, isKept: true)
        }
        let etag: String
        do throws(FileClientError) {
            etag = try await opened.upload.put(
                part: number, hash, sizeBytes: slice.sizeBytes, subject: self.path
            ) { slice.body() }
        } catch {
            slice.rollBack()
            if let failure = slice.error { throw .file(failure) }
            if case .refused(let refusal, _) = error, refusal.isDigestMismatch {
                throw .changedWhileSent(path: self.path)
            }
            throw error
        }
        let part = UploadedPart(
            number: number, etag: etag, sizeBytes: slice.sizeBytes, sha256: sha256)
        self.recordPart(part, hash, isKept: false)
    }

    private func recordPart(_ part: UploadedPart, _ hash: [UInt8], isKept: Bool) {
        self.state.withLock { state in
            state.parts.append((part, hash))
            if isKept {
                state.counts.keptBytes += part.sizeBytes
            } else {
                state.counts.movedBytes += part.sizeBytes
            }
            if self.recordFile != nil { state.counts.resumableBytes += part.sizeBytes }
        }
        if self.recordFile != nil { self.progress.addResumable(part.sizeBytes) }
    }

    private func complete(_ upload: MultipartUpload) async throws(FileClientError) {
        // If the file changed, the parts may mix two versions of it.
        try await self.client.environment.checkUnchanged(self.path, since: self.status)
        let done = self.state.withLock { $0.parts }.sorted { $0.part.number < $1.part.number }
        try await upload.complete(
            done.map(\.part), checksum: PartsDigest<SHA256>.joined(done.map(\.hash), Base64.encode))
    }
}

extension EdgeRefusal {
    /// Whether the body didn't match its declared hash or length.
    var isDigestMismatch: Bool {
        ["XAmzContentSHA256Mismatch", "BadDigest", "IncompleteBody"].contains(self.code)
    }
}

extension FileClientError {
    /// Whether the error makes the uploaded parts useless to a later run.
    fileprivate var endsUpload: Bool {
        if case .refused(let refusal, _) = self { return refusal.code == "NoSuchUpload" }
        if case .changedWhileSent = self { return true }
        return false
    }
}
