import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives

/// A user's email preferences, confirming their address, and resetting a forgotten password.
enum MailOperations {
    private static let topics: [(name: String, topic: MailTopic)] = [
        ("shares", .shares), ("files", .files), ("sign_ins", .signIns), ("health", .health),
    ]
    /// Every request for a reset takes this long, so that the time doesn't reveal an account.
    private static let resetDuration: Duration = .seconds(1)

    static func getPreferences(_ request: FilesRequest) async throws {
        let user = try await request.query(UserQuery(try request.user))
        try await self.respond(muted: user.mutedMail, request)
    }

    static func changePreferences(_ request: FilesRequest) async throws {
        let document = try await request.document(allowing: Self.topics.map(\.name))
        let user = try await request.query(UserQuery(try request.user))
        let muted = try Self.topics.filter {
            try document.choice($0.name).map(!) ?? user.mutedMail.contains($0.topic)
        }.map(\.topic)
        var changes = UserChanges()
        changes.mutedMail = muted
        try await request.accounts.change(user.name, changes)
        try await self.respond(muted: muted, request)
    }

    private static func respond(muted: [MailTopic], _ request: FilesRequest) async throws {
        let document = MailPreferencesDocument(
            available: try await request.accounts.config().sendsMail,
            shares: !muted.contains(.shares), files: !muted.contains(.files),
            signIns: !muted.contains(.signIns), health: !muted.contains(.health))
        await request.respond(.ok, document)
    }

    static func requestConfirmation(_ request: FilesRequest) async throws {
        try await request.accounts.requestConfirmation(of: try request.user)
        await request.respond(.noContent)
    }

    /// Needs the user's session too. Otherwise a mail scanner or a careless click would give the
    /// address to whoever had entered it.
    static func confirm(_ request: FilesRequest) async throws {
        let signedIn = try request.caller
        let secret = try await request.document().requiredText("token", limitBytes: 256)
        try await request.accounts.confirmEmail(of: signedIn.user.name, token: secret)
        request.users.forget(signedIn.session.token)
        await request.respond(.noContent)
    }

    /// Responds alike whether or not the account exists and gets a mail.
    static func requestReset(_ request: FilesRequest) async throws {
        let login = try await request.document().requiredText("username", limitBytes: 256)
        try await request.accounts.requireMail()
        let loop = request.exchange.loop
        let end = loop.now + Self.resetDuration
        var name = UserName(login.lowercased())
        if let address = EmailAddress(login) {
            name = try await request.users.directory.user(with: address)
        }
        if let name, try await request.accounts.exists(name) {
            _ = try await request.submit(RequestPasswordReset(of: name))
        }
        try await loop.sleep(for: max(end - loop.now, .zero))
        await request.respond(.noContent)
    }

    /// Signs nobody in, since two-factor authentication stays on.
    static func completeReset(_ request: FilesRequest) async throws {
        let document = try await request.document()
        try await request.accounts.resetPassword(
            of: try document.user("username"),
            token: try document.requiredText("token", limitBytes: 256),
            to: try document.requiredText("password"))
        await request.respond(.noContent)
    }
}
