import Catalog
import ClusterClient
import Cryptography
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives
import WebDAV

/// `POST /remote.php/dav/bulk`: many small files in one `multipart/related` request. Each part has
/// its own headers and its own result in the JSON response.
struct BulkUpload {
    /// A batch is stored as soon as it reaches this size.
    private static let maxBatchBytes = 4 << 20
    /// Bounds the size of the response. Clients send 100 files.
    private static let maxFiles = 1_000
    private static let pieceBytes = 256 << 10
    /// Memory is reserved in steps that hold a batch of small files.
    private static let stepBytes = 6 << 20
    /// Enough for a batch and the largest file.
    private static let maxSteps = 4

    private let request: DAVRequest

    /// Returns whether the client is a desktop client of version 3.10 or later. In earlier
    /// versions, one empty file made the whole batch fail.
    static func isSupported(by head: RequestHead) -> Bool {
        let agent = head.userAgent ?? ""
        guard let name = agent.firstRange(of: "mirall/") else { return false }
        let version = agent[name.upperBound...].prefix { $0.isNumber || $0 == "." }
        return !version.splitBytes(separator: ".").compactMap { Int($0) }
            .lexicographicallyPrecedes([3, 10])
    }

    /// Serves a bulk upload. Returns `false` for any other request.
    static func handle(_ request: DAVRequest) async throws -> Bool {
        guard request.head.path.elementsEqual("/remote.php/dav/bulk".utf8) else { return false }
        guard request.head.method == .post else {
            throw DAVProblem(Refusal.methodNotAllowed(but: "POST"))
        }
        guard let type = request.head.headers.first("content-type"),
            let parts = MultipartDecoder(.related, contentType: type)
        else { throw DAVProblem(.unsupportedMediaType, "The body must be multipart/related") }
        try await Self(request: request).serve(parts)
        return true
    }

    private struct File: Sendable {
        /// The path as the client sent it.
        let path: String
        let place: DAVPath
        let drive: BucketName
        /// The file that it replaces, or else its folder.
        let existing: LocatedItem
        let content: FileBatch.File
    }

    private func serve(_ parts: MultipartDecoder) async throws {
        var parts = parts
        var bufferedBytes = 0
        var members: [JSONValue.Member] = []
        var batch: [File] = []
        // Once a lookup has timed out, the remaining files fail without waiting.
        var outage: DAVProblem?
        while true {
            let event: MultipartDecoder.Event
            do { event = try parts.next() } catch {
                throw error == .tooLarge
                    ? DAVProblem(
                        .contentTooLarge,
                        "The file is too large for a bulk upload. Upload it separately")
                    : DAVProblem.malformed(
                        "The multipart body is malformed, or a part has no Content-Length")
            }
            switch event {
            case .needsMore:
                guard
                    let bytes = try await self.read(
                        after: bufferedBytes, hasResults: !members.isEmpty)
                else { return await self.finish(members, batch) }
                bufferedBytes += bytes.count
                parts.take(bytes)
            case .part(let part):
                guard let path = part.headers["x-file-path"] else {
                    throw DAVProblem.malformed("Each part needs an X-File-Path header")
                }
                guard members.count + batch.count < Self.maxFiles else {
                    throw DAVProblem(
                        .contentTooLarge, "Send at most \(Self.maxFiles) files at once")
                }
                do {
                    if let outage { throw outage }
                    batch.append(try await self.file(part, at: path, after: batch.last))
                } catch {
                    let problem = DAVProblem(of: error)
                    if [.unavailable, .tooManyRequests].contains(problem.status) {
                        outage = problem
                    }
                    members.append(.init(path, self.describe(problem)))
                }
                let batchBytes = batch.reduce(0) { $0 + $1.content.bytes.count }
                if batch.count == CatalogLimits.filesPerCommand || batchBytes >= Self.maxBatchBytes
                {
                    members += await self.store(batch)
                    (batch, bufferedBytes) = ([], 0)
                }
            case .ended: return await self.finish(members, batch)
            case .field, .fileBegan, .fileBytes, .fileEnded: break
            }
        }
    }

    /// Reads more of the body. Returns `nil` if there is no memory for it, but some files have a
    /// result.
    ///
    /// A 429 would tell the client that nothing was stored, although some files may be. So the
    /// response lists the results so far, and the client sends the other files again.
    private func read(after bufferedBytes: Int, hasResults: Bool) async throws -> [UInt8]? {
        let needed = (min(bufferedBytes / Self.stepBytes, Self.maxSteps - 1) + 1) * Self.stepBytes
        let length = Int(clamping: self.request.head.contentLength ?? .max)
        do {
            let bytes = try await ExchangeBody(self.request.exchange).next(upTo: Self.pieceBytes)
            guard !bytes.isEmpty else {
                throw DAVProblem.malformed("The request body is truncated")
            }
            try await self.request.exchange.memory.reserve(min(needed, length), for: .body)
            return bytes
        } catch is OverloadError where hasResults {
            return nil
        }
    }

    private func finish(_ members: [JSONValue.Member], _ batch: [File]) async {
        let last = await self.store(batch)
        await OCSOperations.respond(self.request.exchange, .object(members + last))
    }

