import APIDocuments
import Catalog
import Delta
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives
import Signing

/// Resumable uploads, whose parts a client may send to any edge, in parallel and in any order.
enum UploadOperations {
    /// Enough for `FileBlocks.maxBlocks` hashes in Base64, and the other members.
    static let maxBodyBytes = 3 << 20
    /// The shortest range of a part except its last, and the largest part that may have ranges.
    private static let rangeBytes = 16 << 10...32 << 20
    /// The memory for one part of a response, with its URL and its JSON.
    private static let listedPartBytes = 2 << 10
    private static let maxUnreservedParts = 16
    private static let urlsPerStep = 256

    // MARK: Starting

    static func create(_ request: FilesRequest, _ body: Requests.NewUpload) async throws
        -> UploadProgressDocument
    {
        var wanted = try UploadRequest(body, request)
        wanted.plan.details.fingerprint = try request.declaredFingerprint(body.fingerprint)
        wanted.plan.details.compression = try request.declaredCompression(body.compression)
        let (target, subject) = (wanted.target, try request.subject)
        try await request.checkRestoreGeneration(wanted.restoreGeneration, of: target.drive)
        var uploads = request.uploads
        uploads.plannedMove = try await request.plannedMove(
            body.ifMoveKeepsReaders, in: target.drive)
        let loop = request.exchange.loop
        let (upload, file) = try await request.perform(as: .editor, on: target) {
            try await uploads.open(
                wanted.plan, partHashes: wanted.partHashes, blockHashes: wanted.blockHashes,
                to: request.spelled(target.path), in: target.drive, by: subject,
                createsParents: wanted.createsParents, base: wanted.base, on: loop)
        }
        let name = UploadName(bucket: target.drive, id: upload.id)
        try await request.fingerprints.recordPartIDs(wanted.partHashes, of: upload, name)
        var progress = self.progress(of: upload, name, file: file)
        if wanted.includesURLs {
            progress.chunks = try await self.partList(
                of: upload, name, hashes: wanted.partHashes, request)
        }
        return progress
    }

    /// Returns the file size that a client declares in `size`.
    ///
    /// - Parameter field: The member's name in error messages.
    static func size(_ size: UInt64, field: String) throws -> UInt64 {
        guard size <= FileUploads.maxBytes else {
            throw Refusal.invalid(field, "A file can have at most \(FileUploads.maxBytes) bytes")
        }
        return size
    }

    // MARK: Continuing

    static func list(_ request: FilesRequest) async throws -> DocumentPage<UploadDocument> {
        let (subject, limit) = (try request.subject, try request.listLimit)
        let last = try request.parameter("cursor").map { try UploadName(cursor: $0) }
        let isOwn = request.parameter("drive") == nil
        var listed: [Listed] = []
        if isOwn {
            let user = try request.userDrives
            let drives = try await user.joinedDrives()
                .inPageOrder(own: subject.user.drive, from: last?.bucket)
            let lists: [[FileUpload]] = try await user.elements(
                of: drives.map { FileUploadsQuery(of: subject.user, in: $0) })
            for (drive, uploads) in zip(drives, lists) {
                listed += self.listed(uploads.filter { $0.plan.mode != .openEnded }, in: drive)
            }
            // The senders of a file request upload in the name of its creator.
            listed.removeAll { $0.upload.plan.details.sender != nil }
        } else {
            let drive = try DriveOperations.drive(request)
            let uploads = try await request.uploads.all(
                in: drive, for: subject, deadline: request.deadline)
            listed = self.listed(uploads, in: drive)
        }
        if let last { listed.removeAll { $0.name.bucket == last.bucket && $0.name.id <= last.id } }
        let next = listed.count > limit ? listed[limit - 1].name.cursorText : nil
        listed = Array(listed.prefix(limit))
        if isOwn { listed = try await self.resumable(among: listed, request) }
        let documents = listed.map { self.describe($0.upload, $0.name) }
        return DocumentPage(documents, nextCursor: next)
    }

    private typealias Listed = (name: UploadName, upload: FileUpload)

    /// Returns a drive's uploads with their names, oldest first.
    private static func listed(_ uploads: [FileUpload], in drive: BucketName) -> [Listed] {
        uploads.sorted { $0.id < $1.id }.map { (UploadName(bucket: drive, id: $0.id), $0) }
    }

