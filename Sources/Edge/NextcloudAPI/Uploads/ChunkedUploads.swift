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
/// folder is an open-ended `FileUpload`, and each chunk is a part.
///
/// Chunks count against the quota of the drive that has the upload. That is the drive of the
/// destination if `MKCOL` names one, and otherwise the user's. A file at that destination counts
/// as free space. Without a destination, chunks may also use the free space of a mount.
struct ChunkedUploads {
    /// The virtual file that represents the concatenated chunks.
    private static let wholeFile = ".file"

    struct Folder {
        let name: String
        let upload: UploadName
        /// What `MKCOL` said about the file.
        let announced: FileUpload.Plan

        var plan: ChunkPlan { ChunkPlan(unit: self.announced.partBytes) }
    }

    let request: DAVRequest
    let uploads: FileUploads
    /// The percent-encoded path of the collection.
    private let base: String

    init(_ request: DAVRequest, base: String) {
        self.request = request
        self.base = base
        self.uploads = FileUploads(request.drives)
    }

    func respond(_ folder: String?, _ chunk: String?) async throws {
        guard let folder, !folder.utf8.contains(UInt8(ascii: "/")) else {
            throw DAVProblem.notFound
        }
        guard self.request.subject.scope == nil else {
            throw DAVProblem(.outsideScope, "A scoped session can't use chunked uploads")
        }
        switch (self.request.head.method.description, chunk) {
        case ("MKCOL", nil): try await self.open(folder)
        case ("PROPFIND", nil):
            guard let found = try await self.resumable(folder) else { throw Self.noFolder }
            try await self.list(found)
        case ("DELETE", nil): try await self.cancel(try await self.find(folder))
        case ("PUT", let chunk?):
            try await self.request.discardingRefusedBody {
                try await self.store(chunk, in: try await self.find(folder))
            }
        case ("DELETE", let chunk?): try await self.delete(chunk, in: try await self.find(folder))
        case ("MOVE", Self.wholeFile): try await self.complete(try await self.find(folder))
        default:
            throw DAVProblem(Refusal.methodNotAllowed(but: "MKCOL, PROPFIND, PUT, MOVE, DELETE"))
        }
    }

    static let noFolder = DAVProblem(
        .notFound, "The upload doesn't exist or has expired. Start it again"
    ).because(.notOwn("upload"))

    // MARK: Folders

    /// Looks for a folder in the user's drive and then in the mounted ones, because only `MOVE`
    /// must repeat the destination.
    private func known(_ name: String) async throws -> Folder? {
        let (drives, subject, deadline) = (
            self.request.drives, self.request.subject, self.request.deadline
        )
        @Sendable func folder(in drive: BucketName) async throws -> Folder? {
            do {
                let all = try await drives.drive(drive, for: subject, deadline: deadline).uploads()
                return all.first { $0.plan.has(label: name) }.map {
                    Folder(
                        name: name, upload: UploadName(bucket: drive, id: $0.id),
                        announced: $0.plan)
                }
            } catch DriveRefusal.noSuchDrive { return nil }
        }
        if let own = try await folder(in: subject.user.drive) { return own }
        let mounts = try await self.request.mounts.list(
            of: subject, bypassCache: true, deadline: deadline)
        let others = Set(mounts.items.map(\.item.drive)).sorted()
        let results = await others.concurrentResults(limit: DriveAccess.maxCalls) {
            try await folder(in: $0)
        }
        // An unavailable drive matters only if no other has the folder.
        for case .success(let found?) in results { return found }
        for case .failure(let error) in results { throw error }
        return nil
    }

    private func find(_ name: String) async throws -> Folder {
        guard let folder = try await self.known(name) else { throw Self.noFolder }
        return folder
    }

    /// Returns a folder that still accepts chunks. If its destination has moved out of the user's
    /// reach, it is deleted, so that the client starts again.
    private func resumable(_ name: String) async throws -> Folder? {
        guard let folder = try await self.known(name) else { return nil }
        do {
            _ = try await self.uploads.upload(
                folder.upload, label: name, of: self.request.subject,
                deadline: self.request.deadline)
            return folder
        } catch DriveRefusal.noSuchUpload, DriveRefusal.forbidden {
            try await self.abort(folder)
            return nil
        }
    }

    /// The declared size of the whole file in bytes, if any.
    var declaredSize: UInt64? {
        self.request.head.headers.nonEmptyText("oc-total-length").flatMap { UInt64($0) }
    }

    /// The file size to plan for if the client declares none. rclone names its chunks by byte
    /// range. So do some of Nextcloud's apps, whose chunks have at least 1 MB.
    private var assumedSize: UInt64? {
        let agent = self.request.head.userAgent ?? ""
        if agent.hasBytePrefix("Mozilla/") { return 9_999_000_000 }
        return agent.hasBytePrefix("rclone/") ? 50_000_000_000 : nil
    }

