import APIDocuments
import Catalog
import DriveAccess
import Gateway
import ObjectAccess
import Primitives

extension ReadersCondition {
    /// Reads `if_readers`.
    init(field text: String) throws {
        switch text {
        case "same": self = .same
        case "none-added": self = .noneAdded
        default: throw Refusal.invalid("if_readers", "if_readers must be same or none-added")
        }
    }
}

extension PlannedMove {
    /// Reads the `if_move_keeps_readers` of a write to a drive.
    init(_ move: Requests.PlannedMove, in drive: BucketName) throws {
        let field = "if_move_keeps_readers"
        let item = try FileReference(id: move.id, field: "\(field).id")
        let folder = try FileReference(id: move.parentID, field: "\(field).parent_id")
        guard item.drive == drive, folder.drive == drive else {
            throw Refusal.invalid(field, "\(field) must be a move in the file's drive")
        }
        self.init(item.path.start, into: folder.path.start)
    }
}

extension FilesRequest {
    /// Throws 501 until the cluster can check conditions on readers and shares, and apply atomic
    /// batches.
    func requireReadersFields() async throws {
        try await self.drives.objects.metadata.require(.release04, deadline: self.deadline)
    }

    /// Reads the `if_move_keeps_readers` of an upload.
    func plannedMove(
        _ move: Requests.PlannedMove?, in drive: BucketName
    ) async throws -> PlannedMove? {
        guard let move else { return nil }
        try await self.requireReadersFields()
        return try PlannedMove(move, in: drive)
    }
}
