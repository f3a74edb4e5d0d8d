import Catalog
import Formats
import DriveAccess
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives

/// Files that sync clients send in chunks: into a folder that exists only for this, from where the whole file is moved to
/// its place. Each folder is an upload in parts of the user's drive, and each chunk one of its parts.
struct UploadFolders {
    private static let prefix = ".dav-uploads/"
    /// The name of the file that the chunks are together.
    private static let wholeFile = ".file"

    /// A folder of chunks. The unit of its plan is at the end of its key.
    struct Folder {
        let key: ObjectKey
        let id: UploadID
        let plan: ChunkPlan
    }

    let request: DAVRequest
    let drive: BucketName
    private let path: DAVPath

    init(_ request: DAVRequest, _ path: DAVPath) {
        self.request = request
        self.path = path
        self.drive = request.user.drive
    }

    func respond(_ folder: String?, _ chunk: String?) async throws(DAVProblem) {
        guard let folder, !folder.utf8.contains(UInt8(ascii: "/")) else { throw .notFound }
        guard self.request.subject.scope == nil else {
            throw DAVProblem(.forbidden, "A session with a scope can't send files in chunks")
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
        .notFound, "There is no such upload, or it has ended. Begin again")

    // MARK: The folder

    private func known(_ name: String) async throws(DAVProblem) -> Folder? {
        let prefix = Array("\(Self.prefix)\(name)/".utf8)
        let page = try await mappingErrors { () throws(AccessError) in
            try await self.request.drives.bytes.listUploads(
                ListUploads(bucket: self.drive, prefix: prefix, limit: 1),
                deadline: self.request.deadline)
        }
        return page.entries.first.map { upload in
            let unit = String(decoding: upload.key.utf8.dropFirst(prefix.count), as: UTF8.self)
            return Folder(
                key: upload.key, id: upload.id, plan: ChunkPlan(unit: UInt64(unit) ?? 0))
        }
    }

    private func find(_ name: String) async throws(DAVProblem) -> Folder {
        guard let folder = try await self.known(name) else { throw Self.noFolder }
        return folder
    }

    /// Of the whole file, if the client says it.
    var statedSize: UInt64? {
        self.request.head.headers.stated("oc-total-length").flatMap { UInt64($0) }
    }

    private func open(_ name: String) async throws(DAVProblem) {
        guard try await self.known(name) == nil else { throw DAVProblem(DriveRefusal.nameTaken) }
        let plan = ChunkPlan(
            for: self.statedSize ?? ClientQuirks(self.request.head).assumedFileBytes)
        guard let key = ObjectKey("\(Self.prefix)\(name)/\(plan.unit)") else {
            throw .malformed("The name of the upload is too long")
        }
        _ = try await mappingErrors { () throws(AccessError) in
            try await self.request.drives.bytes.openUpload(
                of: key, in: self.drive, attributes: ObjectAttributes(),
                deadline: self.request.deadline)
        }
        await self.request.respond(.created)
    }

    /// Clients that were interrupted ask which chunks have come.
    private func list(_ folder: Folder, _ name: String) async throws(DAVProblem) {
        var answer = MultiStatus()
        let href = "\(self.path.base)/\(DAVPath.escaped(name))"
        let type = MultiStatus.element(.dav("resourcetype"), "<d:collection/>")
        answer.add("\(href)/", [(.ok, [type])])
        let (parts, _) = try await self.parts(of: folder)
        for chunk in folder.plan.list(parts.map(\.chunk)) {
            let properties = [
                MultiStatus.element(.dav("resourcetype"), ""),
                MultiStatus.element(.dav("getcontentlength"), "\(chunk.size)"),
            ]
            answer.add("\(href)/\(chunk.name)", [(.ok, properties)])
        }
        try await self.request.respond(answer)
    }

    private func cancel(_ folder: Folder) async throws(DAVProblem) {
        try await self.abort(folder)
        await self.request.respond(.noContent)
    }

    func abort(_ folder: Folder) async throws(DAVProblem) {
        try await mappingErrors { () throws(AccessError) in
            try await self.request.drives.bytes.abortUpload(
                folder.id, of: folder.key, in: self.drive, deadline: self.request.deadline)
        }
    }

    // MARK: Chunks

    private func store(_ name: String, in folder: Folder) async throws(DAVProblem) {
        let sums = try StatedSums(self.request.head.headers)
        let body = DigestedBody(ExchangeBody(self.request.exchange), expected: sums.sha1)
        let stated = StatedBody(sizeBytes: self.request.head.contentLength, md5: sums.md5)
        let part = try await self.put(body, stated, as: name, in: folder)
        await self.request.respond(
            .created, extend: { $0.addChecked("ETag", "\"\(part.etag.text)\"") })
    }

    /// Clients delete chunks that don't fit their plan after an interruption. An empty part is none.
    private func delete(_ name: String, in folder: Folder) async throws(DAVProblem) {
        _ = try await self.put(
            DigestedBody(BytesSource([])), StatedBody(sizeBytes: 0), as: name, in: folder)
        await self.request.respond(.noContent)
    }

    private func put(
        _ body: DigestedBody, _ stated: StatedBody, as name: String, in folder: Folder
    ) async throws(DAVProblem) -> StoredPart {
        guard let number = folder.plan.number(of: name) else {
            throw .malformed(
                "Name a chunk by its number, its offset or its range. Chunks of this upload need at least "
                    + "\(folder.plan.unit) bytes, and the file can have 10,000 times as many")
        }
        do throws(AccessError) {
            return try await self.request.drives.bytes.putPart(
                number, of: folder.id, of: folder.key, in: self.drive, body, stated: stated,
                on: self.request.exchange.loop, deadline: self.request.deadline)
        } catch { throw body.problem ?? DAVProblem(Refusal(of: error)) }
    }

    func parts(
        of folder: Folder
    ) async throws(DAVProblem) -> (parts: [ListedPart], revision: UInt64) {
        var parts: [ListedPart] = []
        while true {
            let page = try await mappingErrors { () throws(AccessError) in
                try await self.request.drives.bytes.listParts(
                    of: folder.id, in: self.drive, after: parts.last?.number,
                    deadline: self.request.deadline)
            }
            parts += page.parts
            if !page.isTruncated { return (parts, page.revision) }
        }
    }
}

extension ListedPart {
    var chunk: ChunkPlan.Chunk { ChunkPlan.Chunk(self.number, size: self.size) }
}