    /// Creates the folder of a new upload.
    ///
    /// The upload is opened on the destination if that is an existing file, whose size then counts
    /// as free space, or on an item in a mount, whose drive's quota then applies. Otherwise, or if
    /// the user may not write there, it is opened on the root of their own drive.
    private func open(_ name: String) async throws {
        guard try await self.resumable(name) == nil else {
            throw DAVProblem(DriveRefusal.nameTaken)
        }
        let unit = ChunkPlan(for: self.declaredSize ?? self.assumedSize).unit
        var plan = FileUpload.Plan(label: name, sizeBytes: self.declaredSize ?? 0, partBytes: unit)
        plan.isForAnyDrive = !self.request.head.headers.contains("destination")
        var item = DriveItem(.root, in: self.request.user.drive)
        // `Destination` is only a hint here. `MOVE` reports what is wrong with it.
        do {
            let path = try await CopyMoveMethods.destination(self.request)
            let target = try await self.request.target(path)
            if let located = target.located ?? target.folder, located.role >= .editor,
                path.mount != nil || !located.item.isFolder
            {
                item = DriveItem(located.item.number, in: target.drive)
            }
        } catch {
            if Refusal(of: error).kind == .overloaded { throw error }
        }
        _ = try await self.uploads.open(
            plan, to: ItemPath(from: item.number),
            in: item.drive, by: self.request.subject, createsParents: false,
            deadline: self.request.deadline)
        await self.request.respond(.created)
    }

    /// Lists the chunks received so far, so that a client can resume.
    private func list(_ folder: Folder) async throws {
        var response = MultiStatus()
        let href = "\(self.base)/\(DAVPath.escaped(folder.name))"
        response.add("\(href)/", [(.ok, [.resourceType(isFolder: true)])])
        let parts = try await self.parts(of: folder).kept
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

    /// - Parameter isStored: Whether the file has been copied to another drive.
    func abort(_ folder: Folder, isStored: Bool = false) async throws {
        if !isStored {
            try await self.request.drives.objects.discardParts(
                of: folder.upload, deadline: self.request.deadline)
        }
        _ = try await self.request.drives.submit(
            AbortUpload(upload: folder.upload), deadline: self.request.deadline)
    }

    // MARK: Chunks

    private func store(_ name: String, in folder: Folder) async throws {
        let sums = try DeclaredChecksums(self.request.head.headers)
        let body = ExchangeBody(self.request.exchange)
        var declared = DeclaredBody(sizeBytes: self.request.head.contentLength)
        declared.checksums = sums.values
        let etag = try await self.put(body, declared, as: name, in: folder)
        await self.request.respond(
            .created, extend: { $0.addChecked("ETag", "\"\(etag.text)\"") })
    }

    /// Deletes a chunk by storing an empty part. A resuming client deletes chunks that don't fit
    /// its plan.
    private func delete(_ name: String, in folder: Folder) async throws {
        _ = try await self.put(BytesSource([]), DeclaredBody(sizeBytes: 0), as: name, in: folder)
        await self.request.respond(.noContent)
    }

    private func put(
        _ body: any BodySource, _ declared: DeclaredBody, as name: String, in folder: Folder
    ) async throws -> ObjectETag {
        let rule =
            "Name each chunk by its number, offset or range. Chunks must have at least "
            + "\(folder.plan.unit) bytes, and the file at most 10,000 times that"
        guard let number = folder.plan.number(of: name) else { throw DAVProblem.malformed(rule) }
        let (subject, deadline) = (self.request.subject, self.request.deadline)
        var mounts: MountList?
        if folder.announced.isForAnyDrive {
            do {
                mounts = try await self.request.mounts.list(of: subject, deadline: deadline)
            } catch {
                if Refusal(of: error).kind == .overloaded { throw error }
            }
        }
        do {
            return try await self.uploads.store(
                number, labeled: ChunkPlan.label(of: name), of: folder.upload, label: folder.name,
                mounts: mounts?.items.map(\.item) ?? [], body, declared: declared, by: subject,
                on: self.request.exchange.loop, deadline: deadline)
        } catch AccessError.preconditionFailed { throw DAVProblem(.preconditionFailed, rule) }
    }

    func parts(of folder: Folder) async throws -> UploadParts {
        let parts = try await self.uploads.parts(of: folder.upload, deadline: self.request.deadline)
        guard let parts else { throw Self.noFolder }
        return parts
    }
}

extension ListedPart {
    var chunk: ChunkPlan.Chunk {
        ChunkPlan.Chunk(self.number, label: self.label ?? 0, size: self.size)
    }
}
