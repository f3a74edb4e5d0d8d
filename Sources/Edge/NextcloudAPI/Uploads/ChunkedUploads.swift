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
///
/// Chunks must count against the quota of their destination. If `MKCOL` names one in another drive,
/// the parts go to a second upload there. The first then only points to it, because later requests
/// need not repeat the destination.
struct ChunkedUploads {
    private static let prefix = ".dav-uploads/"
    /// The virtual file that represents the concatenated chunks.
    private static let wholeFile = ".file"

    /// An upload folder. Its key ends with the unit of its plan, and that of a pointer continues
    /// with `/DRIVE/ITEM/UPLOAD`.
    struct Folder {
        /// The upload that has the parts.
        let drive: BucketName
        let key: ObjectKey
        let id: UploadID
        let plan: ChunkPlan
        /// For parts in another drive: the pointer, and the item that the user may edit.
        var pointer: (key: ObjectKey, id: UploadID, item: ItemNumber)?
    }

    let request: DAVRequest
    private let drive: BucketName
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
        guard let upload = page.entries.first else { return nil }
        let fields = upload.key.utf8.dropFirst(prefix.count).split(separator: UInt8(ascii: "/"))
            .map { String(decoding: $0, as: UTF8.self) }
        let plan = ChunkPlan(unit: fields.first.flatMap { UInt64($0) } ?? 0)
        guard fields.count == 4, let drive = BucketName(fields[1]),
            let item = UInt64(fields[2]).map({ ItemNumber(rawValue: $0) }),
            let id = UInt128(fields[3], radix: 16)
        else { return Folder(drive: self.drive, key: upload.key, id: upload.id, plan: plan) }
        let folder = Folder(
            drive: drive, key: try self.guestKey(item), id: UploadID(rawValue: id), plan: plan,
            pointer: (upload.key, upload.id, item))
        // A pointer can be forged through S3, so the key must prove whose upload this is.
        let query = UploadQuery(UploadName(bucket: drive, id: folder.id))
        let state = try await self.request.drives.objects.metadata.query(
            query, deadline: self.request.deadline)
        if case .found(.open(let open, _)) = state, open.key == folder.key { return folder }
        await self.removePointer(of: folder)
        return nil
    }

    /// Returns the key of the user's uploads to an item in another drive.
    private func guestKey(_ item: ItemNumber) throws -> ObjectKey {
        try Self.key(".dav-guest-uploads/\(self.request.subject.user)/\(item.rawValue)")
    }

    private static func key(_ text: String) throws -> ObjectKey {
        guard let key = ObjectKey(text) else {
            throw DAVProblem.malformed("The name of the upload is too long")
        }
        return key
    }

    /// If this fails, the next lookup of the folder tries again, or the pointer expires.
    func removePointer(of folder: Folder) async {
        guard let pointer = folder.pointer else { return }
        try? await self.request.drives.objects.abortUpload(
            pointer.id, of: pointer.key, in: self.drive, deadline: self.request.deadline)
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
        func open(_ key: ObjectKey, in drive: BucketName) async throws -> UploadID {
            try await self.request.drives.objects.openUpload(
                of: key, in: drive, attributes: ObjectAttributes(), deadline: self.request.deadline)
        }
        var key = "\(Self.prefix)\(name)/\(plan.unit)"
        // `Destination` is only a hint here. `MOVE` reports what is wrong with it.
        if let target = try? await self.request.target(CopyMoveMethods.destination(self.request)),
            target.drive != self.drive, let place = target.place ?? target.folder,
            place.role >= .editor
        {
            let id = try await open(self.guestKey(place.item.number), in: target.drive)
            key += "/\(target.drive)/\(place.item.number.rawValue)/\(id)"
        }
        _ = try await open(Self.key(key), in: self.drive)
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
            folder.id, of: folder.key, in: folder.drive, deadline: self.request.deadline)
        await self.removePointer(of: folder)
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
        if let pointer = folder.pointer {
            let path = ItemPath(from: pointer.item)
            let refusal = try await self.request.drive(folder.drive).refusalOfUpload(to: path)
            if let refusal { throw refusal }
            self.request.drives.requireWritePermission(
                at: path, in: folder.drive, for: self.request.subject)
        }
        var options = PutOptions()
        options.stated = stated
        do {
            return try await DriveObjects(self.request.drives, for: self.request.subject).putPart(
                number, of: folder.id, of: ObjectName(bucket: folder.drive, key: folder.key), body,
                options,
                on: self.request.exchange.loop, deadline: self.request.deadline)
        } catch { throw body.problem ?? error }
    }

    func parts(of folder: Folder) async throws -> (parts: [ListedPart], revision: UInt64) {
        let all = try await self.request.drives.objects.allParts(
            of: folder.id, in: folder.drive, deadline: self.request.deadline)
        return (all.parts, all.revision)
    }
}

extension ListedPart {
    var chunk: ChunkPlan.Chunk { ChunkPlan.Chunk(self.number, size: self.size) }
}