    /// Returns those of the user's uploads that their session may resume. Access to a folder may
    /// have been revoked, or be outside the session's scope.
    private static func resumable(
        among listed: [Listed], _ request: FilesRequest
    ) async throws -> [Listed] {
        let (subject, uploads, deadline) = (try request.subject, request.uploads, request.deadline)
        let results = await listed.concurrentResults(limit: DriveAccess.maxCalls) {
            (entry: Listed) async throws -> Listed in
            if entry.name.bucket == subject.user.drive, subject.scope == nil { return entry }
            return (
                entry.name, try await uploads.upload(entry.name, of: subject, deadline: deadline)
            )
        }
        return try results.compactMap { try $0.unlessRefused() }
    }

    /// Returns the user's latest unfinished upload of a file, or the one that a fingerprint names.
    static func unfinishedUpload(
        of file: FileReference, _ request: FilesRequest
    ) async throws -> LocatedUpload? {
        if let matched = request.matchedUpload { return matched }
        guard let upload = try await self.unfinishedUploads(of: file, request).last else {
            return nil
        }
        let place = ItemPath(from: upload.isNewItem ? upload.folder : upload.item)
        let target = try await request.drive(file.drive).find(place).located
        // If the user has stored the file since, they have given this upload up.
        if let head = target.item.file?.head, head.version > upload.id.version,
            target.item.author == upload.user
        {
            return nil
        }
        return LocatedUpload(upload: upload, target: target)
    }

    /// Returns all of the user's unfinished uploads that would store a file, oldest first.
    static func unfinishedUploads(
        of file: FileReference, _ request: FilesRequest
    ) async throws -> [FileUpload] {
        let query = FileUploadsQuery(of: try request.subject.user, in: file.drive)
        let lists: [[FileUpload]] = try await request.userDrives.elements(of: [query])
        let own = lists[0].filter { $0.plan.details.sender == nil && $0.item == file.path.start }
        var uploads = try await self.resumable(among: self.listed(own, in: file.drive), request)
            .map { $0.upload }
        // An open-ended upload names the file that it replaces, or else a folder.
        if uploads.contains(where: { $0.plan.mode == .openEnded }),
            try await request.drive(file.drive).find(file.path).item.isFolder
        {
            uploads = []
        }
        return uploads
    }

    /// Returns the file that an upload will store, and its parts. If the upload has just been
    /// completed, returns the file.
    static func document(of found: LocatedUpload, in drive: BucketName, _ request: FilesRequest)
        async throws -> FileDocument
    {
        let (upload, name) = (found.upload, UploadName(bucket: drive, id: found.upload.id))
        let planned =
            upload.plan.mode == .openEnded
            ? nil : try await self.reservePartList(of: upload, request)
        let ids = try await request.fingerprints.partIDs(
            of: upload, name, deadline: request.deadline)
        guard let parts = try await request.uploads.parts(of: name, deadline: request.deadline)
        else {
            // If it was just canceled, the file that it would have replaced mustn't stand in.
            guard let item = try await self.upload(name, request).finished?.item else {
                throw DriveRefusal.noSuchItem
            }
            return try await FileOperations.document(
                of: FileReference(drive, ItemPath(from: item)), request)
        }
        let stored = Dictionary(uniqueKeysWithValues: parts.kept.map { ($0.number, $0) })
        let described = (planned ?? parts.kept.map(\.number)).map { number -> JSONValue in
            let index = Int(number.rawValue) - 1
            let id: String? = (stored[number]?.sha256 ?? ids[index + 1]).map { Hex.encode($0) }
            let status: JSONValue = stored[number] != nil ? "uploaded" : "not-uploaded"
            let size: UInt64? = upload.plan.size(of: number) ?? stored[number]?.size
            return ["index": .integer(index), "id": id.json, "size": size.json, "status": status]
        }
        var document = FileDocument.make(upload, at: found.target, of: drive)
        if let declared = upload.plan.details.fingerprint {
            document.add(.fingerprint, .text(Hex.encode(declared.sha256)))
            document.add(.fingerprintStatus, .text(FingerprintStatus.unverified.rawValue))
        }
        if let text = upload.plan.details.compression { document.add(.compression, .text(text)) }
        document.add(.uploadID, .text(self.id(name)))
        document.add(.chunkSize, self.partSize(of: upload))
        document.add(.chunks, .array(described))
        return document
    }

    /// Returns the size of all parts but the last, or null if they are uneven.
    static func partSize(of upload: FileUpload) -> JSONValue {
        upload.plan.mode == .even ? upload.plan.partBytes.json : .null
    }

