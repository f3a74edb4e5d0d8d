import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// Rewinds, and the copies and moves that clients request with `Prefer: respond-async` (RFC 7240).
enum JobOperations {
    /// Returns whether to run a job. Scoped sessions never get one, since a resumed job would lose
    /// the scope.
    static func isWanted(_ request: FilesRequest) -> Bool {
        request.signedIn?.session.fileScope == nil
            && request.exchange.head.headers.text("prefer")?.lowercased().containsBytes(
                "respond-async")
                ?? false
    }

    static func jobs(_ request: FilesRequest) throws -> DriveJobs {
        DriveJobs(request.drives, for: try request.subject, on: request.exchange.loop)
    }

    static func start(
        _ source: LocatedItem, in drive: BucketName, to target: FileReference, isMove: Bool,
        _ body: Requests.MoveOrCopy, _ request: FilesRequest
    ) async throws {
        let jobs = try self.jobs(request)
        let job = try await jobs.start(
            source, in: drive, to: target.path, in: target.drive, isMove: isMove,
            createsParents: body.parents == true)
        await self.respond(started: job, request)
    }

    static func respond(started job: DriveJob, _ request: FilesRequest) async {
        await request.respond(.accepted, self.describe(job)) { headers in
            headers.addChecked("Location", "/v1/jobs/\(String(job.id, radix: 16))")
        }
    }

    static func list(_ request: FilesRequest) async throws {
        let jobs = try await self.jobs(request).jobs().map(self.describe)
        await request.respond(.ok, DocumentList(jobs))
    }

    static func get(_ request: FilesRequest) async throws {
        let id = UInt64(request.captures[0], radix: 16)
        guard let job = try await self.jobs(request).jobs().first(where: { $0.id == id }) else {
            throw Refusal(.notFound, code: "no-such-job", "You have no such job")
                .because(.notOwn("job"))
        }
        await request.respond(.ok, self.describe(job))
    }

    private static func describe(_ job: DriveJob) -> JobDocument {
        var (status, result, reason) = ("running", String?.none, String?.none)
        switch job.state {
        case .running: break
        case .finished(let item):
            status = "finished"
            result = FileDocument.id(item, in: job.target.drive)
        case .failed(let text): (status, reason) = ("failed", text)
        }
        return JobDocument(
            id: String(job.id, radix: 16), status: status,
            kind: job.rewind != nil ? "rewind" : job.isMove ? "move" : "copy",
            undoTo: job.rewind.map { ISOTime.text($0.undoTime) }, name: job.name.description,
            sourceID: job.source.fileID, parentID: job.target.fileID, fileID: result,
            detail: reason, items: job.items, totalItems: job.totalItems, bytes: job.bytes,
            totalBytes: job.totalBytes, createdAt: ISOTime.text(job.started),
            updatedAt: ISOTime.text(job.updated))
    }
}
