import APIDocuments
import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import IORuntime
import Primitives

/// Adds users from a CSV file.
enum UserImportOperations {
    /// How long one request begins new rows. The client repeats it for the rest.
    private static let maxTime: Duration = .seconds(5)

    static func run(_ request: FilesRequest, _ body: Requests.UserImport) async throws
        -> UserImportDocument
    {
        var file: UserImport
        do { file = try UserImport(csv: body.csv) } catch {
            throw Refusal.invalid("csv", error.description)
        }
        file = try await file.checked(against: request.accounts)
        if body.dryRun != true {
            file = await file.added(
                to: request.accounts, until: request.exchange.loop.now + Self.maxTime)
        }
        let rows = file.rows.map {
            UserImportDocument.Row(
                row: $0.number, username: $0.name, status: "\($0.status)", detail: $0.detail,
                invitationPath: $0.invitationPath)
        }
        return UserImportDocument(rows: rows)
    }
}
