import Catalog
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
    /// The maximum number of files stored concurrently.
    private static let maxConcurrency = 16
    /// A batch is stored as soon as it reaches this size.
    private static let maxBatchBytes = 4 << 20
    /// Bounds the size of the response. Clients send 100 files.
    private static let maxFiles = 1_000
    private static let pieceBytes = 256 << 10

    private let request: DAVRequest

    /// Returns whether the client is a desktop client of version 3.10 or later. In earlier
    /// versions, one empty file made the whole batch fail.
    static func isSupported(by head: RequestHead) -> Bool {
        let agent = head.headers.text("user-agent") ?? ""
        guard let name = agent.firstRange(of: "mirall/") else { return false }
        let version = agent[name.upperBound...].prefix { $0.isNumber || $0 == "." }
        return !version.splitBytes(separator: ".").compactMap { Int($0) }
            .lexicographicallyPrecedes([3, 10])
    }

    static func serve(_ request: DAVRequest) async throws {
        guard request.head.method == .post else {
            throw DAVProblem(Refusal.methodNotAllowed(but: "POST"))
        }
        guard let type = request.head.headers.first("content-type"),
            let parts = MultipartDecoder(.related, contentType: type)
        else { throw DAVProblem(.unsupportedMediaType, "The body must be multipart/related") }
        try await Self(request: request).serve(parts)
    }

    private struct File: Sendable {
        /// The path as the client sent it.
        let path: String
        let place: DAVPath
        let upload: DriveAccess.Upload
        let bytes: [UInt8]
    }

    private func serve(_ parts: MultipartDecoder) async throws {
        var parts = parts
        let body = ExchangeBody(self.request.exchange)
        var members: [JSONValue.Member] = []
        var batch: [File] = []
        // Once a lookup has timed out, the remaining files fail without waiting.
        var outage: DAVProblem?
        while true {
            let event: MultipartDecoder.Event
            do throws(MultipartError) { event = try parts.next() } catch {
                throw error == .tooLarge
                    ? DAVProblem(
                        .contentTooLarge,
                        "The file is too large for a bulk upload. Upload it separately")
                    : DAVProblem.malformed(
                        "The multipart body is malformed, or a part has no Content-Length")
            }
            switch event {
            case .needsMore:
                let bytes: [UInt8]
                do { bytes = try await body.next(upTo: Self.pieceBytes) } catch {
                    throw body.refusal ?? error
                }
                guard !bytes.isEmpty else {
                    throw DAVProblem.malformed("The request body is truncated")
                }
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
                    batch.append(try await self.file(part, at: path))
                } catch {
                    let problem = DAVProblem(of: error)
                    if problem.status == .unavailable { outage = problem }
                    members.append(.init(path, Self.describe(problem)))
                }
                let batchBytes = batch.reduce(0) { $0 + $1.bytes.count }
                if batch.count == Self.maxConcurrency || batchBytes >= Self.maxBatchBytes {
                    members += await self.store(batch)
                    batch = []
                }
            case .ended:
                members += await self.store(batch)
                return await OCSOperations.respond(self.request.exchange, .object(members))
            case .field, .fileBegan, .fileBytes, .fileEnded: break
            }
        }
    }

    private func file(_ part: MultipartDecoder.Part, at path: String) async throws -> File {
        let place = try await self.request.locate(inTree: path)
        guard case .item(let drive, let item) = place.place, !place.isTreeRoot else {
            throw DAVProblem.notFound
        }
        guard !ObjectAttributes.isEncoding(part.headers["content-encoding"] ?? "") else {
            throw DAVProblem(Refusal.encodedContent)
        }
        var upload = DriveAccess.Upload(to: item, in: drive, by: self.request.subject)
        upload.precondition = .absent
        if let etag = part.headers["if-match"] {
            let target = try await self.request.target(place, withFolder: false)
            guard let present = target.item, "\"\(present.davETag)\"" == etag else {
                throw DAVProblem.failed
            }
            upload.precondition = target.precondition
            upload.attributes.metadata = DeadProperties(of: present).headers
        }
        upload.stated.sizeBytes = UInt64(part.bytes.count)
        upload.details.modifiedNanoseconds = try FileMethods.modified(
            part.headers["x-file-mtime"])
        if let sum = part.headers["x-file-md5"], !sum.isEmpty {
            let digits = sum.split(separator: ":").last.map(String.init) ?? ""
            guard let digest = Hex.decode(digits), digest.count == 16 else {
                throw DAVProblem.malformed("X-File-MD5 is not a valid MD5 digest")
            }
            upload.stated.md5 = digest
        }
        return File(path: path, place: place, upload: upload, bytes: part.bytes)
    }

    // MARK: Storing

    private func store(_ files: [File]) async -> [JSONValue.Member] {
        let (drives, loop, deadline) = (
            self.request.drives, self.request.exchange.loop, self.request.deadline
        )
        let results = await withTaskGroup(of: (Int, Result<LocatedItem, any Error>).self) {
            group in
            for (place, file) in files.enumerated() {
                group.addTask {
                    do {
                        let stored = try await drives.store(
                            SHA1Body(BytesSource(file.bytes)), file.upload, on: loop,
                            deadline: deadline)
                        return (place, .success(stored))
                    } catch { return (place, .failure(error)) }
                }
            }
            var results: [Int: Result<LocatedItem, any Error>] = [:]
            for await (place, result) in group { results[place] = result }
            return results
        }
        var members: [JSONValue.Member] = []
        var transferred: [BucketName: [LocatedItem]] = [:]
        for (place, file) in files.enumerated() {
            if case .success(let stored) = results[place] {
                transferred[file.upload.drive, default: []].append(stored)
            }
            let result =
                switch results[place] {
                case .success(let stored): self.describe(stored, file)
                case .failure(let failure): Self.describe(await self.problem(failure, file))
                case nil: Self.describe(.failed)
                }
            members.append(.init(file.path, result))
        }
        for (drive, places) in transferred.sorted(by: { $0.key < $1.key }) {
            await self.request.device(in: drive)?.didTransfer(places)
        }
        return members
    }

    /// Returns the error that a `PUT` of the file would have produced.
    private func problem(_ failure: any Error, _ file: File) async -> DAVProblem {
        guard failure as? DriveRefusal == .changed, file.upload.precondition == .absent else {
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
    private func describe(_ stored: LocatedItem, _ file: File) -> JSONValue {
        let id = self.request.syncID(of: stored.item, in: file.upload.drive)
        let view = ItemView(
            stored.item, id: id, owner: stored.owner, role: stored.role,
            mount: file.place.mount)
        return [
            "error": false, "etag": .text(stored.item.davETag), "OC-FileID": .text(id.text),
            "fileid": .text(id.text), "permissions": .text(view.permissions),
            "X-OC-MTime": "accepted",
        ]
    }

    /// Returns the result for a failed file. The client retries it with `PUT` and gets the status
    /// then.
    private static func describe(_ problem: DAVProblem) -> JSONValue {
        ["error": true, "message": .text(problem.message)]
    }
}
