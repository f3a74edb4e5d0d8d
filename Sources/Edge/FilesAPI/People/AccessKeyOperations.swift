import Catalog
import Documents
import DriveAccess
import Gateway
import HTTPSyntax

/// The S3 keys that people make for themselves.
enum AccessKeyOperations {
    static func list(_ request: FilesRequest) async throws(Problem) {
        let person = try request.person
        let keys = try await solving { () throws(AccountFault) in
            try await request.accounts.accessKeys(
                of: person.owner, deadline: request.exchange.deadline)
        }
        await request.respond(
            .ok,
            .object([
                Member(
                    "access_keys",
                    .array(
                        keys.map { key in
                            .object([
                                Member("id", .text(key.id.text)),
                                Member("active", .bool(key.state == .active)),
                            ])
                        }))
            ]))
    }

    static func create(_ request: FilesRequest) async throws(Problem) {
        let person = try request.person
        if request.exchange.head.framing != .none, request.exchange.head.contentLength != 0 {
            try await request.document().allow(only: [])
        }
        let key = try await solving { () throws(AccountFault) in
            try await request.accounts.createAccessKey(
                for: person.owner, by: request.right, deadline: request.exchange.deadline)
        }
        await request.respond(
            .created,
            .object([Member("id", .text(key.id.text)), Member("secret", .text(key.secret))]))
    }

    static func delete(_ request: FilesRequest) async throws(Problem) {
        let person = try request.person
        guard let id = AccessKeyID(request.captures[0]) else {
            throw Problem(AccountFault.noSuchKey)
        }
        try await solving { () throws(AccountFault) in
            try await request.accounts.deleteAccessKey(
                id, of: person.owner, by: request.right, deadline: request.exchange.deadline)
        }
        request.audit(.accessKeyDeleted, name: id.text, in: person.drive)
        await request.respond(.noContent)
    }
}
