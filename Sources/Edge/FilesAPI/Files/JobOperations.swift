import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// Rewinds, selections, and the copies and moves that clients request with `Prefer: respond-async`
/// (RFC 7240).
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
        let job = try await self.start(request) {
            try await $0.start(
                source, in: drive, to: target.path, in: target.drive, isMove: isMove,
                createsParents: body.parents == true)
        }
        await request.respond(.accepted, job.json)
    }

    /// Starts to copy or move a selection.
    static func create(_ request: FilesRequest, _ body: Requests.Selection) async throws
        -> JobDocument
    {
        guard ["copy", "move"].contains(body.kind) else {
            throw Refusal.invalid("kind", "kind must be copy or move")
        }
        let sources = try body.items.map { try FileReference(id: $0, field: "items") }
        let (numbers, limit) = (sources.map(\.path.start), CatalogLimits.itemsPerSelection)
        guard let drive = sources.first?.drive, sources.allSatisfy({ $0.drive == drive }),
            numbers.count <= limit, Set(numbers).count == numbers.count
        else {
            throw Refusal.invalid(
                "items", "items must name 1 to \(limit) different items of one drive")
        }
        let folder = try FileReference(id: body.parentID, field: "parent_id")
        guard body.kind == "copy" || folder.drive != drive else {
            throw Refusal.invalid("parent_id", "To move items within a drive, use POST /v1/batch")
        }
        return try await self.start(request) {
            try await $0.start(
                numbers, in: drive, into: DriveItem(folder.path.start, in: folder.drive),
                isMove: body.kind == "move")
        }
    }

    /// Starts a job. Returns it as a response, and adds its location to the response's headers.
    static func start(
        _ request: FilesRequest, _ begin: (DriveJobs) async throws -> DriveJob
    ) async throws -> JobDocument {
        let document = self.describe(try await begin(self.jobs(request)))
        request.exchange.extendHeaders { $0.addChecked("Location", "/v1/jobs/\(document.id)") }
        return document
    }

    static func list(_ request: FilesRequest) async throws -> DocumentList<JobDocument> {
        let jobs = try await self.jobs(request).jobs().map(self.describe)
        return DocumentList(jobs)
    }

    static func get(_ request: FilesRequest) async throws -> JobDocument {
        self.describe(try await self.job(request))
    }

    static func cancel(_ request: FilesRequest) async throws {
        try await self.jobs(request).cancel(self.job(request))
    }

    private static func job(_ request: FilesRequest) async throws -> DriveJob {
        let id = UInt64(request.captures[0], radix: 16)
        guard let job = try await self.jobs(request).jobs().first(where: { $0.id == id }) else {
            throw Refusal(.notFound, code: "no-such-job", "You have no such job")
                .because(.notOwn("job"))
        }
        return job
    }

    private static func describe(_ job: DriveJob) -> JobDocument {
        var (status, result, reason) = ("running", String?.none, String?.none)
        switch job.state {
        case .running: break
        case .finished(let item):
            status = "finished"
            result = FileDocument.id(item, in: job.target.drive)
        case .failed(let text):
            (status, reason) = (job.stop == .canceled ? "canceled" : "failed", text)
        }
        return JobDocument(
            id: String(job.id, radix: 16), status: status,
            kind: job.rewind != nil ? "rewind" : job.isMove ? "move" : "copy",
            undoTo: job.rewind.map { ISOTime.text($0.undoTime) }, name: job.name.description,
            selected: job.selectedCount > 0 ? UInt64(job.selectedCount) : nil,
            sourceID: job.source.fileID, parentID: job.target.fileID, fileID: result,
            detail: reason, items: job.items, totalItems: job.totalItems, bytes: job.bytes,
            totalBytes: job.totalBytes, createdAt: ISOTime.text(job.started),
            updatedAt: ISOTime.text(job.updated))
    }
}
