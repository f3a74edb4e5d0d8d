import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import Primitives

/// Lists and undoes mass deletions, which may have been mistakes.
enum MassDeletionOperations {
    /// Lists the mass deletions in the user's own drive, and in other drives that they may edit.
    static func list(_ request: FilesRequest) async throws {
        let (subject, deadline) = (try request.subject, request.deadline)
        var documents: [MassDeletionDocument] = []
        for drive in try await DriveOperations.drives(request) {
            do {
                documents += try await request.drives.drive(drive, for: subject, deadline: deadline)
                    .massDeletions().map { self.describe($0, in: drive) }
            } catch is DriveRefusal {
                // The user may have just lost access.
            }
        }
        await request.respond(.ok, DocumentList(documents))
    }

    private static func describe(
        _ deletion: MassDeletion, in drive: BucketName
    ) -> MassDeletionDocument {
        MassDeletionDocument(
            drive: drive.text, items: deletion.items, since: ISOTime.text(deletion.since),
            until: ISOTime.text(deletion.until), deletedBy: deletion.users.map(\.text))
    }

    static func restore(_ request: FilesRequest) async throws {
        let document = try await request.document()
        guard let drive = BucketName(try document.requiredText("drive")) else {
            throw Refusal.invalid("drive", "Invalid drive name")
        }
        let since = try self.time("since", document)
        let until = try self.time("until", document)
        var (restored, failed, isTruncated) = (0, 0, false)
        do {
            (restored, failed, isTruncated) = try await request.drive(drive).restoreAll(
                since: since, until: until)
        } catch DriveRefusal.noSuchDrive {
            // A missing drive must look like one that the user can't see, whose trash appears
            // empty.
        }
        await request.respond(
            .ok, RestorationDocument(restored: restored, failed: failed, truncated: isTruncated))
    }

    private static func time(_ name: String, _ document: JSONBody) throws -> Timestamp {
        guard let nanoseconds = ISOTime.nanoseconds(of: try document.requiredText(name)) else {
            throw Refusal.invalid(name, "\(name) must be a time such as 2026-11-20T09:00:00Z")
        }
        return Timestamp(milliseconds: nanoseconds / 1_000_000)
    }
}