    static func get(_ request: FilesRequest) async throws -> UploadProgressDocument {
        let name = try self.name(request)
        let upload = try await self.upload(name, request)
        var progress = self.progress(of: upload, name, file: nil)
        // The URLs accept only the announced parts, like those that the upload began with.
        let ids = try await request.fingerprints.partIDs(
            of: upload, name, deadline: request.deadline)
        let hashes =
            ids.count == upload.plan.partCount ? ids.keys.sorted().compactMap { ids[$0] } : nil
        progress.chunks = try await self.partList(of: upload, name, hashes: hashes, request)
        return progress
    }

    static func cancel(_ request: FilesRequest) async throws {
        let (name, subject) = (try self.name(request), try request.subject)
        try await request.uploads.cancel(name, by: subject, deadline: request.deadline)
    }

    static func putPart(_ request: FilesRequest) async throws -> StoredPartDocument {
        let (name, subject) = (try self.name(request), try request.subject)
        guard let number = Int(request.captures[1]).flatMap({ PartNumber($0) }) else {
            throw Refusal.invalid("chunk", "The chunk number must be from 1 to 10,000")
        }
        let upload = try await self.upload(name, request)
        guard let sizes = upload.plan.sizes(of: number) else {
            throw Refusal.invalid("chunk", "The upload has no chunk \(number)")
        }
        let range = try self.range(ofPart: Int(sizes.upperBound), of: upload, request)
        let size = UInt64(range.count)
        let isPatch = request.exchange.head.headers.text("content-type") == Patch.mediaType
        let declared = try self.declaredBody(
            isPatch: isPatch, isRange: size < sizes.upperBound, request)
        if let sent = declared.sizeBytes,
            upload.plan.mode == .uneven ? !sizes.contains(sent) : sent != size
        {
            let length = upload.plan.mode == .uneven ? "1 to \(size)" : "\(size)"
            throw Refusal.invalid(
                "chunk", "Chunk \(number) must be \(length) bytes long, but is \(sent)")
        }
        var body: any BodySource = ExchangeBody(
            request.exchange, limitBytes: declared.sizeBytes ?? .max)
        if isPatch || size < sizes.upperBound {
            let sums = try DeclaredChecksums(request.exchange.head.headers)
            body = ChecksummedBody(body, expected: sums, in: request.drives.environment)
        }
        if isPatch {
            let base = try await self.base(of: upload, name, request)
            body = PatchedBody(body, of: request.exchange, base: base, outputBytes: size)
        }
        guard size < sizes.upperBound else {
            return try await self.store(body, declared, as: number, of: upload, name, request)
        }
        let (offset, file) = try await self.partStore(request).append(
            range, to: number, of: upload, name, body, sha256: declared.sha256, by: subject,
            on: request.exchange.loop, deadline: request.deadline)
        return StoredPartDocument(
            status: offset < sizes.upperBound ? "uploading" : "uploaded", offset: offset,
            file: file.map { .make($0, in: name.bucket) })
    }

    private static func partStore(_ request: FilesRequest) throws -> FileUploads {
        var uploads = request.uploads
        uploads.completesWithLastPart = try request.choice("complete") ?? true
        return uploads
    }

    /// Returns what a request says about the part that it sends.
    private static func declaredBody(isPatch: Bool, isRange: Bool, _ request: FilesRequest) throws
        -> DeclaredBody
    {
        // The headers of a patch or a range describe that, and not the part.
        let head = request.exchange.head
        var declared = DeclaredBody(sizeBytes: isPatch ? nil : head.contentLength)
        if !isPatch, !isRange { declared = try DeclaredBody(head) }
        if let hash = request.parameter("sha256") {
            guard let bytes = Hex.decode(hash), bytes.count == 32 else {
                throw Refusal.invalid("sha256", "sha256 must be a SHA-256 in hexadecimal")
            }
            try declared.declare(sha256: bytes)
        }
        if let signed = request.signedURL?.policy.bodySHA256 {
            try declared.declare(sha256: signed)
        }
        // A client of a signed URL may compare the ETag with an MD5, as it would with S3's.
        declared.wantsMD5 = request.signedURL != nil && declared.sha256 == nil
        return declared
    }

