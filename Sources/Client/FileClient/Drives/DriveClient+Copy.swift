import APIDocuments
import HTTPSyntax
import Primitives

/// Server-side copies and moves. Long ones run as background jobs, which the client polls.
extension DriveClient {
    private static let pollPauses = Backoff(from: .milliseconds(100), upTo: .seconds(2))

    /// Creates a folder and its parents, unless they exist.
    func createFolder(_ path: String) async throws(FileClientError) {
        let words = path.splitBytes(separator: "/")
        // The first component is the drive or a folder ID, which is never created here.
        guard words.count > 1 else { return }
        _ = try await self.send(
            .post, ["folders"],
            Requests.NewFolder(path: words.joined(separator: "/"), parents: true),
            about: path, accepting: [.conflict])
    }

    /// Copies a file, or a folder recursively. A file at the target path is replaced.
    package func copy(_ file: FileDocument, to path: String) async throws(FileClientError) {
        if file.isFolder || DrivePath(path).drive != DrivePath(file.id).drive,
            try await self.runJob(.post, ["files", file.id, "copy"], on: file, to: path)
        {
            return
        }
        _ = try await self.send(
            .post, ["files", file.id, "copy"],
            Requests.MoveOrCopy(path: path, parents: true, replace: true), about: file.path)
    }

    /// Moves or renames a file or folder. A file at the target path gets a new version.
    ///
    /// Within a drive the item keeps its ID, versions and shares. A move to another drive copies
    /// the item and then moves the original to the trash.
    package func move(_ file: FileDocument, to path: String) async throws(FileClientError) {
        if DrivePath(path).drive != DrivePath(file.id).drive,
            try await self.runJob(.patch, ["files", file.id], on: file, to: path)
        {
            return
        }
        _ = try await self.send(
            .patch, ["files", file.id],
            Requests.MoveOrCopy(path: path, parents: true, replace: !file.isFolder),
            about: file.path)
    }

    /// Copies or moves an item asynchronously (RFC 7240), and waits for that. Returns `false` if a
    /// file would be replaced, which only a synchronous request can do.
    private func runJob(
        _ method: HTTPSyntax.Method, _ endpoint: [String], on file: FileDocument, to path: String
    ) async throws(FileClientError) -> Bool {
        try await self.createFolder(DrivePath(path).parent)
        do throws(FileClientError) {
            let response = try await self.send(
                method, endpoint, Requests.MoveOrCopy(path: path), about: file.path,
                headers: [("prefer", "respond-async")])
            try await self.finish(response, about: file.path)
            return true
        } catch .refused(let refusal, _) where refusal.code == "name-taken" && !file.isFolder {
            return false
        }
    }

    /// Polls until the job has finished, if the response started one.
    func finish(
        _ response: EdgeResponse, about subject: String
    ) async throws(FileClientError) {
        guard response.head.status == .accepted else { return }
        var job = try response.decode(JobDocument.self)
        var pauses = Self.pollPauses
        while job.status != "finished" {
            guard job.status == "running" else {
                let detail = job.detail ?? "the job did not finish"
                throw .refused(
                    EdgeRefusal(
                        status: Status.conflict.rawValue, code: job.status, message: detail),
                    subject: subject)
            }
            try await self.edges.pause(pauses.next())
            job = try await self.get(["jobs", job.id], about: subject)
        }
    }
}
