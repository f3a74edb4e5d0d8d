import Catalog
import Formats
import DriveAccess
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives

/// Reads, writes and deletes files, and makes folders.
enum FileOperations {
    static func get(_ request: DAVRequest, _ path: DAVPath) async throws(DAVProblem) {
        guard case .item(let drive, let item) = path.place,
            let found = try await request.find(item, in: drive, withBytes: true)
        else { throw .notFound }
        let quirks = ClientQuirks(request.head)
        guard quirks.means(found.place, by: item) else { throw .notFound }
        guard let file = found.item.file else {
            // Phones ask in this way whether a folder exists, and take any failure for none.
            guard request.head.method == .head else {
                throw DAVProblem(.methodNotAllowed, "This is a folder. PROPFIND lists it")
            }
            return await request.respond(
                .ok, extend: { headers in ETag(found.item.davTag).map { headers.add(etag: $0) } })
        }
        if let sum = FileChecksums(file.head).preferred {
            request.exchange.extendHeaders { $0.addChecked("OC-Checksum", sum) }
        }
        try await mappingErrors { () throws(Refusal) in
            try await FileResponse.serve(
                found, in: drive, for: request.subject, of: request.drives, to: request.exchange,
                modified: quirks.time(found.item.modified), tag: found.item.davTag)
        }
        if request.head.method == .get, request.exchange.cause == nil {
            request.noteCopy(of: found.place, in: drive)
        }
    }

    // MARK: Writing

    static func put(_ request: DAVRequest, _ path: DAVPath) async throws(DAVProblem) {
        let target = try await request.makeRoomForFile(
            at: request.target(path, withFolder: !request.locks.areNone))
        guard target.item?.isFolder != true else {
            throw DAVProblem(.methodNotAllowed, "A folder has this name already")
        }
        guard !request.head.headers.contains("content-range") else {
            // RFC 9110 §14.5: the client means a part, and must not replace the whole by it.
            throw .malformed("Files can only be written as a whole")
        }
        // In this form a file comes in parts, each by a PUT to another name. Clients have folders for that since 2017.
        guard !request.head.headers.contains("oc-chunked") else {
            throw DAVProblem(
                .notImplemented, "The client is too old to send large files. Use a newer one")
        }
        try await request.check(target, .item)
        var upload = self.upload(to: target, request)
        try self.describe(&upload, by: request.head)
        let sums = try StatedSums(request.head.headers)
        upload.precondition = try request.precondition(forBytesAt: target, sums)
        upload.makesFolders = request.head.headers.text("x-nc-webdav-auto-mkcol") == "1"
        upload.stated.md5 = sums.md5
        let body = DigestedBody(ExchangeBody(request.exchange), expected: sums.sha1) {
            () throws(DAVProblem) in try await request.checkLocksAgain(target)
        }
        let stored = try await self.store(body, upload, request)
        if stored.role == .uploader {
            let folder = DriveItem(target.path.start, in: target.drive)
            request.sentFiles.add(stored, in: folder, of: request.user)
        }
        await self.respond(stored, in: target.drive, isNew: target.place == nil, request)
    }

    static func upload(to target: DAVTarget, _ request: DAVRequest) -> DriveAccess.Upload {
        var upload = DriveAccess.Upload(
            to: target.path, in: target.drive, by: request.subject)
        // New bytes don't change the properties of a file.
        upload.attributes.metadata = DeadProperties(of: target.item).headers
        return upload
    }

    /// What the fields of a request say of the bytes that it brings.
    private static func describe(
        _ upload: inout DriveAccess.Upload, by head: RequestHead
    ) throws(DAVProblem) {
        if let type = head.headers.stated("content-type"), type != "application/octet-stream",
            type.utf8.count <= CatalogLimits.contentTypeBytes
        {
            upload.attributes.contentType = type
        }
        upload.stated.sizeBytes = head.contentLength
        // Finder sends its files without a length, and says it here.
        if head.isChunked, let text = head.headers.stated("x-expected-entity-length") {
            guard let size = UInt64(text) else {
                throw .malformed("X-Expected-Entity-Length must be a number")
            }
            upload.stated.sizeBytes = size
        }
        upload.details.modifiedNanoseconds = try self.modified(head.headers)
    }

    /// `X-OC-Mtime`: when the file was last modified on its device, in seconds since 1970.
    static func modified(_ headers: Headers) throws(DAVProblem) -> Int64? {
        try self.modified(headers.stated("x-oc-mtime"))
    }

