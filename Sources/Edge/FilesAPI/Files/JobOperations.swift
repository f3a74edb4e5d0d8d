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

    /// Starts a copy or a move, and responds with its job.
    static func start(
        _ source: LocatedItem, in drive: BucketName, to target: FileReference, isMove: Bool,
        _ body: Requests.MoveOrCopy, _ request: FilesRequest
    ) async throws {
        let jobs = try self.jobs(request)
        let job = try await jobs.start(
            source, in: drive, to: target.path, in: target.drive, isMove: isMove,
            createsParents: body.parents == true)
        await request.respond(.accepted, self.document(started: job, request).json)
    }

    /// Returns a new job as a response, and adds its location to the response's headers.
    static func document(started job: DriveJob, _ request: FilesRequest) -> JobDocument {
        let document = self.describe(job)
        request.exchange.extendHeaders { $0.addChecked("Location", "/v1/jobs/\(document.id)") }
        return document
    }

    static func list(_ request: FilesRequest) async throws -> DocumentList<JobDocument> {
        let jobs = try await self.jobs(request).jobs().map(self.describe)
        return DocumentList(jobs)
    }

    static func get(_ request: FilesRequest) async throws -> JobDocument {
        let id = UInt64(request.captures[0], radix: 16)
        guard let job = try await self.jobs(request).jobs().first(where: { $0.id == id }) else {
            throw Refusal(.notFound, code: "no-such-job", "You have no such job")
                .because(.notOwn("job"))
        }
        return self.describe(job)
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
