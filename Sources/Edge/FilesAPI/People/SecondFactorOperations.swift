import Catalog
import Documents
import DriveAccess
import Gateway
import HTTPSyntax
import Primitives

/// Codes from an app, which a person needs besides the password.
enum SecondFactorOperations {
    static func get(_ request: FilesRequest) async throws(Problem) {
        let person = try request.person
        let isOn = try await solving { () throws(AccountFault) in
            try await request.accounts.hasSecondFactor(
                person, deadline: request.exchange.deadline)
        }
        await request.respond(.ok, .object([Member("enabled", .bool(isOn))]))
    }

    /// A secret for the app, as text and as the address that apps read from a QR code. It isn't in force yet.
    static func propose(_ request: FilesRequest) async throws(Problem) {
        let person = try request.person
        let secret = Base32.encode(request.accounts.proposeSecondFactor())
        await request.respond(
            .created,
            .object([
                Member("secret", .text(secret)),
                Member(
                    "url",
                    .text("otpauth://totp/Holdfast:\(person)?secret=\(secret)&issuer=Holdfast")),
            ]))
    }

    /// Puts a secret into force whose code the person has shown.
    static func set(_ request: FilesRequest) async throws(Problem) {
        let person = try request.person
        let document = try await request.document()
        guard let secret = Base32.decode(try document.requiredText("secret", limitBytes: 256))
        else {
            throw .invalid("secret", "secret must be the one that POST has returned")
        }
        let code = try document.requiredText("code", limitBytes: 64)
        let recovery = try await solving { () throws(AccountFault) in
            try await request.accounts.setSecondFactor(
                secret, code: code, of: person, by: request.right,
                deadline: request.exchange.deadline)
        }
        request.audit(.secondFactorChanged, person)
        await request.respond(
            .ok, .object([Member("recovery_codes", .array(recovery.map { .text($0) }))]))
    }

    static func remove(_ request: FilesRequest) async throws(Problem) {
        let person = try request.person
        try await solving { () throws(AccountFault) in
            try await request.accounts.removeSecondFactor(
                of: person, by: request.right, deadline: request.exchange.deadline)
        }
        request.audit(.secondFactorChanged, person)
        await request.respond(.noContent)
    }
}
