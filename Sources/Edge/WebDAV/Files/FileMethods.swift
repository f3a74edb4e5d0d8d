import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives

/// `GET`, `HEAD`, `PUT`, `MKCOL` and `DELETE`.
package enum FileMethods {
    static func get(_ request: DAVRequest, _ path: DAVPath) async throws -> Download? {
        guard case .item(let drive, let item) = path.place,
            let found = try await request.find(item, in: drive, withBytes: true)
        else { throw DAVProblem.notFound }
        let quirks = ClientQuirks(request.head)
        guard quirks.matches(found.located, by: item) else { throw DAVProblem.notFound }
        guard let file = found.item.file else {
            // The mobile apps use HEAD to test whether a folder exists, and treat any error as
            // "no".
            guard request.head.method == .head else {
                throw DAVProblem(.methodNotAllowed, "This is a folder. Use PROPFIND to list it")
            }
            await request.respond(
                .ok, extend: { headers in ETag(found.item.davETag).map { headers.add(etag: $0) } })
            return nil
        }
        if let sum = FileChecksums(file.head).preferred {
            request.exchange.extendHeaders { $0.addChecked("OC-Checksum", sum) }
        }
        var download = try FileResponse.download(
            found, in: drive, for: request, modified: quirks.time(found.item.modified),
            etag: found.item.davETag)
        download.completions.append { [exchange = request.exchange] in
            guard request.head.method == .get, exchange.status != nil, exchange.cause == nil else {
                return
            }
            let device = request.device(in: drive)
            if exchange.status == .ok { await device?.didTransferContent(of: found.item) }
            await device?.didTransfer([found.located])
        }
        return download
    }

    // MARK: Writing

    static func put(_ request: DAVRequest, _ path: DAVPath) async throws {
        guard !request.head.headers.contains("content-range") else {
            // A partial PUT must not replace the whole file (RFC 9110 §14.5).
            throw DAVProblem.malformed("Partial PUT with Content-Range is not supported")
        }
        // The old chunking protocol, which upload collections replaced in 2017.
        guard !request.head.headers.contains("oc-chunked") else {
            throw DAVProblem(
                .notImplemented, "The client is too old to upload large files. Update it")
        }
        try await request.discardingRefusedBody {
            guard let small = SmallUpload(request.head),
                try await small.store(at: path, request)
            else { return try await self.put(ExchangeBody(request.exchange), at: path, request) }
        }
    }

    /// Looks the target up, checks the conditions, and stores the file.
    static func put(
        _ source: any BodySource, at path: DAVPath, _ request: DAVRequest
    ) async throws {
        let target = try await self.checkedTarget(path, request)
        var upload = self.upload(to: target, request)
        let sums = try self.describe(&upload, by: request.head)
        try await self.setPrecondition(of: &upload, at: target, sums, request)
        let stored = try await self.store(source, upload, request)
        await self.respond(
            stored: stored, in: upload.drive, isNew: stored.item.number != target.item?.number,
            request)
    }

    /// Looks up the target of a `PUT`. Throws if it is a folder, or a condition fails.
    static func checkedTarget(_ path: DAVPath, _ request: DAVRequest) async throws -> DAVTarget {
        let target = try await request.prepareForFile(at: request.target(path, withFolder: false))
        guard target.item?.isFolder != true else {
            throw DAVProblem(.methodNotAllowed, "A folder with this name already exists")
        }
        try await request.checkConditions(target)
        return target
    }

    /// Limits what an upload may replace. An `UnconditionalSave` may also change its destination.
    package static func setPrecondition(
        of upload: inout DriveAccess.Upload, at target: DAVTarget, _ sums: DeclaredChecksums?,
        _ request: DAVRequest
    ) async throws {
        // A desktop client uploads its conflict copies unasked, and keeps those that are refused.
        if let etag = request.head.headers.text("oc-conflictbaseetag") {
            try await request.admitConflictCopy(of: etag, at: upload.path, in: upload.drive)
        }
        if UnconditionalSave.isRequested(by: request.head) {
            try await UnconditionalSave.prepare(&upload, at: target, request)
        } else {
            upload.precondition = try request.precondition(forBytesAt: target, sums)
        }
    }

    package static func upload(to target: DAVTarget, _ request: DAVRequest) -> DriveAccess.Upload {
        var upload = DriveAccess.Upload(to: target.path, in: target.drive, by: request.subject)
        // The drive keeps the dead properties itself, unless the previous release leads it.
        upload.attributes.metadata = DeadProperties(of: target.item).headers
        return upload
    }

    /// Copies the file's type, size, time, checksums and options from the request's headers, and
    /// returns the checksums.
    static func describe(
        _ upload: inout DriveAccess.Upload, by head: RequestHead
    ) throws -> DeclaredChecksums {
        if let type = head.headers.nonEmptyText("content-type"), type != "application/octet-stream"
        {
            upload.attributes.contentType = type
        }
        upload.declared.sizeBytes = head.contentLength
        upload.recordsMD5 = ClientQuirks(head).comparesHashes
        upload.declared.wantsSHA1 = upload.recordsMD5
        // Finder uploads with chunked encoding and declares the length in this header.
        if head.isChunked, let text = head.headers.nonEmptyText("x-expected-entity-length") {
            guard let size = UInt64(text) else {
                throw DAVProblem.malformed("X-Expected-Entity-Length must be a number")
            }
            upload.declared.sizeBytes = size
        }
        upload.details.modifiedNanoseconds = try self.modified(head.headers)
        upload.details.createdSeconds = self.created(head.headers)
        upload.createsParents = head.headers.text("x-nc-webdav-auto-mkcol") == "1"
        let sums = try DeclaredChecksums(head.headers)
        upload.declared.checksums = sums.values
        return sums
    }

    /// Parses `X-OC-Mtime`, the modification time in Unix seconds, and returns it in nanoseconds.
    ///
    /// - Throws: `DAVProblem` if it is malformed.
    package static func modified(_ headers: Headers) throws -> Int64? {
        try self.modified(headers.nonEmptyText("x-oc-mtime"))
    }

    /// Parses `X-OC-Ctime`, the creation time in Unix seconds, and drops any fraction.
    package static func created(_ headers: Headers) -> Int64? {
        headers.text("x-oc-ctime").flatMap { Int64($0.prefix { $0 != "." }) }
    }

    /// Converts a time in Unix seconds to nanoseconds.
    ///
    /// - Throws: `DAVProblem` if it is malformed.
    package static func modified(_ seconds: String?) throws -> Int64? {
        guard let text = seconds else { return nil }
        guard let time = Double(text).flatMap(self.nanoseconds) else {
            throw DAVProblem.malformed("X-OC-Mtime must be a time in seconds since 1970")
        }
        return time
    }

    /// Converts Unix seconds to nanoseconds, clamping the range. Returns `nil` unless they are
    /// finite.
    static func nanoseconds(ofSeconds seconds: Double) -> Int64? {
        guard seconds.isFinite else { return nil }
        return Timestamp(milliseconds: Int64(min(max(seconds, -1e12), 1e12) * 1_000)).nanoseconds
    }

    /// Stores a body as a file. Throws 409 if its folder is missing.
    package static func store(
        _ body: any BodySource, _ upload: DriveAccess.Upload, _ request: DAVRequest,
        reconsider: DriveAccess.Reconsider = { _ in nil }
    ) async throws -> LocatedItem {
        do {
            return try await request.store(body, upload, reconsider: reconsider)
        } catch DriveRefusal.noSuchItem { throw DAVProblem.noFolder }
    }

    /// Sends the response to a successful upload.
    package static func respond(
        stored: LocatedItem, in drive: BucketName, isNew: Bool, _ request: DAVRequest
    ) async {
        await request.device(in: drive)?.didTransferContent(of: stored.item)
        await self.respond(stored, in: drive, isNew: isNew, request)
    }

    /// Sends the response to a successful write: 201 or 204, with the item's ETag and ID.
    package static func respond(
        _ located: LocatedItem, in drive: BucketName, isNew: Bool, _ request: DAVRequest
    ) async {
        await request.device(in: drive)?.didTransfer([located])
        let hasTime = request.head.headers.contains("x-oc-mtime")
        await request.respond(
            isNew ? .created : .noContent,
            extend: { headers in
                if let etag = ETag(located.item.davETag) {
                    headers.add(etag: etag)
                    headers.addChecked("OC-ETag", etag.description)
                }
                headers.addChecked("OC-FileId", request.syncID(of: located.item, in: drive).text)
                if hasTime { headers.addChecked("X-OC-MTime", "accepted") }
            })
    }

    // MARK: Folders

    static func createFolder(_ request: DAVRequest, _ path: DAVPath) async throws {
        guard request.head.contentLength == 0 else {
            throw DAVProblem(.unsupportedMediaType, "MKCOL takes no body")
        }
        let item: LocatedItem
        let target = try await request.target(path)
        do { item = try await self.createFolder(at: target, request) } catch {
            guard DAVProblem(of: error) == DAVProblem(DriveRefusal.nameTaken) else { throw error }
            // After a 405, clients assume that the existing folder is the one they meant. Look
            // again, since a concurrent request may have created it.
            let present = target.located == nil ? try await request.target(path) : target
            try ClientQuirks(request.head).checkCaseConflict(at: present)
            throw error
        }
        await self.respond(item, in: target.drive, isNew: true, request)
    }

    private static func createFolder(
        at target: DAVTarget, _ request: DAVRequest
    ) async throws -> LocatedItem {
        guard target.located == nil else { throw DAVProblem(DriveRefusal.nameTaken) }
        guard target.folder?.item.isFolder == true else { throw DAVProblem.noFolder }
        try await request.checkConditions(target)
        return try await request.drive(target.drive).createFolder(target.path)
    }

    static func delete(_ request: DAVRequest, _ path: DAVPath) async throws {
        do { try await self.findAndDelete(request, path) } catch {
            // After a 404, a sync client would forget an item that has only moved with its folder.
            // A 412 makes it sync again.
            throw DAVProblem(of: error).status == .notFound
                && ClientQuirks(request.head).isSyncEngine
                ? DAVProblem.moved : error
        }
    }

    private static func findAndDelete(_ request: DAVRequest, _ path: DAVPath) async throws {
        let target = try await request.target(path, withFolder: false)
        guard let located = target.located,
            ClientQuirks(request.head).mayDelete(located, by: target.path)
        else { throw DAVProblem.notFound }
        try await request.checkConditions(target)
        if let mount = path.mount, path.isMount {
            return try await MountMethods.hide(mount, request)
        }
        if let device = request.device(in: target.drive), !request.hasConditions {
            // The device may delete a folder in several steps.
            if located.item.isFolder {
                try await request.drive(target.drive).checkLocks(toRemove: target.path)
            }
            try await device.delete(located, at: target)
        } else {
            try await self.delete(target, if: request.precondition(of: target), request)
        }
        await request.respond(.noContent)
    }

    /// Deletes an item and releases the locks on it and its descendants.
    package static func delete(
        _ target: DAVTarget, if precondition: ItemPrecondition, _ request: DAVRequest
    ) async throws {
        try await request.drive(target.drive).delete(target.path, precondition: precondition)
    }
}