    private func file(_ part: MultipartDecoder.Part, at path: String, after previous: File?)
        async throws -> File
    {
        let place = try await self.request.locate(inTree: path)
        guard case .item(let drive, let item) = place.place, !place.isTreeRoot else {
            throw DAVProblem.notFound
        }
        guard !ObjectAttributes.isEncoding(part.headers["content-encoding"] ?? "") else {
            throw DAVProblem(Refusal.encodedContent)
        }
        if let etag = part.headers["oc-conflictbaseetag"] {
            try await self.request.admitConflictCopy(of: etag, at: item, in: drive)
        }
        var content = FileBatch.File(part.bytes, to: item)
        content.mayBeAtomicSave = true
        let existing: LocatedItem
        // A part replaces a file only if it names its ETag. Otherwise the name must be free.
        if let etag = part.headers["if-match"] {
            let target = try await self.request.target(place, withFolder: false)
            guard let present = target.located, "\"\(present.item.davETag)\"" == etag else {
                throw DAVProblem.failed
            }
            existing = present
            content.precondition = target.precondition
            // The drive keeps the dead properties itself, unless the previous release leads it.
            content.attributes.metadata = DeadProperties(of: present.item).headers
        } else {
            existing = try await self.folder(of: item, in: drive, after: previous)
            // A longer path would make the batch recreate a folder that has just been deleted.
            content.path = ItemPath(from: existing.item.number, item.names.suffix(1))
            content.precondition = .absent
        }
        content.details.modifiedNanoseconds = try FileMethods.modified(
            part.headers["x-file-mtime"])
        let sha1 = try await self.request.drives.environment.process(part.bytes) { SHA1.hash($0) }
        if let sum = part.headers["x-file-md5"], !sum.isEmpty {
            let digits = sum.split(separator: ":").last.map(String.init) ?? ""
            guard let digest = Hex.decode(digits), digest.count == 16 else {
                throw DAVProblem.malformed("X-File-MD5 is not a valid MD5 digest")
            }
            content.declared.md5 = digest
        }
        var sums = DeclaredChecksums()
        try sums.add(ownCloud: part.headers["oc-checksum"])
        try await ChecksummedBody(
            BytesSource(part.bytes), expected: sums, in: self.request.drives.environment
        ).verify()
        content.declared.wantsMD5 = true
        content.checksums = [ObjectChecksum(algorithm: .sha1, value: sha1)]
        return File(path: path, place: place, drive: drive, existing: existing, content: content)
    }

    /// Looks up a new file's folder, unless the previous file has the same.
    private func folder(
        of path: ItemPath, in drive: BucketName, after previous: File?
    ) async throws -> LocatedItem {
        if let previous, previous.content.precondition == .absent,
            case .item(drive, let other) = previous.place.place, other.start == path.start,
            other.names.dropLast() == path.names.dropLast()
        {
            return previous.existing
        }
        let above = ItemPath(from: path.start, path.names.dropLast())
        guard let found = try await self.request.find(above, in: drive) else {
            throw DriveRefusal.noSuchItem
        }
        return found.located
    }

    // MARK: Storing

    private func store(_ all: [File]) async -> [JSONValue.Member] {
        var members: [JSONValue.Member] = []
        for (drive, files) in Dictionary(grouping: all, by: \.drive).sorted(by: { $0.key < $1.key })
        {
            let results = await self.request.drives.store(
                files.map(\.content), in: drive, by: self.request.subject,
                on: self.request.exchange.loop, deadline: self.request.deadline)
            var transferred: [SyncNote] = []
            for (file, result) in zip(files, results) {
                do {
                    guard case .stored(let new, _) = try result.get() else {
                        throw DriveRefusal.changed
                    }
                    let state = ItemState(
                        new.number, revision: new.change, change: new.change, isFolder: false)
                    let folders = file.existing.ancestors.filter { $0 != new.number }
                    transferred.append(.transferred(state, ancestors: folders + [new.number]))
                    members.append(.init(file.path, self.describe(new, file)))
                } catch {
                    members.append(.init(file.path, self.describe(await self.problem(error, file))))
                }
            }
            if !transferred.isEmpty, let device = self.request.device(in: drive) as? DesktopDevice {
                await device.note(transferred)
            }
        }
        return members
    }

    /// Returns the error that a `PUT` of the file would have produced.
    private func problem(_ failure: any Error, _ file: File) async -> DAVProblem {
        guard failure as? DriveRefusal == .changed, file.content.precondition == .absent else {
            return DAVProblem(of: failure)
        }
        do {
            let target = try await self.request.target(file.place)
            _ = try self.request.precondition(forBytesAt: target)
            return DAVProblem(of: failure)
        } catch { return DAVProblem(of: error) }
    }

    /// Returns the result for a stored file. Without `permissions`, the client assumes that it has
    /// none, and deletes and uploads files again instead of renaming them.
    private func describe(_ stored: PutFiles.Stored, _ file: File) -> JSONValue {
        let id = SyncID(stored.number, in: file.drive, isOwn: file.drive == self.request.user.drive)
        let stamp = FileStamp(
            item: stored.number, version: stored.change,
            modifiedMilliseconds: file.content.details.modifiedNanoseconds.map { $0 / 1_000_000 })
        let permissions = ItemView.permissions(
            of: stored.number, isFolder: false, file.existing.role, in: file.place.mount)
        return [
            "error": false, "etag": .text(stamp.etag), "OC-FileID": .text(id.text),
            "fileid": .text(id.text), "permissions": .text(permissions),
            "X-OC-MTime": "accepted",
        ]
    }

    /// Returns the result for a failed file. The client retries it with `PUT` and gets the status
    /// then.
    private func describe(_ problem: DAVProblem) -> JSONValue {
        self.request.exchange.noteRefusedEntry(problem.refusal)
        return ["error": true, "message": .text(problem.message)]
    }
}
