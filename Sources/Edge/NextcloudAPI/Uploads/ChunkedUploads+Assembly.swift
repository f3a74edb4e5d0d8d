import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives
import WebDAV

extension ChunkedUploads {
    /// Assembles the chunks into the file at `Destination`.
    func complete(_ folder: Folder) async throws {
        let target = try await self.request.prepareForFile(
            at: self.request.target(CopyMoveMethods.destination(self.request)))
        guard target.item?.isFolder != true else { throw DAVProblem(DriveRefusal.nameTaken) }
        guard target.place != nil || target.folder != nil else { throw DAVProblem.noFolder }
        guard target.place == nil || self.request.overwrites != false else {
            throw DAVProblem(.preconditionFailed, "The destination already exists")
        }
        try await self.request.checkConditions(target)
        let precondition = try self.request.precondition(forBytesAt: target)
        let sums = try ClientChecksums(self.request.head.headers)
        let (parts, revision) = try await self.parts(of: folder)
        guard let chunks = folder.plan.file(of: parts.map(\.chunk), size: self.statedSize) else {
            throw DAVProblem.malformed("Some chunks of the file are missing")
        }
        let chosen = Set(chunks.map(\.number))
        var table = PartTable()
        var leftOut = PartSet()
        for part in parts {
            if !chosen.contains(part.number) {
                _ = leftOut.append(part.number)
            } else if !table.append(part.number, sizeBytes: part.size) {
                throw DAVProblem(.contentTooLarge, "The file is too large")
            }
        }
        guard target.drive == folder.drive else {
            return try await self.copy(table, of: folder, to: target, if: precondition, sums)
        }
        if let sha1 = sums.sha1 { try await self.check(table, of: folder, against: sha1) }
        let blocks = FileBlocks(try await self.reader(of: table, in: folder))
        let hash = try await blocks.contentHash()
        let file = try self.file(
            of: parts.filter { chosen.contains($0.number) }, table, sha1: sums.sha1,
            contentHash: hash, at: target)
        let put = PutFile(
            file, .upload(folder.id, revision: revision, table, leftOut: leftOut),
            to: target.path, in: folder.drive, by: self.request.subject,
            precondition: precondition)
        let place = try await self.request.drives.commit(
            put, in: folder.drive, deadline: self.request.deadline)
        await self.removePointer(of: folder)
        await FileMethods.respond(
            place, in: folder.drive, isNew: target.place == nil, self.request)
    }

    /// Verifies the SHA-1 by reading the chunks back, since no edge has seen the whole file.
    private func check(_ parts: PartTable, of folder: Folder, against sha1: [UInt8]) async throws {
        let source = ObjectBody(try await self.reader(of: parts, in: folder))
        let body = SHA1Body(source, expected: sha1)
        do throws(BodyError) {
            while try await !body.next(upTo: Self.readBytes).isEmpty {}
        } catch {
            if let problem = body.problem { throw problem }
            throw source.error ?? error
        }
    }

    private static let readBytes = 8 << 20

    private func reader(of parts: PartTable, in folder: Folder) async throws -> ObjectReader {
        try await self.request.drives.objects.read(
            parts, of: UploadName(bucket: folder.drive, id: folder.id),
            on: self.request.exchange.loop, deadline: self.request.deadline)
    }

    /// Copies the content into another drive, which encrypts it with a different key.
    private func copy(
        _ parts: PartTable, of folder: Folder, to target: DAVTarget,
        if precondition: ItemPrecondition, _ sums: ClientChecksums
    ) async throws {
        var copy = FileMethods.upload(to: target, self.request)
        copy.stated.sizeBytes = parts.sizeBytes
        copy.details.modifiedNanoseconds = try FileMethods.modified(self.request.head.headers)
        copy.precondition = precondition
        let body = ObjectBody(try await self.reader(of: parts, in: folder))
        let checked = SHA1Body(body, expected: sums.sha1)
        let place: LocatedItem
        do {
            place = try await FileMethods.store(checked, copy, self.request)
        } catch { throw body.error ?? error }
        await FileMethods.respond(
            place, in: target.drive, isNew: target.place == nil, self.request)
        do { try await self.abort(folder) } catch {
            // The chunks will be collected like those of an abandoned upload.
        }
    }

    private func file(
        of parts: [ListedPart], _ table: PartTable, sha1: [UInt8]?, contentHash: [UInt8]?,
        at target: DAVTarget
    ) throws -> NewFile {
        var details = FileDetails()
        details.contentHash = contentHash
        details.modifiedNanoseconds = try FileMethods.modified(self.request.head.headers)
        let checksums = [
            ObjectChecksum.crc32(ofParts: parts),
            sha1.map { ObjectChecksum(algorithm: .sha1, value: $0) },
        ]
        return NewFile(
            size: table.sizeBytes, etag: .combining(parts),
            checksums: checksums.compactMap(\.self),
            attributes: FileMethods.upload(to: target, self.request).attributes,
            details: details)
    }
}
