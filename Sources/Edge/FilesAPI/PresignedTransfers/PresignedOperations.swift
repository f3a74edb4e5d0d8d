import APIDocuments
import Catalog
import Cryptography
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives
import Signing

/// The presigned API's calls below `/files`.
enum PresignedOperations {
    /// Resolves a name or relative path in the user's own drive.
    private static func place(_ name: String, _ request: FilesRequest) throws -> FileReference {
        try FileReference(path: "\(request.user.drive.text)/\(name)", field: "name")
    }

    // MARK: Storing

    static let maxBodyBytes = 2 << 20

    /// Starts or resumes an upload, and responds with the URLs of its missing chunks.
    ///
    /// - Parameter hashes: The SHA-256 of each chunk, if the client has named them.
    private static func open(
        _ plan: FileUpload.Plan, named path: String, hashes: [[UInt8]]?, _ request: FilesRequest
    ) async throws {
        let target = try self.place(path, request)
        var plan = plan
        plan.precondition = try request.precondition()
        let upload = try await request.uploads.open(
            plan, chunkHashes: hashes, to: target.path, in: target.drive, by: request.subject,
            createsParents: true, on: request.exchange.loop
        ).upload
        let name = UploadName(bucket: target.drive, id: upload.id)
        try await request.fingerprints.recordChunkIDs(hashes, of: upload, name)
        var chunks: [UploadOperations.Chunk] = []
        // A client that has cut an empty file into no chunks will send none.
        if hashes?.isEmpty == true, upload.finished == nil {
            _ = try await request.uploads.store(
                .min, of: upload, name, BytesSource([]), declared: DeclaredBody(),
                by: request.subject, on: request.exchange.loop, deadline: request.deadline)
        } else {
            chunks = try await UploadOperations.chunks(of: upload, name, hashes: hashes, request)
        }
        let item = upload.finished?.item ?? upload.item
        var members: [JSONValue.Member] = [
            .init("file_id", .text(FileDocument.id(item, in: name.bucket))),
            .init("upload_id", .text(UploadOperations.id(name))),
            .init("chunk_size", upload.plan.chunkBytes.json),
            .init("upload_urls", chunks.map(\.url).json),
        ]
        if let hashes {
            let described = zip(chunks, hashes).map { chunk, hash -> JSONValue in
                [
                    "index": .integer(chunk.number - 1), "id": .text(Hex.encode(hash)),
                    "status": chunk.url == nil ? "uploaded" : "not-uploaded", "url": chunk.url.json,
                ]
            }
            members.append(.init("chunks", .array(described)))
        }
        await request.respond(.created, .object(members))
    }

    /// `POST /files/upload {metadata: {name, size, type, fingerprint}}`.
    static func beginUpload(_ request: FilesRequest, _ body: Requests.PresignedUpload) async throws
    {
        let metadata = body.metadata
        let size = try UploadOperations.size(metadata.size, field: "metadata.size")
        var plan = FileUpload.Plan(sizeBytes: size, chunkBytes: FileUploads.chunkBytes(for: size))
        plan.attributes.contentType = try RequestField.mediaType(metadata.type, "type")
        plan.details.fingerprint = try await request.declaredFingerprint(metadata.fingerprint)
        try await self.open(plan, named: metadata.name, hashes: nil, request)
    }

