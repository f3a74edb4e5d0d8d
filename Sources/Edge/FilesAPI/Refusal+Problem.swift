import Formats
import Gateway
import HTTPSyntax

extension Refusal {
    /// Returns the refusal as a problem document (RFC 9457). Its `type` ends with the error code.
    package func problem(_ id: RequestID) -> JSONValue {
        var members = [
            Member("type", .text("https://holdfast.invalid/problems/\(self.code)")),
            Member("title", .text("\(self.status.phrase)")),
            Member("status", .integer(self.status.rawValue)),
            Member("detail", .text(self.message)), Member("request_id", .text(id.text)),
        ]
        if let field { members.append(Member("field", .text(field))) }
        return .object(members)
    }

    static func invalid(_ field: String, _ message: String) -> Refusal {
        Refusal(.badRequest, code: "invalid", message, field: field)
    }

    static func invalidCursor(_ field: String = "cursor") -> Refusal {
        .invalid(field, "Invalid cursor. Use the one from the previous response")
    }

    static let notSignedIn = Refusal(
        .unauthorized, code: "not-signed-in",
        "Sign in with POST /v1/sessions, and send the token as Authorization: Bearer TOKEN")
}
