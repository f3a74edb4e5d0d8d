import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

enum DriveOperations {
    /// Returns the drive in the `drive` parameter, or by default the user's own.
    static func drive(_ request: FilesRequest) throws -> BucketName {
        guard let text = request.parameter("drive") else { return try request.user.drive }
        guard let drive = BucketName(text) else {
            throw Refusal.invalid("drive", "Invalid drive name")
        }
        return drive
    }

    static func backlog(_ request: FilesRequest) async throws {
        guard let drive = BucketName(request.captures[0]) else { throw DriveRefusal.noSuchDrive }
        let work = try await request.drive(drive).usage().thumbnails
        await request.respond(
            .ok,
            BacklogDocument(
                thumbnails: work.pending, blocked: work.blocked, scanning: work.isScanning))
    }

    static func list(_ request: FilesRequest) async throws {
        if let owner = request.parameter("owner") {
            return try await self.list(ofOwner: owner, request)
        }
        var documents: [DriveDocument] = []
        for drive in try await request.userDrives.wholeDrives() {
            do {
                let handle = try request.drive(drive)
                documents.append(self.describe(try await handle.usage(), drive))
            } catch is DriveRefusal {
                // The user may have just lost access, or may see only part of the drive.
            }
        }
        await request.respond(.ok, DocumentList(documents))
    }

    /// Lists the usage and quotas of a user's or team's drives for administrators, without
    /// revealing any files.
    private static func list(ofOwner text: String, _ request: FilesRequest) async throws {
        try await request.require(.administrators)
        guard let owner = UserName(text) else {
            throw Refusal.invalid("owner", "owner must be the name of a user or team")
        }
        let deadline = request.deadline
        let buckets = try await request.drives.objects.buckets.listBuckets(
            of: owner.owner, deadline: deadline)
        var documents: [DriveDocument] = []
        for drive in buckets where drive.isDrive {
            let use = try await request.query(DriveQuery(drive.name, for: Subject(owner)))
            documents.append(self.describe(use, drive.name))
        }
        await request.respond(.ok, DocumentList(documents))
    }

    /// Sets a drive's quota.
    static func change(_ request: FilesRequest, _ body: Requests.DriveChange) async throws {
        guard let drive = BucketName(request.captures[0]) else {
            throw Refusal(.notFound, code: "no-such-drive", "Invalid drive name")
        }
        let quota = try RequestValue.required(body.quotaBytes, "quota_bytes")
        try await request.accounts.setQuota(quota, of: drive)
        await request.respond(.noContent)
    }

    static func describe(_ use: DriveUsage, _ drive: BucketName) -> DriveDocument {
        DriveDocument(
            name: drive.text, id: FileDocument.id(.root, in: drive), role: "\(use.role)",
            owner: use.owner.text, memberLinks: use.row.allowsMemberLinks,
            quotaBytes: use.row.quotaBytes, fileBytes: use.root.bytes,
            versionBytes: use.row.versionBytes, trashBytes: use.row.trashBytes,
            uploadBytes: use.uploadBytes, bucketBytes: use.buckets.totalBytes,
            files: use.root.sums?.files ?? 0, folders: use.root.sums?.folders ?? 0,
            change: String(use.root.change.rawValue))
    }
}
