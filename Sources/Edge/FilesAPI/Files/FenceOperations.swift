import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import Primitives

/// Fencing, with which a sync client rules out that an unanswered request takes effect later.
enum FenceOperations {
    static func create(_ request: FilesRequest) async throws -> FenceDocument {
        let file = try request.file
        guard let writer = UInt64(request.captures[1]) else {
            throw Refusal.invalid("writer", "writer must be an unsigned 64-bit number")
        }
        let epoch = try await request.drive(file.drive).fence(writer, at: file.path)
        return FenceDocument(token: "\(writer).\(epoch)")
    }

    /// Returns the token that a request presents, if any.
    static func token(in head: RequestHead) throws -> FencingToken? {
        guard let text = head.headers.text("holdfast-fencing-token") else { return nil }
        let numbers = text.splitBytes(separator: ".").map { UInt64($0) }
        guard numbers.count == 2, let writer = numbers[0], let epoch = numbers[1] else {
            throw Refusal.invalid(
                "Holdfast-Fencing-Token", "Invalid fencing token. Request a new one")
        }
        return FencingToken(writer: writer, epoch: epoch)
    }
}
