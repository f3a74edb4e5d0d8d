import APIDocuments
import Formats
import Gateway
import HTTPSyntax

extension Refusal {
    /// Returns the refusal as a problem document (RFC 9457). Its `type` ends with the error code.
    package func problem(_ id: RequestID) -> JSONValue { self.document(id).json }

    func document(_ id: RequestID) -> ProblemDocument {
        // S3's message names a header that this API's clients don't send.
        let detail =
            self.kind == .wrongSignedDigest
            ? "The body doesn't have the declared SHA-256" : self.message
        let choices = self.code == Self.ambiguousCode ? self.details : nil
        return ProblemDocument(
            type: "https://holdfast.invalid/problems/\(self.code)", title: "\(self.status.phrase)",
            status: Int(self.status.rawValue), detail: detail, requestID: id.text,
            field: self.field, choices: choices?.map { .init(id: $0.name, path: $0.value) })
    }

    static func invalid(_ field: String, _ message: String) -> Refusal {
        Refusal(.badRequest, code: "invalid", message, field: field)
    }

    static func invalid(_ error: RequestError) -> Refusal { .invalid(error.field, error.message) }

    static func missing(_ field: String) -> Refusal { .invalid(field, "\(field) is missing") }

    static func invalidCursor(_ field: String = "cursor") -> Refusal {
        .invalid(field, "Invalid cursor. Use the one from the previous response")
    }

    /// Tells a client to stop building on a version, which may be a damaged one that it replaces.
    static let baseGone = Refusal(
        .conflict, code: "base-gone", "The base can't be read. Send the chunk instead of a patch")

    private static let ambiguousCode = "ambiguous-fingerprint"

    /// Asks a client to choose between files that have the same fingerprint.
    static func ambiguous(_ files: [FileDocument]) -> Refusal {
        let list = files.map { "\($0.id) (\($0.path))" }.joined(separator: ", ")
        var refusal = Refusal(
            .conflict, code: Self.ambiguousCode,
            "The fingerprint doesn't name exactly one file in your own drive. Use an ID: \(list)")
        refusal.details = files.map { Detail($0.id, $0.path) }
        return refusal
    }

    static let stillUploading = Refusal(
        .conflict, code: "incomplete",
        "The file is still being uploaded. GET /files/{fingerprint} lists its missing chunks")

    static let notSignedIn = Refusal(
        .unauthorized, code: "not-signed-in",
        "Sign in with POST /v1/sessions, and send the token as Authorization: Bearer TOKEN")
}
