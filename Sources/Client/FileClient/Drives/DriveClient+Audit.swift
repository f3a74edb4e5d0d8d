import Formats
import HTTPSyntax

/// Something that a user did in a drive.
package struct AuditedAction: Equatable, Sendable {
    /// As the edge wrote it.
    package let time: String
    /// Such as `created` or `linkDeleted`.
    package let action: String
    package let user: String
    /// Of the file or folder, as it was called then.
    package let name: String
    /// Nil for what is about an account.
    package let fileID: String?
    /// How often. Reads within an hour are counted together.
    package let count: Int
    /// Of the user's machine.
    package let address: String
    /// What the user knows the session by.
    package let session: String

    init?(_ value: JSONValue) {
        guard let time = value["time"]?.text, let action = value["action"]?.text,
            let user = value["username"]?.text
        else { return nil }
        self.time = time
        self.action = action
        self.user = user
        self.name = value["name"]?.text ?? ""
        self.fileID = value["file_id"]?.text
        self.count = value["count"]?.integer(as: Int.self) ?? 1
        self.address = value["address"]?.text ?? ""
        self.session = value["session"]?.text ?? ""
    }
}

extension DriveClient {
    /// What users did in a drive in the last 90 days, the latest first. Passes each page to
    /// `show`, and ends if that returns false.
    ///
    /// - Parameter drive: nil: the user's own.
    package func audit(
        of drive: String?, show: ([AuditedAction]) async throws(FileClientError) -> Bool
    ) async throws(FileClientError) {
        let subject = "the log" + (drive.map { " of \($0)" } ?? "")
        var query: [(String, String)] = []
        if let drive { query.append(("drive", drive)) }
        try await self.pages(of: ["audit"], query, about: subject) {
            (answer) async throws(FileClientError) -> Bool in
            try await show(
                try Self.list("entries", in: answer, about: subject, AuditedAction.init))
        }
    }
}
