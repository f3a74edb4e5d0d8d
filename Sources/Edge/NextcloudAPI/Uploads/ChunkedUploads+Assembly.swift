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
        guard target.located != nil || target.folder != nil else { throw DAVProblem.noFolder }
        guard target.located == nil || self.request.overwrites != false else {
            throw DAVProblem(.preconditionFailed, "The destination already exists")
        }
        try await self.request.checkConditions(target)
        let precondition = try self.request.precondition(forBytesAt: target)
        let sums = try ClientChecksums(self.request.head.headers)
        var parts = try await self.parts(of: folder)
        guard let chunks = folder.plan.file(of: parts.kept.map(\.chunk), size: self.declaredSize)
        else {
            throw DAVProblem.malformed("Some chunks of the file are missing")
        }
        parts.keep(only: chunks.map(\.number))
        var file = FileMethods.upload(to: target, self.request)
        file.details.modifiedNanoseconds = try FileMethods.modified(self.request.head.headers)
        file.precondition = precondition
        file.declared.sizeBytes = chunks.reduce(0) { $0 + $1.size }
        let loop = self.request.exchange.loop
        let source = ObjectBody(try await parts.read(from: self.request.drives.objects, on: loop))
        let body = SHA1Body(source, expected: sums.sha1)
        let located: LocatedItem
        if target.drive == folder.upload.bucket {
            // No edge has seen the whole file, so its SHA-1 is verified by reading it back.
            while sums.sha1 != nil, try await !body.next(upTo: Self.readBytes).isEmpty {}
            located = try await self.uploads.complete(
                parts, as: file, checksums: body.verifiedChecksums, on: loop)
        } else {
            // Another drive has a different key, so it needs a copy.
            located = try await FileMethods.store(body, file, self.request)
            // If this fails, the chunks are collected like those of an abandoned upload.
            try? await self.abort(folder)
        }
        await FileMethods.respond(
            located, in: target.drive, isNew: target.located == nil, self.request)
    }

    private static let readBytes = 8 << 20
}
