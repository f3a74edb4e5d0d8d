import APIDocuments
import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import Primitives

/// Two-factor authentication with an authenticator app.
enum TwoFactorOperations {
    static func get(_ request: FilesRequest) async throws -> TwoFactorDocument {
        let user = try request.user
        let isOn = try await request.accounts.hasTwoFactor(user)
        let policy = try await request.users.directory.policy()
        return TwoFactorDocument(enabled: isOn, required: policy.requiresTwoFactor)
    }

    /// Returns a new secret, as text and as a URL for a QR code. It isn't active yet.
    static func propose(_ request: FilesRequest) async throws -> TwoFactorSecretDocument {
        let user = try request.user
        let secret = Base32.encode(request.accounts.proposeTwoFactor())
        let url = "otpauth://totp/Holdfast:\(user)?secret=\(secret)&issuer=Holdfast"
        return TwoFactorSecretDocument(secret: secret, url: url)
    }

    /// Activates a secret, given a valid code for it.
    static func set(_ request: FilesRequest, _ body: Requests.TwoFactor) async throws
        -> RecoveryCodesDocument
    {
        let user = try request.user
        guard let secret = Base32.decode(body.secret) else {
            throw Refusal.invalid("secret", "secret must be the value that POST returned")
        }
        let recovery = try await request.accounts.setTwoFactor(secret, code: body.code, of: user)
        return RecoveryCodesDocument(recoveryCodes: recovery)
    }

    static func remove(_ request: FilesRequest) async throws {
        let policy = try await request.users.directory.policy()
        guard !policy.requiresTwoFactor else {
            throw Refusal(
                .conflict, code: "two-factor-enforced",
                "Your administrator requires two-factor authentication, so it can't be turned off")
        }
        try await request.accounts.removeTwoFactor(of: try request.user)
    }

    /// Turns off two-factor authentication for a user who has lost their authenticator.
    static func reset(_ request: FilesRequest) async throws {
        try await request.accounts.removeTwoFactor(of: try request.username(at: 0))
    }
}
