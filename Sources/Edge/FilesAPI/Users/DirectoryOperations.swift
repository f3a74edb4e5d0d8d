import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import Primitives

/// The directory of users and teams, and the policy for all accounts.
enum DirectoryOperations {
    /// Suggests users and teams to share with.
    static func search(_ request: FilesRequest) async throws -> DirectoryDocument {
        let caller = try request.caller
        let text = request.parameter("q") ?? ""
        guard text.utf8.count <= CatalogLimits.userLabelBytes else {
            throw Refusal.invalid("q", "q can have at most \(CatalogLimits.userLabelBytes) bytes")
        }
        let found = try await request.users.directory.search(
            text, by: caller, isExact: try request.flag("exact"))
        let results = ((found.exact.map { [$0] } ?? []) + found.others).map { entry in
            DirectoryEntryDocument(
                kind: entry.isTeam ? "team" : "user", name: entry.name.text,
                displayName: entry.displayName, email: entry.email,
                exact: entry.name == found.exact?.name)
        }
        return DirectoryDocument(results: results, truncated: found.isTruncated)
    }

    /// Returns the user or team that a body's `username` names, which may be an email address.
    static func recipient(_ name: String, _ request: FilesRequest) async throws -> UserName {
        guard let address = EmailAddress(name) else {
            return try RequestValue.user(name)
        }
        let user = try await request.users.directory.user(with: address)
        guard let user else {
            throw Refusal(.notFound, code: "no-such-user", "No user has the address \(address)")
        }
        return user
    }

    static func getPolicy(_ request: FilesRequest) async throws -> PolicyDocument {
        let policy = try await request.accounts.policy()
        return PolicyDocument(
            directory: policy.hasDirectory, requireTwoFactor: policy.requiresTwoFactor)
    }

    static func changePolicy(_ request: FilesRequest, _ body: Requests.Policy) async throws {
        let change = ChangeAccountPolicy(
            hasDirectory: body.directory, requiresTwoFactor: body.requireTwoFactor)
        try await request.accounts.changePolicy(change)
        request.users.directory.forgetPolicy()
        if let session = request.signedIn?.session { request.users.forget(session.token) }
    }
}
