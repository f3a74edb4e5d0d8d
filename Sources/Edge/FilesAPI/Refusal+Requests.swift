import APIDocuments
import Formats
import Gateway
import HTTPSyntax

extension Refusal {
    static func invalid(_ error: RequestError) -> Refusal { .invalid(error.field, error.message) }

    static func missing(_ field: String) -> Refusal { .invalid(field, "\(field) is missing") }

    static func invalidCursor(_ field: String = "cursor") -> Refusal {
        .invalid(field, "Invalid cursor. Use the one from the previous response")
    }

    /// Tells a client to stop building on a version, which may be a damaged one that it replaces.
    static let baseGone = Refusal(
        .conflict, code: "base-gone", "The base can't be read. Send the chunk instead of a patch")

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
}