    /// Stores a whole part.
    private static func store(
        _ body: any BodySource, _ declared: DeclaredBody, as number: PartNumber,
        of upload: FileUpload, _ name: UploadName, _ request: FilesRequest
    ) async throws -> StoredPartDocument {
        let stored: FileUploads.ReceivedPart?
        do {
            stored = try await self.partStore(request).store(
                number, of: upload, name, body, declared: declared, by: request.subject,
                on: request.exchange.loop, deadline: request.deadline)
        } catch AccessError.preconditionFailed where upload.plan.mode == .uneven {
            throw Refusal.invalid(
                "chunk",
                "With chunk \(number), the file would exceed its size of \(upload.plan.sizeBytes) "
                    + "bytes. Announce it again with the right size")
        }
        guard let stored else {
            throw Refusal(
                .conflict, code: "upload-completed",
                "The upload was completed with different content for chunk \(number). "
                    + "Start a new upload"
            )
        }
        let file = stored.file.map { FileDocument.make($0, in: name.bucket) }
        request.exchange.extendHeaders { $0.add(etag: stored.etag) }
        return StoredPartDocument(status: "uploaded", offset: stored.sizeBytes, file: file)
    }

    /// Returns the range of a part that a request sends.
    private static func range(ofPart size: Int, of upload: FileUpload, _ request: FilesRequest)
        throws -> Range<UInt64>
    {
        let isDivisible =
            request.signedURL == nil && upload.plan.mode != .uneven
            && Self.rangeBytes.contains(size)
        let offset = try request.number("offset", in: 0...(isDivisible ? size - 1 : 0), default: 0)
        let rest = size - offset
        let minLength = isDivisible ? min(Self.rangeBytes.lowerBound, rest) : rest
        let length = try request.number("length", in: minLength...rest, default: rest)
        return UInt64(offset)..<UInt64(offset + length)
    }

    /// Opens the file that a patch copies from.
    private static func base(
        of upload: FileUpload, _ name: UploadName, _ request: FilesRequest
    ) async throws -> ObjectReader {
        // With patches and `sha256`, whoever has the URL could guess the base byte by byte.
        guard request.signedURL == nil else { throw Refusal.notSignedIn }
        let subject = try request.subject
        let base = try await UploadBase(
            of: upload, name, for: subject, request.drives, on: request.exchange.loop)
        guard let base, upload.base != nil else { throw Refusal.baseGone }
        return base.reader
    }

    /// Completes an upload whose parts have all arrived. This is needed only if its folder was
    /// deleted, or the file that it replaces has changed.
    static func complete(_ request: FilesRequest, _ body: Requests.UploadCompletion) async throws
        -> FileDocument
    {
        let (name, subject) = (try self.name(request), try request.subject)
        let upload = try await self.upload(name, request)
        guard upload.isComplete else {
            let missing = upload.plan.partCount - upload.received.count
            throw Refusal(
                .conflict, code: "incomplete",
                "\(missing) of \(upload.plan.partCount) chunks are missing")
        }
        var path: ItemPath?
        if body.path ?? body.parentID ?? body.name != nil {
            let target = try FileReference(target: body, defaultName: upload.name)
            guard target.drive == name.bucket else {
                throw Refusal.invalid("path", "The upload belongs to the drive \(name.bucket)")
            }
            path = target.path
        }
        var uploads = request.uploads
        uploads.plannedMove = try await request.plannedMove(
            body.ifMoveKeepsReaders, in: name.bucket)
        let file = try await uploads.complete(
            upload, name, to: path, by: subject, on: request.exchange.loop,
            deadline: request.deadline)
        return FileOperations.document(file, in: name.bucket, request)
    }

    // MARK: Upload IDs

    static func id(_ name: UploadName) -> String { "\(name.bucket):\(name.id)" }

    private static func name(_ request: FilesRequest) throws -> UploadName {
        let words = request.captures[0].split(separator: ":", omittingEmptySubsequences: false)
        guard words.count == 2, let drive = BucketName(String(words[0])),
            let number = UInt128(words[1], radix: 16)
        else { throw DriveRefusal.noSuchUpload }
        return UploadName(bucket: drive, id: UploadID(rawValue: number))
    }

    private static func upload(
        _ name: UploadName, _ request: FilesRequest
    ) async throws -> FileUpload {
        try await request.uploads.upload(name, of: request.subject, deadline: request.deadline)
    }

    // MARK: Documents

