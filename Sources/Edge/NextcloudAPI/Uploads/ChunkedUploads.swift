import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives
import WebDAV

/// The `uploads` collection, for Nextcloud's chunked uploads.
///
/// A client creates a folder, puts chunks into it, and moves `.file` to the destination. Each
/// folder is a multipart upload in the user's drive, and each chunk is a part.
struct ChunkedUploads {
    private static let prefix = ".dav-uploads/"
    /// The virtual file that represents the concatenated chunks.
    private static let wholeFile = ".file"

    /// An upload folder. Its key ends with the unit of its plan.
    struct Folder {
        let key: ObjectKey
        let id: UploadID
        let plan: ChunkPlan
    }

    let request: DAVRequest
    let drive: BucketName
    /// The percent-encoded path of the collection.
    private let base: String

    init(_ request: DAVRequest, base: String) {
        self.request = request
        self.base = base
        self.drive = request.user.drive
    }

    func respond(_ folder: String?, _ chunk: String?) async throws {
        guard let folder, !folder.utf8.contains(UInt8(ascii: "/")) else {
            throw DAVProblem.notFound
        }
        guard self.request.subject.scope == nil else {
            throw DAVProblem(.forbidden, "A scoped session can't use chunked uploads")
        }
        switch (self.request.head.method.description, chunk) {
        case ("MKCOL", nil): try await self.open(folder)
        case ("PROPFIND", nil): try await self.list(try await self.find(folder), folder)
        case ("DELETE", nil): try await self.cancel(try await self.find(folder))
        case ("PUT", let chunk?): try await self.store(chunk, in: try await self.find(folder))
        case ("DELETE", let chunk?): try await self.delete(chunk, in: try await self.find(folder))
        case ("MOVE", Self.wholeFile): try await self.complete(try await self.find(folder))
        default:
            throw DAVProblem(Refusal.methodNotAllowed(but: "MKCOL, PROPFIND, PUT, MOVE, DELETE"))
        }
    }

    static let noFolder = DAVProblem(
        .notFound, "The upload doesn't exist or has expired. Start it again")

    // MARK: Folders

    private func known(_ name: String) async throws -> Folder? {
        let prefix = Array("\(Self.prefix)\(name)/".utf8)
        let page = try await self.request.drives.objects.listUploads(
            ListUploads(bucket: self.drive, prefix: prefix, limit: 1),
            deadline: self.request.deadline)
        return page.entries.first.map { upload in
            let unit = String(decoding: upload.key.utf8.dropFirst(prefix.count), as: UTF8.self)
            return Folder(
                key: upload.key, id: upload.id, plan: ChunkPlan(unit: UInt64(unit) ?? 0))
        }
    }

    private func find(_ name: String) async throws -> Folder {
        guard let folder = try await self.known(name) else { throw Self.noFolder }
        return folder
    }

    /// The declared size of the whole file in bytes, if any.
    var statedSize: UInt64? {
        self.request.head.headers.stated("oc-total-length").flatMap { UInt64($0) }
    }

    /// The file size to plan for if the client states none. rclone names its chunks by byte range.
    private var assumedSize: UInt64? {
        let agent = self.request.head.headers.text("user-agent") ?? ""
        return agent.hasBytePrefix("rclone/") ? 50_000_000_000 : nil
    }

    private func open(_ name: String) async throws {
        guard try await self.known(name) == nil else { throw DAVProblem(DriveRefusal.nameTaken) }
        let plan = ChunkPlan(
            for: self.statedSize ?? self.assumedSize)
        guard let key = ObjectKey("\(Self.prefix)\(name)/\(plan.unit)") else {
            throw DAVProblem.malformed("The name of the upload is too long")
        }
        _ = try await self.request.drives.objects.openUpload(
            of: key, in: self.drive, attributes: ObjectAttributes(),
            deadline: self.request.deadline)
        await self.request.respond(.created)
    }

    /// Lists the chunks received so far, so that a client can resume.
    private func list(_ folder: Folder, _ name: String) async throws {
        var response = MultiStatus()
        let href = "\(self.base)/\(DAVPath.escaped(name))"
        response.add("\(href)/", [(.ok, [.resourceType(isFolder: true)])])
        let (parts, _) = try await self.parts(of: folder)
        for chunk in folder.plan.list(parts.map(\.chunk)) {
            let properties: [DAVProperty] = [
                .resourceType(isFolder: false),
                DAVProperty(.dav("getcontentlength"), "\(chunk.size)"),
            ]
            response.add("\(href)/\(chunk.name)", [(.ok, properties)])
        }
        try await self.request.respond(response)
    }

    private func cancel(_ folder: Folder) async throws {
        try await self.abort(folder)
        await self.request.respond(.noContent)
    }

    func abort(_ folder: Folder) async throws {
        try await self.request.drives.objects.abortUpload(
            folder.id, of: folder.key, in: self.drive, deadline: self.request.deadline)
    }

    // MARK: Chunks

    private func store(_ name: String, in folder: Folder) async throws {
        let sums = try ClientChecksums(self.request.head.headers)
        let body = SHA1Body(ExchangeBody(self.request.exchange), expected: sums.sha1)
        let stated = DeclaredBody(sizeBytes: self.request.head.contentLength, md5: sums.md5)
        let part = try await self.put(body, stated, as: name, in: folder)
        await self.request.respond(
            .created, extend: { $0.addChecked("ETag", "\"\(part.etag.text)\"") })
    }

    /// Deletes a chunk by storing an empty part. A resuming client deletes chunks that don't fit
    /// its plan.
    private func delete(_ name: String, in folder: Folder) async throws {
        _ = try await self.put(
            SHA1Body(BytesSource([])), DeclaredBody(sizeBytes: 0), as: name, in: folder)
        await self.request.respond(.noContent)
    }

    private func put(
        _ body: SHA1Body, _ stated: DeclaredBody, as name: String, in folder: Folder
    ) async throws -> StoredPart {
        guard let number = folder.plan.number(of: name) else {
            throw DAVProblem.malformed(
                "Name each chunk by its number, offset or range. Chunks must have at least "
                    + "\(folder.plan.unit) bytes, and the file at most 10,000 times that")
        }
        var options = PutOptions()
        options.stated = stated
        do {
            return try await DriveObjects(self.request.drives, for: self.request.subject).putPart(
                number, of: folder.id, of: ObjectName(bucket: self.drive, key: folder.key), body,
                options,
                on: self.request.exchange.loop, deadline: self.request.deadline)
        } catch { throw body.problem ?? error }
    }

    func parts(of folder: Folder) async throws -> (parts: [ListedPart], revision: UInt64) {
        var parts: [ListedPart] = []
        while true {
            let page = try await self.request.drives.objects.listParts(
                of: folder.id, in: self.drive, after: parts.last?.number,
                deadline: self.request.deadline)
            parts += page.parts
            if !page.parts.hasMore { return (parts, page.revision) }
        }
    }
}

extension ListedPart {
    var chunk: ChunkPlan.Chunk { ChunkPlan.Chunk(self.number, size: self.size) }
}
