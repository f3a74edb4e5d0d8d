import APIDocuments
import Catalog
import DriveAccess
import Gateway
import HTTPSyntax

/// S3 access keys that users create for themselves.
enum AccessKeyOperations {
    static func list(_ request: FilesRequest) async throws {
        let user = try request.user
        let keys = try await request.accounts.accessKeys(of: user.owner)
        let documents = keys.map { AccessKeyDocument(id: $0.id.text, active: $0.state == .active) }
        await request.respond(.ok, DocumentList(documents))
    }

    static func create(_ request: FilesRequest) async throws {
        let user = try request.user
        if request.exchange.head.framing != .none, request.exchange.head.contentLength != 0 {
            try await request.document().allow(only: [])
        }
        let key = try await request.accounts.createAccessKey(for: user.owner)
        await request.respond(.created, NewAccessKeyDocument(id: key.id.text, secret: key.secret))
    }

    static func delete(_ request: FilesRequest) async throws {
        let user = try request.user
        guard let id = AccessKeyID(request.captures[0]) else {
            throw AccountError.noSuchKey
        }
        try await request.accounts.deleteAccessKey(id, of: user.owner)
        request.audit(.accessKeyDeleted, name: id.text, in: user.drive)
        await request.respond(.noContent)
    }
}
