import Catalog
import Formats
import DriveAccess
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives

/// Many small files in one request. Each has fields of its own, and a line in the answer.
struct BulkUpload {
    /// Files that are stored at the same time.
    private static let together = 16
    /// Files are stored as soon as they add up to this size.
    private static let maxBatchBytes = 4 << 20
    /// The response has a line for each file. Clients send 100.
    private static let maxFiles = 1_000
    private static let pieceBytes = 256 << 10

    private let request: DAVRequest

    static func serve(_ request: DAVRequest) async throws(DAVProblem) {
        guard request.head.method == .post else {
            throw DAVProblem(Refusal.methodNotAllowed(but: "POST"))
        }
        guard let type = request.head.headers.text("content-type"),
            let parts = BulkParts(contentType: type)
        else { throw DAVProblem(.unsupportedMediaType, "The body must be multipart/related") }
        try await Self(request: request).serve(parts)
    }

    private struct File: Sendable {
        /// As the client calls it.
        let path: String
        let place: DAVPath
        let upload: DriveAccess.Upload
        let bytes: [UInt8]
    }

    private func serve(_ parts: BulkParts) async throws(DAVProblem) {
        var parts = parts
        let body = ExchangeBody(self.request.exchange)
        var answers: [JSONValue.Member] = []
        var batch: [File] = []
        while true {
            let event: BulkParts.Event
            do throws(BulkParts.Failure) { event = try parts.next() } catch {
                throw error == .tooLarge
                    ? DAVProblem(.contentTooLarge, "Send files of this size one at a time")
                    : .malformed("The body is no sequence of files with their lengths")
            }
            switch event {
            case .needsMore:
                let bytes: [UInt8]
                do throws(BodyError) { bytes = try await body.next(upTo: Self.pieceBytes) } catch {
                    throw DAVProblem(body.refusal ?? Refusal(of: error))
                }
                guard !bytes.isEmpty else { throw .malformed("The body ends too early") }
                parts.take(bytes)
            case .part(let part):
                guard let path = part.headers["x-file-path"] else {
                    throw .malformed("Each file needs the field X-File-Path")
                }
                guard answers.count + batch.count < Self.maxFiles else {
                    throw DAVProblem(
                        .contentTooLarge, "Send at most \(Self.maxFiles) files at once")
                }
                do throws(DAVProblem) { batch.append(try await self.file(part, at: path)) } catch {
                    answers.append(.init(path, Self.describe(error)))
                }
                let batchBytes = batch.reduce(0) { $0 + $1.bytes.count }
                if batch.count == Self.together || batchBytes >= Self.maxBatchBytes {
                    answers += await self.store(batch)
                    batch = []
                }
            case .ended:
                answers += await self.store(batch)
                return await ClientCalls.respond(self.request.exchange, .object(answers))
            }
        }
    }

    private func file(
        _ part: BulkParts.Part, at path: String
    ) async throws(DAVProblem) -> File {
        let place = try await self.request.locate(inTree: path)
        guard case .item(let drive, let item) = place.place, !place.isTreeRoot else {
            throw .notFound
        }
        guard !ObjectAttributes.isEncoding(part.headers["content-encoding"] ?? "") else {
            throw DAVProblem(Refusal.encodedContent)
        }
        var upload = DriveAccess.Upload(to: item, in: drive, by: self.request.subject)
        upload.precondition = .absent
        let tag = part.headers["if-match"]
        if tag != nil || !self.request.locks.areNone {
            let target = try await self.request.target(place)
            try await self.request.checkLocks(target, .item)
            if let tag {
                guard let present = target.item, "\"\(present.davTag)\"" == tag else {
                    throw .failed
                }
                upload.precondition = target.precondition
                upload.attributes.metadata = DeadProperties(of: present).headers
            }
        }
        upload.stated.sizeBytes = UInt64(part.bytes.count)
        upload.details.modifiedNanoseconds = try FileOperations.modified(
            part.headers["x-file-mtime"])
        if let sum = part.headers["x-file-md5"], !sum.isEmpty {
            let digits = sum.split(separator: ":").last.map(String.init) ?? ""
            guard let digest = Hex.decode(digits), digest.count == 16 else {
                throw .malformed("X-File-MD5 is no MD5")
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
        let results = await withTaskGroup(of: (Int, Result<LocatedItem, DriveError>).self) {
            group in
            for (place, file) in files.enumerated() {
                group.addTask {
                    do throws(DriveError) {
                        let stored = try await drives.store(
                            DigestedBody(BytesSource(file.bytes)), file.upload, on: loop,
                            deadline: max(deadline, loop.now + .seconds(10)))
                        return (place, .success(stored))
                    } catch { return (place, .failure(error)) }
                }
            }
            var results: [Int: Result<LocatedItem, DriveError>] = [:]
            for await (place, result) in group { results[place] = result }
            return results
        }
        var answers: [JSONValue.Member] = []
        for (place, file) in files.enumerated() {
            if case .success(let stored) = results[place] {
                self.request.noteCopy(of: stored, in: file.upload.drive)
            }
            let answer =
                switch results[place] {
                case .success(let stored): self.describe(stored, file)
                case .failure(let failure): Self.describe(await self.problem(failure, file))
                case nil: Self.describe(.failed)
                }
            answers.append(.init(file.path, answer))
        }
        return answers
    }

    /// Why a file wasn't stored, as `PUT` would say it.
    private func problem(_ failure: DriveError, _ file: File) async -> DAVProblem {
        guard case .refused(.changed) = failure, file.upload.precondition == .absent else {
            return DAVProblem(failure)
        }
        do throws(DAVProblem) {
            let target = try await self.request.target(file.place)
            _ = try self.request.precondition(forBytesAt: target)
            return DAVProblem(failure)
        } catch { return error }
    }

    /// What the client would learn by listing the folder. It takes missing permissions for none at all, and then deletes
    /// files and sends them again instead of renaming them.
    private func describe(_ stored: LocatedItem, _ file: File) -> JSONValue {
        let id = self.request.syncID(of: stored.item, in: file.upload.drive)
        let view = ItemView(
            item: stored.item, id: id, owner: stored.owner, role: stored.role,
            mount: file.place.mount, locks: [], roomBytes: nil)
        return [
            "error": false, "etag": .text(stored.item.davTag), "OC-FileID": .text(id.text),
            "fileid": .text(id.text), "permissions": .text(view.permissions),
            "X-OC-MTime": "accepted",
        ]
    }

    /// The client sends the file again by itself, and gets the reason then.
    private static func describe(_ problem: DAVProblem) -> JSONValue {
        ["error": true, "message": .text(problem.message)]
    }
}
