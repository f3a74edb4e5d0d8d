import APIDocuments
import HTTPSyntax
import Primitives

/// Rewinds one folder of a drive. Times are in the format of RFC 3339.
package struct RewindClient: Sendable {
    private let drives: DriveClient
    private let folder: FileDocument
    private var path: [String] { ["files", self.folder.id, "rewind"] }

    package init(_ folder: FileDocument, _ drives: DriveClient) {
        self.drives = drives
        self.folder = folder
    }

    /// Returns the bursts of changes in the folder, oldest first: when each began, and its size.
    package func activity() async throws(FileClientError) -> RewindActivityDocument {
        try await self.drives.get(self.path + ["activity"], about: self.folder.path)
    }

    /// Returns a rewind's first 1,000 changes, their total number, and whether it may evict old
    /// versions or trash.
    package func preview(to time: String) async throws(FileClientError) -> RewindDocument {
        try await self.drives.get(
            self.path, [("to", time), ("limit", "1000")], about: self.folder.path)
    }

    /// Rewinds the folder, and waits until that is done.
    ///
    /// - Parameter onStart: Receives the time that undoes the rewind.
    /// - Returns: `false` if there was nothing to change.
    /// - Throws: `.refused` if any item was skipped.
    package func rewind(
        to time: String, onStart: (String) -> Void
    ) async throws(FileClientError) -> Bool {
        let response = try await self.drives.send(
            .post, self.path, Requests.Rewind(to: time), about: self.folder.path)
        let job = try response.decode(JobDocument.self)
        guard let undoTime = job.undoTo else {
            throw .malformedResponse(subject: self.folder.path)
        }
        if job.totalItems > 0 { onStart(undoTime) }
        try await self.drives.finish(response, about: self.folder.path)
        return job.totalItems > 0
    }
}
