import Cryptography
import IORuntime
import Primitives

/// Uploads a file to a bucket in parts. It resumes an interrupted run by listing that upload's
/// parts, and sends all but those whose SHA-256 matches the file.
///
/// The upload's ID comes from an `UploadIDFile`, and not from the bucket's list of uploads. A key
/// that may only write can't read that list. Nor does the list say who began an upload, or with
/// which headers: completing another client's would make that client fail, and give our bytes its
/// content type, modification time and ACL.
struct BucketUpload: PartUpload {
    let client: FileClient
    let tally: PartTally
    private let path: String
    private let file: any File
    /// The file's status when it was opened.
    private let status: FileStatus
    private let plan: PartPlan
    private let idFile: UploadIDFile?
    private let upload: MultipartUpload
    /// The parts of an earlier run, by number.
    private let uploaded: [Int: UploadedPart]
    private var unsent: Range<Int>

    /// Finds the upload of an earlier run, or starts one.
    init(
        _ file: any File, at path: String, _ status: FileStatus, as object: RemotePath,
        headers: [(name: String, value: String)], _ client: FileClient, _ progress: TransferProgress
    ) async throws(FileClientError) {
        let plan = PartPlan(sizeBytes: status.sizeBytes, wanted: client.options.partBytes)
        // An upload keeps the headers with which it began, so it is only of use if they still hold.
        let stamp =
            "\(plan.sizeBytes) \(plan.partBytes) \(status.modified.milliseconds) "
            + "\(headers.map { [$0.name, $0.value] })"
        let idFile = await UploadIDFile(for: object, stamp: stamp, client)
        let earlier = idFile?.id.map { client.objects.upload($0, of: object) }
        if let earlier, idFile?.hasSameStamp == true, let parts = try await earlier.parts() {
            (self.upload, self.uploaded) = (earlier, parts)
        } else {
            await earlier?.abandon()
            let upload = try await client.objects.openUpload(
                of: object, partBytes: plan.partBytes, headers: headers)
            do throws(FileClientError) { try await idFile?.write(upload.id) } catch {
                await upload.abandon()
                throw error
            }
            (self.upload, self.uploaded) = (upload, [:])
        }
        (self.client, self.path, self.file, self.status) = (client, path, file, status)
        (self.plan, self.idFile, self.unsent) = (plan, idFile, 0..<plan.partCount)
        self.tally = PartTally(progress, isResumable: idFile != nil)
    }

    var isResumable: Bool { self.idFile != nil }

    mutating func nextPart() -> Int? { self.unsent.popFirst() }

    func send(_ index: Int) async throws(FileClientError) -> UploadedPart {
        let range = self.plan.range(index)
        let section = FileSection(self.file, range, self.client.environment, self.tally)
        let hash = try await section.hash()
        if let part = self.uploaded[index + 1], part.sha256 == Base64.encode(hash),
            part.sizeBytes == range.count
        {
            self.tally.finished(range)
            return part
        }
        do throws(FileClientError) {
            let part = try await self.upload.put(
                part: index + 1, hash, sizeBytes: UInt64(range.count), subject: self.path,
                body: section.body)
            self.tally.finished(range)
            return part
        } catch { throw section.cause(of: error, path: self.path) }
    }

    func complete(_ parts: [UploadedPart]) async throws(FileClientError) {
        // If the file changed, the parts may mix two versions of it.
        try await self.client.environment.checkUnchanged(self.path, since: self.status)
        try await self.upload.complete(parts)
        await self.idFile?.remove()
    }

    func abort() async {
        await self.upload.abandon()
        await self.idFile?.remove()
    }
}

/// The locked file in the state directory that names an object's unfinished upload.
///
/// It has two lines: the upload's ID, and a stamp of what the upload is for. Damage does no harm.
/// Either the stamp differs, or the server doesn't know the ID, and the upload starts over.
private final class UploadIDFile: Sendable {
    private static let limitBytes = 4_096

    /// The upload of an earlier run.
    let id: String?
    let hasSameStamp: Bool
    private let file: any File
    private let path: String
    private let stamp: String
    private let environment: any Environment

    /// Returns `nil` if another process has the file, or there is no writable state directory.
    init?(for object: RemotePath, stamp: String, _ client: FileClient) async {
        guard let folder = client.options.stateDirectory.map({ $0 + "/uploads" }) else {
            return nil
        }
        let path = "\(folder)/\(Hex.encode(SHA256.hash(Array(object.description.utf8))).prefix(32))"
        let files = client.environment.files
        let opened = await client.environment.blocking(.disk) { () -> (any File, [UInt8])? in
            do {
                try files.makeDirectory(folder)
                let file = try files.open(path, .openOrCreate)
                return try file.tryLock() ? (file, file.read(Self.limitBytes, at: 0)) : nil
            } catch { return nil }
        }
        guard let (file, bytes) = opened else { return nil }
        let lines = bytes.split(separator: UInt8(ascii: "\n")).map { String(repairing: $0) }
        (self.id, self.hasSameStamp) = (lines.count == 2 ? lines[0] : nil, lines.last == stamp)
        (self.file, self.path, self.stamp) = (file, path, stamp)
        self.environment = client.environment
    }

    deinit { self.file.close() }

    func write(_ id: String) async throws(FileClientError) {
        try await self.environment.onDisk { () throws(FileError) in
            try self.file.truncate(to: 0)
            try self.file.write(Array("\(id)\n\(self.stamp)\n".utf8), at: 0)
            try self.file.sync()
        }
    }

    func remove() async {
        await self.environment.blocking(.disk) {
            do { try self.environment.files.remove(self.path) } catch {
                // The next run finds that the upload no longer exists.
            }
        }
    }
}
