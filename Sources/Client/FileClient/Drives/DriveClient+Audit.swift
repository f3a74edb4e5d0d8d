import Documents
import HTTPSyntax

/// Something that a person did in a drive.
package struct AuditedAction: Equatable, Sendable {
    /// As the edge wrote it.
    package let time: String
    /// Such as `created` or `linkDeleted`.
    package let action: String
    package let person: String
    /// Of the file or folder, as it was called then.
    package let name: String
    /// Nil for what is about an account.
    package let fileID: String?
    /// How often. Reads within an hour are counted together.
    package let count: Int
    /// Of the person's machine.
    package let address: String
    /// What the person knows the session by.
    package let session: String

    init?(_ value: JSONValue) {
        guard let time = value["time"]?.text, let action = value["action"]?.text,
            let person = value["username"]?.text
        else { return nil }
        self.time = time
        self.action = action
        self.person = person
        self.name = value["name"]?.text ?? ""
        self.fileID = value["file_id"]?.text
        self.count = value["count"]?.integer(as: Int.self) ?? 1
        self.address = value["address"]?.text ?? ""
        self.session = value["session"]?.text ?? ""
    }
}

extension DriveClient {
    /// What people did in a drive in the last 90 days, the latest first. Passes each page to
    /// `show`, and ends if that returns false.
    ///
    /// - Parameter drive: nil: the person's own.
    package func audit(
        of drive: String?, show: ([AuditedAction]) async throws(FileClientFault) -> Bool
    ) async throws(FileClientFault) {
        let subject = "the log" + (drive.map { " of \($0)" } ?? "")
        var query: [(String, String)] = []
        if let drive { query.append(("drive", drive)) }
        try await self.pages(of: ["audit"], query, about: subject) {
            (answer) async throws(FileClientFault) -> Bool in
            try await show(
                try Self.list("entries", in: answer, about: subject, AuditedAction.init))
        }
    }
}
