import Formats
import HTTPSyntax

/// An entry in the audit log.
package struct AuditedAction: Equatable, Sendable {
    /// The timestamp, as formatted by the edge.
    package let time: String
    /// The action, such as `created` or `linkDeleted`.
    package let action: String
    package let user: String
    /// The name that the file or folder had at the time.
    package let name: String
    /// The action in words, with what it changed.
    package let description: String
    /// What the action changed, such as the `user` and `role` of a grant.
    package let details: [String: String]
    /// The item's ID, or `nil` for an action on an account.
    package let fileID: String?
    /// The number of occurrences. Reads within 10 seconds are aggregated.
    package let count: Int
    /// The client's IP address.
    package let address: String
    /// The session's label.
    package let session: String

    init?(_ value: JSONValue) {
        guard let time = value["time"]?.text, let action = value["action"]?.text,
            let user = value["username"]?.text
        else { return nil }
        self.time = time
        self.action = action
        self.user = user
        self.name = value["name"]?.text ?? ""
        self.description = value["description"]?.text ?? action
        var details: [String: String] = [:]
        if case .object(let members)? = value["details"] {
            for member in members { details[member.name] = member.value.text }
        }
        self.details = details
        self.fileID = value["file_id"]?.text
        self.count = value["count"]?.integer(as: Int.self) ?? 1
        self.address = value["address"]?.text ?? ""
        self.session = value["session"]?.text ?? ""
    }
}

extension DriveClient {
    /// Lists a drive's audit log for the last 90 days, newest first. Passes each page to `show`,
    /// and stops if that returns `false`.
    ///
    /// - Parameter drive: The drive's name, or `nil` for the user's own.
    package func audit(
        of drive: String?, show: ([AuditedAction]) async throws(FileClientError) -> Bool
    ) async throws(FileClientError) {
        let subject = "audit log" + (drive.map { " of \($0)" } ?? "")
        var query: [(String, String)] = []
        if let drive { query.append(("drive", drive)) }
        try await self.pages(of: ["audit"], query, about: subject) {
            (response) async throws(FileClientError) -> Bool in
            try await show(
                try Self.list("entries", in: response, about: subject, AuditedAction.init))
        }
    }
}
