import Catalog
import Formats
import DriveAccess
import Gateway
import HTTPSyntax
import Primitives

/// Codes from an app, which a user needs besides the password.
enum TwoFactorOperations {
    static func get(_ request: FilesRequest) async throws(Problem) {
        let user = try request.user
        let isOn = try await mappingErrors { () throws(AccountError) in
            try await request.accounts.hasTwoFactor(
                user, deadline: request.exchange.deadline)
        }
        await request.respond(.ok, .object([Member("enabled", .bool(isOn))]))
    }

    /// A secret for the app, as text and as the address that apps read from a QR code. It isn't in force yet.
    static func propose(_ request: FilesRequest) async throws(Problem) {
        let user = try request.user
        let secret = Base32.encode(request.accounts.proposeTwoFactor())
        await request.respond(
            .created,
            .object([
                Member("secret", .text(secret)),
                Member(
                    "url",
                    .text("otpauth://totp/Holdfast:\(user)?secret=\(secret)&issuer=Holdfast")),
            ]))
    }

    /// Puts a secret into force whose code the user has shown.
    static func set(_ request: FilesRequest) async throws(Problem) {
        let user = try request.user
        let document = try await request.document()
        guard let secret = Base32.decode(try document.requiredText("secret", limitBytes: 256))
        else {
            throw .invalid("secret", "secret must be the one that POST has returned")
        }
        let code = try document.requiredText("code", limitBytes: 64)
        let recovery = try await mappingErrors { () throws(AccountError) in
            try await request.accounts.setTwoFactor(
                secret, code: code, of: user, by: request.right,
                deadline: request.exchange.deadline)
        }
        request.audit(.twoFactorChanged, user)
        await request.respond(
            .ok, .object([Member("recovery_codes", .array(recovery.map { .text($0) }))]))
    }

    static func remove(_ request: FilesRequest) async throws(Problem) {
        let user = try request.user
        try await mappingErrors { () throws(AccountError) in
            try await request.accounts.removeTwoFactor(
                of: user, by: request.right, deadline: request.exchange.deadline)
        }
        request.audit(.twoFactorChanged, user)
        await request.respond(.noContent)
    }
}
