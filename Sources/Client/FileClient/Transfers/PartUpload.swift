import IORuntime
import Primitives

/// Uploads a file in parts, in parallel and across edges. Parts from an interrupted run are reused
/// if their checksums still match the file.
struct PartUpload: Sendable {
    let client: FileClient
    let object: RemotePath
    let path: String
    let file: any File
    /// The file's status when it was opened.
    let status: FileStatus
    /// The object's headers.
    let headers: [(name: String, value: String)]
    /// The resume record, or `nil` if this upload can't be resumed.
    let recordFile: UploadRecordFile?
    let tally: PartTally

    private struct Opened: Sendable {
        let upload: MultipartUpload
        let plan: PartPlan
        /// The parts that an earlier run has uploaded, by part number.
        let there: [Int: UploadedPart]
    }

    func run() async throws(FileClientError) {
        let opened = try await self.open()
        do throws(FileClientError) {
            let parts = try await self.client.withPermits(Array(0..<opened.plan.partCount)) {
                (index) async throws(FileClientError) in try await self.send(index, of: opened)
            }
            // If the file changed, the parts may mix two versions of it.
            try await self.client.environment.checkUnchanged(self.path, since: self.status)
            try await opened.upload.complete(parts)
        } catch {
            let isOver = self.recordFile == nil || error.endsUpload
            self.tally.end(isWhole: false, isResumable: !isOver)
            if isOver {
                await opened.upload.abandon()
                await self.recordFile?.remove()
            }
            throw error
        }
        self.tally.end(isWhole: true, isResumable: false)
        await self.recordFile?.remove()
    }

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
        do { try await self.recordFile?.write(record) } catch {
            await upload.abandon()
            throw .file(error)
        }
        return Opened(upload: upload, plan: plan, there: [:])
    }

    /// Uploads one part, unless an identical one is already there.
    private func send(_ index: Int, of opened: Opened) async throws(FileClientError) -> UploadedPart
    {
        let section = FileSection(
            self.file, opened.plan.range(index), self.client.environment, self.tally.progress)
        let (number, hash) = (index + 1, try await section.hash())
        if let there = opened.there[number], there.sha256 == Base64.encode(hash),
            there.sizeBytes == section.sizeBytes
        {
            self.tally.finished(keptBytes: section.sizeBytes)
            return there
        }
        do throws(FileClientError) {
            let part = try await opened.upload.put(
                part: number, hash, sizeBytes: section.sizeBytes, subject: self.path
            ) { section.body() }
            self.tally.finished(movedBytes: section.sizeBytes, countedBytes: section.countedBytes)
            return part
        } catch {
            section.rollBack()
            if let failure = section.error { throw .file(failure) }
            if case .refused(let refusal, _) = error, refusal.isDigestMismatch {
                throw .changedWhileSent(path: self.path)
            }
            throw error
        }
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
