import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives

/// Rewinds a folder to an earlier time, and helps to choose that time.
enum RewindOperations {
    /// The memory for a plan of `RewindPlan.maxItems`, as far as one user's share allows.
    private static let planBytes = 48 << 20

    static func activity(_ request: FilesRequest) async throws -> RewindActivityDocument {
        let (file, rewind) = (try request.file, try self.rewind(request))
        let activity = try await request.perform(as: .editor, on: file) {
            try await rewind.activity()
        }
        let bursts = activity.bursts.map { burst in
            let actions = burst.actions.map {
                RewindActivityDocument.Action(
                    action: "\($0.action.kind)", username: $0.action.user.text,
                    device: $0.action.device, count: $0.count, name: $0.name)
            }
            return RewindActivityDocument.Burst(
                firstAt: ISOTime.text(burst.first), lastAt: ISOTime.text(burst.last),
                changes: burst.count, actions: actions)
        }
        let earliest = ISOTime.text(activity.earliest)
        return RewindActivityDocument(earliest: earliest, activity: bursts)
    }

    static func preview(_ request: FilesRequest) async throws -> RewindDocument {
        let limit = try request.number("limit", in: 1...CatalogLimits.listPage, default: 100)
        let start = try request.number("cursor", in: 0...Int(Int32.max), default: 0)
        let (time, wanted) = (try self.time(request.parameter("to")), start..<start + limit)
        let (folder, drive) = (try request.file.start, try request.file.drive)
        let plan = try await RewindPreviews.lines(
            wanted, of: folder.number, to: time, in: try request.drive(drive)
        ) { try await self.preview(to: time, request) }
        let top = FileDocument.path(ofFolder: plan.folder, in: drive)
        func text(_ path: [ItemName]?) -> String? {
            path.map { ([top] + $0.map(\.description)).joined(separator: "/") }
        }
        let page = (plan.page(wanted) ?? []).map {
            RewindDocument.Change(
                action: self.name(of: $0.change.kind),
                id: FileDocument.id($0.change.item, in: drive),
                path: text($0.path), pastPath: text($0.past))
        }
        let counts = RewindPlan.Change.Kind.allCases.map {
            (self.name(of: $0), plan.counts[$0] ?? 0)
        }
        return RewindDocument(
            counts: NamedValues(counts), mayEvictHistory: plan.mayEvictHistory, total: plan.total,
            changes: page, nextCursor: start + limit < plan.total ? "\(start + limit)" : nil)
    }

    static func start(_ request: FilesRequest, _ body: Requests.Rewind) async throws -> JobDocument
    {
        let preview = try await self.preview(to: self.time(body.to), request)
        let drive = try request.file.drive
        return try await JobOperations.start(request) { try await $0.start(preview, in: drive) }
    }

    private static func rewind(_ request: FilesRequest) throws -> FolderRewind {
        try FolderRewind(request.file.start, request.drives, for: request.subject)
    }

    private static func time(_ text: String?) throws -> Timestamp {
        guard let nanoseconds = text.flatMap({ ISOTime.nanoseconds(of: $0) }) else {
            throw Refusal.invalid("to", "to must be a time such as 2026-11-20T09:00:00Z")
        }
        return Timestamp(milliseconds: nanoseconds / 1_000_000)
    }

    private static func preview(
        to time: Timestamp, _ request: FilesRequest
    ) async throws -> FolderRewind.Preview {
        let (file, rewind) = (try request.file, try self.rewind(request))
        try await request.exchange.memory.reserve(self.planBytes, for: .buffers)
        return try await request.perform(as: .editor, on: file) {
            try await rewind.preview(to: time)
        }
    }

    private static func name(of kind: RewindPlan.Change.Kind) -> String {
        switch kind {
        case .purged: "purged"
        case .movedOut: "moved_out"
        case .movedIn: "moved_in"
        case .versionMissing: "version_missing"
        case .olderVersion: "older_version"
        case .restore: "restore"
        case .move: "move"
        case .revert: "revert"
        case .remove: "remove"
        }
    }
}