    /// `POST /files/presigned-url {name, size, mimeType, fingerprint, chunks: [{id, size}]}`, where
    /// an ID is the chunk's SHA-256. Repeating the call returns the same unfinished upload.
    static func beginUploadByHashes(_ request: FilesRequest, _ body: Requests.ChunkedUpload)
        async throws
    {
        let size = try UploadOperations.size(body.size, field: "size")
        var declared = try self.chunks(body.chunks ?? [])
        let hashes = declared.map(\.hash)
        // Cutting an empty file yields no chunks, but an upload has at least one.
        if size == 0, declared.isEmpty { declared = [(SHA256.hash([UInt8]()), 0)] }
        guard let first = declared.first, let last = declared.last else {
            throw Refusal.missing("chunks")
        }
        guard declared.dropLast().allSatisfy({ $0.size == first.size }), last.size <= first.size,
            last.size > 0 || declared.count == 1
        else {
            throw Refusal.invalid(
                "chunks",
                "All chunks must have the same size. The last may be smaller, but not empty"
            )
        }
        // Check the first chunk before summing, since the sum could overflow.
        guard first.size <= size, declared.reduce(0, { $0 + $1.size }) == size else {
            throw Refusal.invalid("size", "size must be the sum of the sizes of all chunks")
        }
        var plan = FileUpload.Plan(sizeBytes: size, chunkBytes: max(first.size, 1))
        plan.namesChunks = true
        plan.fingerprint = SHA256.hash(declared.flatMap(\.hash))
        // If the chunks are blocks, this is the hash by which the drive finds content that it has.
        if first.size == CatalogLimits.blockBytes { plan.details.contentHash = plan.fingerprint }
        plan.attributes.contentType = try RequestField.mediaType(body.mimeType, "mimeType")
        plan.details.fingerprint = try await request.declaredFingerprint(body.fingerprint)
        try await self.open(plan, named: body.name, hashes: hashes, request)
    }

    private static func chunks(
        _ chunks: [Requests.ChunkedUpload.Chunk]
    ) throws -> [(hash: [UInt8], size: UInt64)] {
        try chunks.map { (try self.hash(ofChunk: $0.id), $0.size) }
    }

    private static func hash(ofChunk id: String) throws -> [UInt8] {
        guard let hash = Hex.decode(id), hash.count == 32 else {
            throw Refusal.invalid("chunks", "Each chunk needs its SHA-256 in hexadecimal as id")
        }
        return hash
    }

    /// `PATCH /files/{id}/chunks {chunks: [{id, status}]}` verifies that the chunks which are
    /// reported as uploaded are stored. Programs call it after each chunk, so it lists none.
    static func checkChunks(_ request: FilesRequest, _ body: Requests.ChunkReport) async throws {
        let file = try request.file
        let reported = try self.uploadedHashes(in: body)
        if let found = try await UploadOperations.unfinishedUpload(of: file, request),
            let hashes = try await request.uploads.hashes(
                of: UploadName(bucket: file.drive, id: found.upload.id), deadline: request.deadline)
        {
            guard let refusal = self.refusal(of: reported, stored: Set(hashes.values)) else {
                let document = FileDocument.make(found.upload, at: found.target, of: file.drive)
                return await request.respond(.ok, document)
            }
            // If the file was stored since, that upload may be an abandoned one.
            guard let head = found.target.item.file?.head, head.modified > found.upload.opened
            else {
                throw refusal
            }
        }
        let stored = try await self.storedHashes(of: file, request)
        if let refusal = self.refusal(of: reported, stored: stored) { throw refusal }
        try await FileOperations.respond(with: file, request)
    }

    private static func refusal(of reported: [[UInt8]], stored: Set<[UInt8]>) -> Refusal? {
        let missing = reported.filter { !stored.contains($0) }
        guard let first = missing.first else { return nil }
        return Refusal(
            .conflict, code: "incomplete",
            "\(missing.count) of these \(reported.count) chunks are missing. The first is "
                + Hex.encode(first), field: "chunks")
    }

    /// Returns the hashes of a file's chunks.
    private static func storedHashes(
        of file: FileReference, _ request: FilesRequest
    ) async throws -> Set<[UInt8]> {
        let found = try await request.drive(file.drive).find(file.path, withBytes: true)
        guard let stored = found.item.file else { throw DriveRefusal.wrongKind }
        var hashes = try await request.uploads.hashes(
            of: stored, in: file.drive, deadline: request.deadline)
        // Content that the drive already had may have arrived in other chunks than its blocks.
        if let object = found.object {
            let reader = try await request.drives.objects.read(
                object, in: file.drive, on: request.exchange.loop, deadline: request.deadline)
            hashes.formUnion(try await FileBlocks(reader).recordedHashes())
        }
        return hashes
    }

