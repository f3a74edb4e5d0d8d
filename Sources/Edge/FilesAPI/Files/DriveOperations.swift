import Catalog
import Formats
import DriveAccess
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

enum DriveOperations {
    /// The drive that a parameter names; by default the user's own.
    static func drive(_ request: FilesRequest) throws(Problem) -> BucketName {
        guard let text = request.parameter("drive") else { return try request.user.drive }
        guard let drive = BucketName(text) else {
            throw .invalid("drive", "This is no name of a drive")
        }
        return drive
    }

    /// The user's own drive, those of their teams, and those that are shared with them as a whole.
    static func drives(_ request: FilesRequest) async throws(Problem) -> [BucketName] {
        let subject = try request.subject
        var drives = [subject.user.drive]
        for team in subject.teams {
            let owned: [Bucket]
            do throws(AccessError) {
                owned = try await request.drives.bytes.buckets.listBuckets(
                    of: team.team.owner, deadline: request.exchange.deadline)
            } catch { throw Problem(Refusal(of: error)) }
            drives += owned.filter(\.isDrive).map(\.name)
        }
        for share in try await ShareOperations.shares(request)
        where share.notice.item.number == .root && !drives.contains(share.notice.item.drive) {
            drives.append(share.notice.item.drive)
        }
        return drives
    }

    static func list(_ request: FilesRequest) async throws(Problem) {
        if let owner = request.parameter("owner") {
            return try await self.list(ofOwner: owner, request)
        }
        let subject = try request.subject
        var documents: [JSONValue] = []
        for drive in try await self.drives(request) {
            do throws(DriveError) {
                let use = try await request.drives.ask(
                    DriveQuery(drive, for: subject), deadline: request.exchange.deadline)
                documents.append(self.describe(use, drive))
            } catch {
                // The user may have lost the right a moment ago, or see only a part of the drive.
                guard case .refused = error else { throw Problem(error) }
            }
        }
        await request.respond(.ok, .object([Member("drives", .array(documents))]))
    }

    /// What the drives of a user or team hold and may hold, for administrators. They see nothing of the files.
    private static func list(
        ofOwner text: String, _ request: FilesRequest
    ) async throws(Problem) {
        try UserOperations.requireAdministrator(request)
        guard let owner = UserName(text) else {
            throw .invalid("owner", "owner is no name of a user or a team")
        }
        let deadline = request.exchange.deadline
        let buckets = try await mappingErrors { () throws(AccessError) in
            try await request.drives.bytes.buckets.listBuckets(of: owner.owner, deadline: deadline)
        }
        var documents: [JSONValue] = []
        for drive in buckets where drive.isDrive {
            let use = try await mappingErrors { () throws(DriveError) in
                try await request.drives.ask(
                    DriveQuery(drive.name, for: Subject(owner)), deadline: deadline)
            }
            documents.append(self.describe(use, drive.name))
        }
        await request.respond(.ok, .object([Member("drives", .array(documents))]))
    }

    /// Sets how much the files of a drive may take.
    static func change(_ request: FilesRequest) async throws(Problem) {
        try UserOperations.requireAdministrator(request)
        guard let drive = BucketName(request.captures[0]) else {
            throw Problem(.notFound, "no-such-drive", "This is no name of a drive")
        }
        let document = try await request.document()
        guard document.has("quota_bytes") else {
            throw .invalid("quota_bytes", "quota_bytes is missing")
        }
        let quota = try document.number("quota_bytes")
        try await mappingErrors { () throws(AccountError) in
            try await request.accounts.setQuota(
                quota, of: drive, by: request.right, deadline: request.exchange.deadline)
        }
        await request.respond(.noContent)
    }

    static func describe(_ use: DriveUse, _ drive: BucketName) -> JSONValue {
        .object([
            Member("name", .text(drive.text)),
            Member("id", .text(FileDocument.id(.root, in: drive))),
            Member("role", .text("\(use.role)")),
            Member("quota_bytes", use.row.quotaBytes.map { .size($0) } ?? .null),
            Member("file_bytes", .size(use.root.bytes)),
            Member("version_bytes", .size(use.row.versionBytes)),
            Member("trash_bytes", .size(use.row.trashBytes)),
            Member("upload_bytes", .size(use.uploadBytes)),
            Member("bucket_bytes", .size(use.buckets.totalBytes)),
            Member("files", .size(use.root.sums?.files ?? 0)),
            Member("folders", .size(use.root.sums?.folders ?? 0)),
            Member("change", .text(String(use.root.change.rawValue))),
        ])
    }
}