    private static func describe(_ upload: FileUpload, _ name: UploadName) -> UploadDocument {
        let (file, plan) = (upload.finished?.item ?? upload.item, upload.plan)
        return UploadDocument(
            id: self.id(name), username: upload.user.text,
            fileID: FileDocument.id(file, in: name.bucket), name: upload.name.description,
            parentID: FileDocument.id(upload.folder, in: name.bucket), size: plan.sizeBytes,
            chunkSize: plan.partBytes, chunkCount: plan.partCount,
            received: upload.isComplete ? plan.partCount : upload.received.count,
            status: upload.finished == nil ? "uploading" : "uploaded",
            createdAt: ISOTime.text(upload.opened),
            modifiedAt: plan.details.modifiedNanoseconds.map { ISOTime.text(nanoseconds: $0) })
    }

    /// Describes an upload with the ranges of its missing parts.
    private static func progress(
        of upload: FileUpload, _ name: UploadName, file: LocatedItem?
    ) -> UploadProgressDocument {
        var missing: [[Int]] = []
        var first = 1
        let stored = upload.received.ranges.map {
            (Int($0.lowerBound.rawValue), Int($0.upperBound.rawValue))
        }
        // The extra range just beyond the last part yields the gap after the last stored one.
        for (start, last) in stored + [(upload.plan.partCount + 1, 0)] where !upload.isComplete {
            if first < start { missing.append([first, start - 1]) }
            first = last + 1
        }
        return UploadProgressDocument(
            upload: self.describe(upload, name), missing: missing,
            file: file.map { .make($0, in: name.bucket) })
    }

    /// Lists an upload's parts, with a signed URL for each missing one and the hash of each stored
    /// one.
    private static func partList(
        of upload: FileUpload, _ name: UploadName, hashes: [[UInt8]]?, _ request: FilesRequest
    ) async throws -> [UploadProgressDocument.Part] {
        var stored: [Int: [UInt8]] = [:]
        if upload.received.count > 0 {
            stored = try await request.uploads.hashes(of: name, deadline: request.deadline) ?? [:]
        }
        return try await self.plannedParts(of: upload, name, hashes: hashes, request).map { part in
            UploadProgressDocument.Part(
                number: part.number, size: part.size,
                status: part.url == nil ? "uploaded" : "not-uploaded", url: part.url,
                sha256: stored[part.number].map { Hex.encode($0) })
        }
    }

    struct PlannedPart {
        let number: Int
        /// The size in bytes, or `nil` if the plan is uneven.
        let size: UInt64?
        /// The signed URL, or `nil` if the part is stored.
        let url: String?
    }

    static func plannedParts(
        of upload: FileUpload, _ name: UploadName, hashes: [[UInt8]]?, _ request: FilesRequest
    ) async throws -> [PlannedPart] {
        let numbers = try await self.reservePartList(of: upload, request)
        let missing = numbers.filter { upload.finished == nil && !upload.received.contains($0) }
        let options = self.urlOptions(request)
        var urls: [PartNumber: String] = [:]
        for batch in missing.batches(of: Self.urlsPerStep) {
            let targets = batch.map { number in
                DriveURLs.Target(
                    "/v1/uploads/\(self.id(name))/chunks/\(number)",
                    bodySHA256: hashes?.dropFirst(Int(number.rawValue) - 1).first)
            }
            for (number, path) in zip(batch, try await request.sign(targets, options)) {
                urls[number] = request.exchange.url(of: path)
            }
        }
        return numbers.map {
            PlannedPart(number: Int($0.rawValue), size: upload.plan.size(of: $0), url: urls[$0])
        }
    }

    /// Reserves the memory for a response that lists an upload's parts, and returns their numbers.
    private static func reservePartList(
        of upload: FileUpload, _ request: FilesRequest
    ) async throws -> [PartNumber] {
        let numbers = (1...upload.plan.partCount).compactMap { PartNumber($0) }
        // A request of a few bytes can ask for 10,000 URLs.
        if numbers.count > Self.maxUnreservedParts {
            request.exchange.memory.release(.response)
            try await request.exchange.memory.reserve(
                numbers.count * Self.listedPartBytes, for: .response, by: request.deadline)
        }
        return numbers
    }

    /// The lifetime of a part's URL, which equals an upload's idle timeout.
    private static let urlSeconds: Int64 = 7 * 86_400

    static func urlOptions(_ request: FilesRequest) -> DriveURLs.Options {
        let now = request.drives.environment.wallClock
        return DriveURLs.Options(.write, expirySeconds: now.seconds + self.urlSeconds)
    }
}