    private static let chunkStatuses = ["not-uploaded", "uploading", "uploaded"]

    /// Returns the IDs of the chunks with the status `uploaded`, which are SHA-256s.
    private static func uploadedHashes(in body: Requests.ChunkReport) throws -> [[UInt8]] {
        guard !body.chunks.isEmpty else { throw Refusal.invalid("chunks", "chunks is empty") }
        return try body.chunks.compactMap { chunk -> [UInt8]? in
            let hash = try self.hash(ofChunk: chunk.id)
            guard self.chunkStatuses.contains(chunk.status) else {
                throw Refusal.invalid(
                    "chunks",
                    "Each chunk needs a status: \(self.chunkStatuses.joined(separator: ", "))")
            }
            return chunk.status == "uploaded" ? hash : nil
        }
    }

    /// `POST /files` with a small file, as the body or in a form. The name comes from the query, a
    /// form field before the file, or the `filename` parameter.
    static func store(_ request: FilesRequest) async throws {
        let head = request.exchange.head
        try RequestField.refuse(head.headers.text("content-range"), "Content-Range", "here")
        let body: any BodySource
        var declared = DeclaredBody()
        var names = [request.parameter("name")]
        if let form = FormFiles(request.exchange) {
            let given = try await form.nextFile()
            guard let given else { throw Refusal.invalid("file", "The form has no file") }
            let known = ["name", "auth_token"] + Requests.descriptiveNames.map { $0.lowercased() }
            if let name = form.fields.keys.filter({ !known.contains($0) }).min() {
                throw Refusal.invalid(.unknown(name, "field", known: ["name"]))
            }
            names += [form.fields["name"], given]
            body = form
        } else {
            let disposition = head.headers.text("content-disposition")
            names.append(disposition.flatMap { HeaderParameters($0)["filename"] })
            (body, declared) = (ExchangeBody(request.exchange), try PutOptions(head).declared)
        }
        let name = names.compactMap(\.self).first { !$0.isEmpty }
        // JSON without a name most likely describes a file, and its sender expects a URL.
        guard name != nil || !head.isJSON else {
            throw Refusal.invalid(
                "name",
                "The body of this call is the file itself. To describe a file and get URLs for it, "
                    + "use POST /files/presigned-url. To store this JSON, add ?name=NAME.json")
        }
        let target = try self.place(name ?? self.generatedName(request), request)
        var upload = DriveAccess.Upload(to: target.path, in: target.drive, by: try request.subject)
        upload.createsParents = true
        upload.declared = declared
        upload.precondition = try request.precondition()
        let item = try await request.store(body, upload).item
        let response: JSONValue = [
            "file_id": .text(FileDocument.id(item.number, in: target.drive)),
            "name": .text(item.name.description), "size": item.bytes.json,
        ]
        await request.respond(.created, response)
    }

    /// Returns a name for a file that was sent without one.
    private static func generatedName(_ request: FilesRequest) -> String {
        let environment = request.drives.environment
        let time = ISOTime.textInSeconds(environment.wallClock).replacing(":", with: "-")
        // Two files sent in the same second must not become versions of one file.
        let random = Hex.encode(environment.randomBytes(4))
        let type = request.exchange.head.headers.text("content-type")
        let suffix = type.flatMap { MediaTypes.system.fileExtension(of: $0) }.map { ".\($0)" } ?? ""
        return "upload-\(time)-\(random)\(suffix)"
    }

    // MARK: Reading

