import Catalog
import Formats
import DriveAccess
import Gateway
import HTTPSyntax
import Primitives

/// Who has which role on a file or folder.
enum GrantOperations {
    static func list(_ request: FilesRequest) async throws(Problem) {
        let file = try FileReference(id: request.captures[0], field: "id")
        try await self.checkManager(of: file, request)
        let query = GrantsQuery(on: file.path, in: file.drive, for: try request.subject)
        let grants = try await mappingErrors { () throws(DriveError) in
            try await request.drives.ask(query, deadline: request.exchange.deadline)
        }
        let names = await request.accounts.displayNames(
            of: Set(grants.map(\.recipient)), deadline: request.exchange.deadline)
        let documents = grants.map { grant in
            self.describe(grant, in: file.drive, displayName: names[grant.recipient] ?? "")
        }
        await request.respond(.ok, .object([Member("grants", .array(documents))]))
    }

    /// Only managers see who else has a role. Others who may see the file get 403.
    static func checkManager(
        of file: FileReference, _ request: FilesRequest
    ) async throws(Problem) {
        let subject = try request.subject
        let found = try await mappingErrors { () throws(DriveError) in
            try await request.drives.find(
                file.path, in: file.drive, for: subject, deadline: request.exchange.deadline)
        }
        guard found.role == .manager else { throw .needs(.manager, has: found.role) }
    }

    /// - Parameter displayName: of the recipient; nil where nobody has asked for it.
    static func describe(
        _ grant: ItemGrant, in drive: BucketName, displayName: String? = nil
    ) -> JSONValue {
        .object([
            Member("username", .text(grant.recipient.text)),
            Member("display_name", displayName.map { .text($0) } ?? .null),
            Member("role", .text("\(grant.grant.role)")),
            Member("granted_by", .text(grant.grant.grantedBy.text)),
            Member("granted_at", .text(ISOTime.text(grant.grant.granted))),
            // A role on a folder holds for everything below it.
            Member("through", FileDocument.make(grant.place, in: drive)),
        ])
    }

    /// Gives users a role, or another one.
    static func set(_ request: FilesRequest) async throws(Problem) {
        let file = try FileReference(id: request.captures[0], field: "id")
        let subject = try request.subject
        let document = try await request.document()
        try document.allow(only: ["username", "role"])
        let recipient = try document.user("username")
        guard let role = try document.role("role") else {
            throw .invalid("role", "role is missing")
        }
        let deadline = request.exchange.deadline
        let exists = try await mappingErrors { () throws(AccountError) in
            try await request.accounts.isKnown(recipient, deadline: deadline)
        }
        guard exists else { throw Problem(AccountError.noSuchUser(recipient)) }
        let command = SetGrant(role, to: recipient, on: file.path, in: file.drive, by: subject)
        let place = try await request.carryOut(as: .manager, on: file) { () throws(DriveError) in
            try await request.drives.change(command, deadline: deadline)
        }
        await FileOperations.respond(.created, place, in: file.drive, request)
    }

    /// Takes a role away. Users may give up their own.
    static func delete(_ request: FilesRequest) async throws(Problem) {
        let file = try FileReference(id: request.captures[0], field: "id")
        guard let recipient = UserName(request.captures[1]) else {
            throw Problem(.notFound, "no-such-user", "This is no name of a user")
        }
        let command = SetGrant(
            nil, to: recipient, on: file.path, in: file.drive, by: try request.subject)
        _ = try await request.carryOut(as: .manager, on: file) { () throws(DriveError) in
            try await request.drives.change(command, deadline: request.exchange.deadline)
        }
        await request.respond(.noContent)
    }
}