    static func modified(_ seconds: String?) throws(DAVProblem) -> Int64? {
        guard let text = seconds else { return nil }
        guard let time = Double(text).flatMap(self.nanoseconds) else {
            throw .malformed("X-OC-Mtime must be a time in seconds since 1970")
        }
        return time
    }

    /// Clamps a time that a file can't have. Returns `nil` if `seconds` is not finite.
    static func nanoseconds(ofSeconds seconds: Double) -> Int64? {
        guard seconds.isFinite else { return nil }
        return Timestamp(milliseconds: Int64(min(max(seconds, -1e12), 1e12) * 1_000)).nanoseconds
    }

    static func store(
        _ body: DigestedBody, _ upload: DriveAccess.Upload, _ request: DAVRequest
    ) async throws(DAVProblem) -> LocatedItem {
        do throws(DriveError) {
            return try await request.drives.store(
                body, upload, on: request.exchange.loop, deadline: request.deadline)
        } catch {
            if let problem = body.problem { throw problem }
            if error == .refused(.noSuchItem) { throw .noFolder }
            throw DAVProblem(error)
        }
    }

    /// The answer to a new file, or new bytes for one.
    static func respond(
        _ place: LocatedItem, in drive: BucketName, isNew: Bool, _ request: DAVRequest
    ) async {
        request.noteCopy(of: place, in: drive)
        let hasTime = request.head.headers.contains("x-oc-mtime")
        await request.respond(
            isNew ? .created : .noContent,
            extend: { headers in
                if let tag = ETag(place.item.davTag) {
                    headers.add(etag: tag)
                    headers.addChecked("OC-ETag", tag.description)
                }
                headers.addChecked("OC-FileId", request.syncID(of: place.item, in: drive).text)
                if hasTime { headers.addChecked("X-OC-MTime", "accepted") }
            })
    }

    // MARK: Folders

    static func createFolder(_ request: DAVRequest, _ path: DAVPath) async throws(DAVProblem) {
        guard request.head.contentLength == 0 else {
            throw DAVProblem(.unsupportedMediaType, "MKCOL takes no body")
        }
        let place: LocatedItem
        let target = try await request.target(path)
        do throws(DAVProblem) { place = try await self.createFolder(at: target, request) } catch {
            guard error == DAVProblem(DriveRefusal.nameTaken) else { throw error }
            // Clients go on as if a folder that has the name already were the one that they meant. Another request may
            // just have made it.
            let present = target.place == nil ? try await request.target(path) : target
            try ClientQuirks(request.head).checkTwin(at: present)
            throw error
        }
        await self.respond(place, in: target.drive, isNew: true, request)
    }

    private static func createFolder(
        at target: DAVTarget, _ request: DAVRequest
    ) async throws(DAVProblem) -> LocatedItem {
        guard target.place == nil else { throw DAVProblem(DriveRefusal.nameTaken) }
        guard target.folder?.item.isFolder == true else { throw .noFolder }
        try await request.check(target, .membership)
        return try await request.change(
            CreateFolder(target.path, in: target.drive, by: request.subject))
    }

    static func delete(_ request: DAVRequest, _ path: DAVPath) async throws(DAVProblem) {
        do throws(DAVProblem) { try await self.findAndDelete(request, path) } catch {
            throw error.status == .notFound && ClientQuirks(request.head).isDesktopSync
                ? .moved : error
        }
    }

    private static func findAndDelete(
        _ request: DAVRequest, _ path: DAVPath
    ) async throws(DAVProblem) {
        let target = try await request.target(path, withFolder: false)
        guard let place = target.place,
            ClientQuirks(request.head).mayDelete(place, by: target.path)
        else { throw .notFound }
        try await request.check(target, .membership)
        if let mount = path.mount, path.isMount {
            return try await MountOperations.hide(mount, request)
        }
        if let deletion = SyncDeletion(of: target, request) {
            try await deletion.run()
        } else {
            try await self.delete(target, if: request.precondition(of: target), request)
        }
        await request.respond(.noContent)
    }

    static func delete(
        _ target: DAVTarget, if precondition: ItemPrecondition, _ request: DAVRequest
    ) async throws(DAVProblem) {
        _ = try await request.change(
            DeleteItem(
                target.path, in: target.drive, by: request.subject, precondition: precondition))
        request.locks.remove(below: target.ancestors, in: target.drive)
    }
}