    private static func describe(_ item: Item) -> JSONValue {
        var members: [JSONValue.Member] = [
            .init("name", .text(item.name.description)), .init("size", item.bytes.json),
            .init("type", .text(item.mediaType ?? MediaTypes.unknown)),
            .init("upload_date", .text(ISOTime.text(item.file?.head.modified ?? item.updated))),
            .init("version_id", (item.file?.head.version.description).json),
        ]
        for (field, text) in item.file?.fingerprintMembers ?? [] {
            members.append(.init(field.rawValue, .text(text)))
        }
        return .object(members)
    }

    static func metadata(_ request: FilesRequest) async throws {
        guard request.matchedUpload == nil else { throw Refusal.stillUploading }
        let located = try await request.findPresent(try request.file)
        await request.respond(.ok, ["metadata": self.describe(located.item)])
    }

    private static let downloadSeconds: Int64 = 300

    /// Returns a signed URL for the current version that is valid for five minutes.
    static func download(_ request: FilesRequest) async throws {
        let file = try request.file
        let located = try await request.findPresent(file)
        guard let head = located.item.file?.head else { throw DriveRefusal.wrongKind }
        // The file was overwritten since the lookup, and no longer has the fingerprint.
        if let matched = request.matchedVersion, matched != head.version {
            throw DriveRefusal.noSuchItem
        }
        let path = DriveURLs.path(of: located.item.number, head.version, in: file.drive)
        let expiry = request.drives.environment.wallClock.seconds + self.downloadSeconds
        let target = try await request.sign(
            [DriveURLs.Target(path)], DriveURLs.Options(.read, expirySeconds: expiry))[0]
        let url = JSONValue.text(DownloadURLOperations.nearestOrigin(request) + target)
        await request.respond(.ok, ["download_url": url, "metadata": self.describe(located.item)])
    }

    static func delete(_ request: FilesRequest) async throws {
        let file = try request.file
        try await request.drive(file.drive).delete(file.path, precondition: request.precondition())
        await request.respond(.ok, ["status": "deleted"])
    }

    // MARK: Sharing

    /// `POST /files/share {file_id, shared_with | users, permissions}`. The default permission is
    /// `read`.
    static func share(_ request: FilesRequest, _ body: Requests.PresignedShare) async throws {
        let file = try FileReference(id: body.fileID, field: "file_id")
        let role = try self.role(body.permissions ?? "read")
        let drive = try request.drive(file.drive)
        for name in try await self.users(body, toShare: file, request) {
            try await drive.setRole(role, of: name, on: file.path)
        }
        await request.respond(.created, ["share_id": .text(file.start.fileID), "status": "shared"])
    }

    private static func role(_ permissions: String) throws -> DriveRole {
        switch permissions {
        case "read": return .viewer
        case "write": return .editor
        case let word:
            guard let role = DriveRole.allCases.first(where: { "\($0)" == word }) else {
                throw Refusal.invalid("permissions", "permissions must be read, write, or a role")
            }
            return role
        }
    }

    /// Returns the recipients. All names are validated before any grant, so that an invalid request
    /// changes nothing.
    private static func users(
        _ body: Requests.PresignedShare, toShare file: FileReference, _ request: FilesRequest
    ) async throws -> [UserName] {
        let owner = try await request.find(file).located.owner
        var users: [UserName] = []
        for (field, list) in [("shared_with", body.sharedWith), ("users", body.users)] {
            for value in list?.values ?? [] {
                guard let name = UserName(value) else {
                    throw Refusal.invalid(field, "\(field) must be a username, or a list of them")
                }
                guard name.owner != owner else {
                    throw Refusal.invalid(field, "\(name) already owns this file")
                }
                let isKnown = try await request.accounts.isKnown(name)
                guard isKnown else {
                    throw Refusal.invalid(field, "There is no user or team named \(name)")
                }
                if !users.contains(name) { users.append(name) }
            }
        }
        guard !users.isEmpty else {
            throw Refusal.invalid("shared_with", "Name at least one user in shared_with or users")
        }
        return users
    }
}
