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
        do {
            try await self.assemble(folder)
        } catch DriveRefusal.quotaExceeded where folder.announced.isForAnyDrive {
            // The chunks may exceed the user's own quota, and would block all their writes.
            try? await self.abort(folder)
            throw DriveRefusal.quotaExceeded
        }
    }

    private func assemble(_ folder: Folder) async throws {
        let target = try await self.request.prepareForFile(
            at: self.request.target(CopyMoveMethods.destination(self.request)))
        guard target.item?.isFolder != true else { throw DAVProblem(DriveRefusal.nameTaken) }
        guard target.located != nil || target.folder != nil else { throw DAVProblem.noFolder }
        guard target.located == nil || self.request.overwrites != false else {
            throw DAVProblem(.preconditionFailed, "The destination already exists")
        }
        try await self.request.checkConditions(target)
        var file = FileMethods.upload(to: target, self.request)
        try await FileMethods.setPrecondition(of: &file, at: target, nil, self.request)
        let sums = try DeclaredChecksums(self.request.head.headers)
        var parts = try await self.parts(of: folder)
        let size =
            self.declaredSize ?? (folder.announced.sizeBytes > 0 ? folder.announced.sizeBytes : nil)
        guard let chunks = folder.plan.file(of: parts.kept.map(\.chunk), size: size) else {
            throw DAVProblem.malformed("Some chunks of the file are missing")
        }
        parts.keep(only: chunks.map(\.number))
        file.details.modifiedNanoseconds = try FileMethods.modified(self.request.head.headers)
        file.details.createdSeconds = FileMethods.created(self.request.head.headers)
        file.declared.sizeBytes = chunks.reduce(0) { $0 + $1.size }
        file.recordsMD5 = true
        let loop = self.request.exchange.loop
        let source = ObjectBody(try await parts.read(from: self.request.drives.objects, on: loop))
        let located: LocatedItem
        if file.drive == folder.upload.bucket {
            // No edge has seen the whole file, so its checksums are verified by reading it back.
            let body = ChecksummedBody(
                source, expected: sums, recordsSHA1: true, in: self.request.drives.environment)
            try await body.verify()
            located = try await self.uploads.complete(
                parts, as: file, checksums: body.verifiedChecksums, on: loop)
        } else {
            // Another drive has a different key, so it needs a copy.
            (file.declared.checksums, file.declared.wantsSHA1) = (sums.values, true)
            located = try await FileMethods.store(source, file, self.request)
            // If this fails, the chunks are collected like those of an abandoned upload.
            try? await self.abort(folder, isStored: true)
        }
        await FileMethods.respond(
            stored: located, in: file.drive, isNew: located.item.number != target.item?.number,
            self.request)
    }
}
