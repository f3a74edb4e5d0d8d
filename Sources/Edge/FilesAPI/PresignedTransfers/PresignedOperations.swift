import APIDocuments
import Catalog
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

    /// Starts or resumes an upload, and responds with the URLs of its missing parts.
    ///
    /// - Parameter hashes: The SHA-256 of each part, if the client has named them.
    private static func open(
        _ plan: FileUpload.Plan, named path: String, hashes: [[UInt8]]?, _ request: FilesRequest
    ) async throws -> JSONValue {
        let target = try self.place(path, request)
        var plan = plan
        plan.precondition = try await request.precondition(checkedAt: target)
        let upload = try await request.uploads.open(
            plan, partHashes: hashes, to: target.path, in: target.drive, by: request.subject,
            createsParents: true, on: request.exchange.loop
        ).upload
        let name = UploadName(bucket: target.drive, id: upload.id)
        try await request.fingerprints.recordPartIDs(hashes, of: upload, name)
        var (parts, isStored) = ([UploadOperations.PlannedPart](), upload.finished != nil)
        // A client that has cut an empty file into no parts will send none.
        if hashes?.isEmpty == true, upload.finished == nil {
            _ = try await request.uploads.store(
                .min, of: upload, name, BytesSource([]), declared: DeclaredBody(),
                by: request.subject, on: request.exchange.loop, deadline: request.deadline)
            isStored = true
        } else {
            parts = try await UploadOperations.plannedParts(
                of: upload, name, hashes: hashes, request)
        }
        let item = upload.finished?.item ?? upload.item
        var members: [JSONValue.Member] = [
            .init("file_id", .text(FileDocument.id(item, in: name.bucket))),
            .init("upload_id", .text(UploadOperations.id(name))),
            .init("status", isStored ? "uploaded" : "uploading"),
            .init("chunk_size", UploadOperations.partSize(of: upload)),
            .init("upload_urls", parts.map(\.url).json),
        ]
        if parts.count == 1 { members.append(.init("url", parts[0].url.json)) }
        if let hashes {
            let described = zip(parts, hashes).map { part, hash -> JSONValue in
                [
                    "index": .integer(part.number - 1), "id": .text(Hex.encode(hash)),
                    "status": part.url == nil ? "uploaded" : "not-uploaded", "url": part.url.json,
                ]
            }
            members.append(.init("chunks", .array(described)))
        }
        return .object(members)
    }

    /// `POST /files/upload {metadata: {name, size, type, fingerprint}}`.
    static func beginUpload(_ request: FilesRequest, _ body: Requests.PresignedUpload) async throws
        -> JSONValue
    {
        let metadata = body.metadata
        let size = try UploadOperations.size(metadata.size, field: "metadata.size")
        var plan = FileUpload.Plan(sizeBytes: size, partBytes: FileUploads.partBytes(for: size))
        plan.attributes.contentType = try RequestValue.mediaType(metadata.type, "type")
        plan.details.fingerprint = try request.declaredFingerprint(metadata.fingerprint)
        plan.details.compression = try request.declaredCompression(metadata.compression)
        return try await self.open(plan, named: metadata.name, hashes: nil, request)
    }

    /// `POST /files/presigned-url {name, size, mimeType, id, chunks: [{id, size}]}`, where each ID
    /// is a SHA-256. Repeating a call with parts returns the same unfinished upload.
    static func announce(_ request: FilesRequest, _ body: Requests.UploadInParts) async throws
        -> JSONValue
    {
        let announcement = try Announcement(body)
        var plan = announcement.plan
        plan.attributes.contentType = try RequestValue.mediaType(body.mimeType, "mimeType")
        let declared = try request.declaredFingerprint(body.fingerprint)
        plan.details.fingerprint =
            try request.declaredFingerprint(body.id, field: "id") ?? declared
        guard plan.details.fingerprint == declared ?? plan.details.fingerprint else {
            throw Refusal.invalid("id", "id and fingerprint are the same SHA-256. Send only one")
        }
        plan.details.compression = try request.declaredCompression(body.compression)
        return try await self.open(plan, named: body.name, hashes: announcement.hashes, request)
    }

    /// `PATCH /files/{id}/chunks {chunks: [{id, status, etag}]}` verifies that the parts which are
    /// reported as uploaded are stored. Programs call it after each part, so it lists none.
    static func checkParts(_ request: FilesRequest, _ body: Requests.PartReport) async throws
        -> FileDocument
    {
        let file = try request.file
        let reported = try self.uploadedParts(in: body)
        if let found = try await UploadOperations.unfinishedUpload(of: file, request),
            let parts = try await request.uploads.parts(
                of: UploadName(bucket: file.drive, id: found.upload.id), deadline: request.deadline)
        {
            var stored = FileUploads.PartETags()
            for part in parts.kept { stored[part.sha256 ?? [], default: []].insert(part.etag.text) }
            if let refusal = self.refusal(of: reported, stored: stored) { throw refusal }
            return FileDocument.make(found.upload, at: found.target, of: file.drive)
        }
        if let stored = try await self.storedHashes(of: file, request),
            let refusal = self.refusal(of: reported, stored: stored)
        {
            throw refusal
        }
        return try await FileOperations.document(of: file, request)
    }

    private typealias ReportedPart = (hash: [UInt8], etags: [String])

    private static func refusal(of reported: [ReportedPart], stored: FileUploads.PartETags)
        -> Refusal?
    {
        let missing = reported.filter { part in
            guard let etags = stored[part.hash] else { return true }
            return !etags.isEmpty && !etags.isSuperset(of: part.etags)
        }
        guard let first = missing.first else { return nil }
        return Refusal(
            .conflict, code: "incomplete",
            "\(missing.count) of these \(reported.count) chunks are missing or have a different "
                + "ETag. The first is \(Hex.encode(first.hash))", field: "chunks")
    }

    /// Returns the hashes of a file's parts, or `nil` if its fingerprint made them unnecessary.
    private static func storedHashes(
        of file: FileReference, _ request: FilesRequest
    ) async throws -> FileUploads.PartETags? {
        let found = try await request.drive(file.drive).findEvenIfWithheld(file.path)
        guard let stored = found.item.file else { throw DriveRefusal.wrongKind }
        // If the drive already had content with the declared fingerprint, the command that opened
        // the upload has also finished it, so its ID is the file's version. The client sent no
        // parts then, and the ones that it reports may differ from those that are stored.
        let query = FileUploadQuery(
            UploadName(bucket: file.drive, id: UploadID(stored.head.version)))
        let upload = try await request.drives.objects.metadata.query(
            query, deadline: request.deadline)
        if let plan = upload.found?.plan, plan.namesParts, plan.details.fingerprint != nil,
            plan.resumeKey != stored.details.partListHash ?? stored.details.contentHash
        {
            return nil
        }
        var hashes = try await request.uploads.hashes(
            of: stored, in: file.drive, deadline: request.deadline)
        // Content that the drive already had may have arrived in other parts than its blocks.
        // An uploader gets this confirmation also while the file waits for its virus scan.
        if let object = found.object {
            let (drive, loop) = (try request.drive(file.drive), request.exchange.loop)
            for hash in try await drive.recordedHashes(of: object, on: loop) {
                hashes[hash] = hashes[hash] ?? []
            }
        }
        return hashes
    }

    private static let partStatuses = ["not-uploaded", "uploading", "uploaded"]

    /// Returns the parts with the status `uploaded`, whose IDs are SHA-256s.
    private static func uploadedParts(in body: Requests.PartReport) throws -> [ReportedPart] {
        guard !body.chunks.isEmpty else { throw Refusal.invalid("chunks", "chunks is empty") }
        return try body.chunks.compactMap { part -> ReportedPart? in
            let hash = try Announcement.hash(ofPart: part.id)
            guard self.partStatuses.contains(part.status) else {
                throw Refusal.invalid(
                    "chunks",
                    "Each chunk needs a status: \(self.partStatuses.joined(separator: ", "))")
            }
            let etags = [part.etag, part.capitalizedETag].compactMap { $0 }
                .map { String(repairing: $0.utf8.filter { $0 != UInt8(ascii: "\"") }) }
            return part.status == "uploaded" ? (hash, etags) : nil
        }
    }

    /// `POST /files` with a small file, as the body or in a form. The name comes from the query, a
    /// form field before the file, or the `filename` parameter.
    static func store(_ request: FilesRequest) async throws -> JSONValue {
        let head = request.exchange.head
        try RequestValue.refuse(head.headers.text("content-range"), "Content-Range", "here")
        let body: any BodySource
        var declared = DeclaredBody()
        var names = [request.parameter("name")]
        if let form = FormFiles(request.exchange) {
            try DeclaredChecksums(head.headers).requireOnly([])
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
            (body, declared) = (ExchangeBody(request.exchange), try DeclaredBody(head))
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
        upload.details.compression = try request.declaredCompression(
            request.parameter("compression"))
        upload.precondition = try request.precondition()
        let item = try await request.store(body, upload).item
        return [
            "file_id": .text(FileDocument.id(item.number, in: target.drive)),
            "name": .text(item.name.description), "size": item.bytes.json,
        ]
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
        var writer = FileWriter(only: .all)
        writer.add(.name, .text(item.name.description))
        writer.add(.size, item.bytes.json)
        writer.object.add("type", .text(item.mediaType ?? MediaTypes.unknown))
        let uploaded = item.file?.head.modified ?? item.updated
        writer.object.add("upload_date", .text(ISOTime.text(uploaded)))
        writer.add(.versionID, (item.file?.head.version.description).json)
        if let file = item.file { writer.addFingerprint(of: file) }
        return writer.object.value
    }

    /// `GET /files/{id}`. Unlike `/v1`, it shows a user's unfinished upload in place of the file
    /// that this would replace, since the client has no other ID for it.
    static func get(_ request: FilesRequest) async throws -> FileDocument {
        let file = try request.file
        guard request.matchedUpload != nil || !request.isByFingerprint,
            let found = try await UploadOperations.unfinishedUpload(of: file, request)
        else { return try await FileOperations.document(of: file, request) }
        return try await UploadOperations.document(of: found, in: file.drive, request)
    }

    static func metadata(_ request: FilesRequest) async throws -> JSONValue {
        guard request.matchedUpload == nil else { throw Refusal.stillUploading }
        let located = try await request.findPresent(try request.file)
        return ["metadata": self.describe(located.item)]
    }

    private static let downloadSeconds: Int64 = 300

    /// Returns a signed URL for the current version that is valid for five minutes.
    static func download(_ request: FilesRequest) async throws -> JSONValue {
        let file = try request.file
        let located = try await request.findPresent(file)
        guard let head = located.item.file?.head else { throw DriveRefusal.wrongKind }
        // The file was overwritten since the lookup, and no longer has the fingerprint.
        if let matched = request.matchedVersion, matched != head.version {
            throw DriveRefusal.noSuchItem
        }
        try located.item.file?.scan?.requireReadable()
        let path = DriveURLs.path(of: located.item.number, head.version, in: file.drive)
        let expiry = request.drives.environment.wallClock.seconds + self.downloadSeconds
        let target = try await request.sign(
            [DriveURLs.Target(path)], DriveURLs.Options(.read, expirySeconds: expiry))[0]
        let url = JSONValue.text(DownloadURLOperations.nearestOrigin(request) + target)
        return ["download_url": url, "metadata": self.describe(located.item)]
    }

    /// `DELETE /files/{id}` cancels the user's unfinished uploads of a file. Only if there is none,
    /// and this isn't a repetition, does it delete the file.
    /// A fingerprint can only cancel, since several files may have it.
    static func delete(_ request: FilesRequest) async throws -> JSONValue {
        let file = try request.file
        guard request.matchedUpload != nil || !request.isByFingerprint else {
            throw Refusal.invalid(
                "id",
                "No upload has this fingerprint. To delete the file, use \(file.start.fileID)"
            )
        }
        var uploads = request.matchedUpload.map { [$0.upload] } ?? []
        if uploads.isEmpty {
            uploads = try await UploadOperations.unfinishedUploads(of: file, request)
        }
        let precondition = try request.precondition()
        guard !uploads.isEmpty else {
            if precondition == .none,
                try await request.uploads.wasCanceled(
                    DriveItem(file.path.start, in: file.drive), by: request.subject.user,
                    deadline: request.deadline)
            {
                return ["status": "canceled"]
            }
            try await request.drive(file.drive).delete(file.path, precondition: precondition)
            return ["status": "deleted"]
        }
        // A condition is about the file, and shows that the client didn't mean an upload.
        guard precondition == .none else {
            throw Refusal(
                .conflict, code: "incomplete",
                "You are still uploading this file. Cancel that by a DELETE without a condition")
        }
        // If an upload has just ended, this fails rather than delete the file.
        for upload in uploads {
            let name = UploadName(bucket: file.drive, id: upload.id)
            if !request.isByFingerprint {
                try await request.uploads.recordCancellation(of: name, deadline: request.deadline)
            }
            try await request.uploads.cancel(name, by: request.subject, deadline: request.deadline)
        }
        return ["status": "canceled"]
    }

    // MARK: Sharing

    /// `POST /files/share {file_id, shared_with | users, permissions}`. The default permission is
    /// `read`.
    static func share(_ request: FilesRequest, _ body: Requests.PresignedShare) async throws
        -> JSONValue
    {
        let file = try await request.fileToShare(body.fileID, field: "file_id")
        let role = try self.role(body.permissions ?? "read")
        let drive = try request.drive(file.drive)
        for name in try await self.users(body, toShare: file, request) {
            try await drive.setRole(role, of: name, on: file.path)
        }
        return ["share_id": .text(file.start.fileID), "status": "shared"]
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
                guard let name = UserName(typed: value) else {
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
