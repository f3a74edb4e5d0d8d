import Formats
import HTTPSyntax
import Primitives

/// Rewinds one folder of a drive. Times are in the format of RFC 3339.
package struct RewindClient: Sendable {
    private let drives: DriveClient
    private let folder: DriveFile
    private var path: [String] { ["files", self.folder.id, "rewind"] }

    package init(_ folder: DriveFile, _ drives: DriveClient) {
        self.drives = drives
        self.folder = folder
    }

    /// Returns the bursts of changes in the folder, oldest first: when each began, and its size.
    package func activity() async throws(FileClientError) -> [(time: String, changes: UInt64)] {
        let subject = self.folder.path
        let response = try await self.drives.send(.get, self.path + ["activity"], about: subject)
        return try DriveClient.list("activity", in: response, about: subject) { burst in
            burst["first_at"]?.text.map { ($0, burst["changes"].flatMap(DriveFile.size) ?? 0) }
        }
    }

    /// One entry of a preview.
    package struct Change: Sendable {
        package let action: String
        package let path: String?
        package let pastPath: String?
    }

    /// Returns a rewind's first 1,000 changes, their total number, and whether it may evict old
    /// versions or trash.
    package func preview(
        to time: String
    ) async throws(FileClientError) -> (changes: [Change], total: UInt64, mayEvict: Bool) {
        let subject = self.folder.path
        let response = try await self.drives.send(
            .get, self.path, query: [("to", time), ("limit", "1000")], about: subject)
        let changes = try DriveClient.list("changes", in: response, about: subject) { change in
            change["action"]?.text.map {
                Change(action: $0, path: change["path"]?.text, pastPath: change["past_path"]?.text)
            }
        }
        let page = JSONValue(response.body)
        let total = page?["total"].flatMap(DriveFile.size) ?? 0
        return (changes, total, page?["may_evict_history"] == .bool(true))
    }

    /// Rewinds the folder, and waits until that is done.
    ///
    /// - Parameter onStart: Receives the time that undoes the rewind.
    /// - Throws: `.refused` if any item was skipped.
    package func rewind(
        to time: String, onStart: (String) -> Void
    ) async throws(FileClientError) {
        let response = try await self.drives.send(
            .post, self.path, ["to": .text(time)], about: self.folder.path)
        guard let undoTime = JSONValue(response.body)?["undo_to"]?.text else {
            throw .malformedResponse(subject: self.folder.path)
        }
        onStart(undoTime)
        try await self.drives.finish(response, about: self.folder.path)
    }
}
