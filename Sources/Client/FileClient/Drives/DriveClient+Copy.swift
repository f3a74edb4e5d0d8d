import Formats
import HTTPSyntax
import Primitives

/// Copies and moves inside the cluster. Long ones go on after their request was answered.
extension DriveClient {
    private static let firstPause: Duration = .milliseconds(100)
    private static let longestPause: Duration = .seconds(2)

    /// Makes a folder and those above it, if there are none.
    func makeFolder(_ path: String) async throws(FileClientError) {
        let words = path.splitBytes(separator: "/")
        guard words.count > 1 else { return }
        _ = try await self.ask(
            .post, ["folders"], ["path": .text(words.joined(separator: "/")), "parents": true],
            about: path, accepting: [.conflict])
    }

    /// Copies one file, in place of the one that has the path.
    func copyFile(_ source: RemotePath, to target: RemotePath) async throws(FileClientError) {
        guard let file = try await self.file(at: source), !file.isFolder else {
            throw .nothingThere(source)
        }
        try await self.copy(file, to: target.description)
    }

    /// Copies a file, or a folder with everything in it. The copy takes the place of a file that has the path.
    package func copy(_ file: DriveFile, to path: String) async throws(FileClientError) {
        if file.isFolder || DrivePath(path).drive != DrivePath(file.id).drive {
            try await self.makeFolder(DrivePath(path).parent)
            do throws(FileClientError) {
                let answer = try await self.ask(
                    .post, ["files", file.id, "copy"], ["path": .text(path)], about: file.path,
                    headers: [Self.answersFirst])
                return try await self.finish(answer, about: file.path)
            } catch .refused(let refusal, _) where refusal.code == "name-taken" && !file.isFolder {
                // Only a request that waits for the end replaces a file.
            }
        }
        _ = try await self.ask(
            .post, ["files", file.id, "copy"],
            ["path": .text(path), "parents": true, "replace": true], about: file.path)
    }

    /// Gives a file or folder another path. A file that has the path gets a new version.
    ///
    /// In its drive it keeps its id, its versions, and whom it is shared with. To another drive the cluster copies it,
    /// and then moves it to the trash.
    package func move(_ file: DriveFile, to path: String) async throws(FileClientError) {
        if DrivePath(path).drive != DrivePath(file.id).drive {
            try await self.makeFolder(DrivePath(path).parent)
            do throws(FileClientError) {
                let answer = try await self.ask(
                    .patch, ["files", file.id], ["path": .text(path)], about: file.path,
                    headers: [Self.answersFirst])
                return try await self.finish(answer, about: file.path)
            } catch .refused(let refusal, _) where refusal.code == "name-taken" && !file.isFolder {
                // Only a request that waits for the end replaces a file.
            }
        }
        _ = try await self.ask(
            .patch, ["files", file.id],
            ["path": .text(path), "parents": true, "replace": .bool(!file.isFolder)],
            about: file.path)
    }

    /// Asks for an answer before the work is done (RFC 7240).
    private static let answersFirst = (name: "prefer", value: "respond-async")

    /// Waits for the end of a job.
    private func finish(
        _ answer: EdgeAnswer, about subject: String
    ) async throws(FileClientError) {
        guard answer.head.status == .accepted else { return }
        var job = JSONValue(answer.body)
        var pause = Self.firstPause
        while true {
            guard let id = job?["id"]?.text, let status = job?["status"]?.text else {
                throw .malformedAnswer(subject: subject)
            }
            if status == "finished" { return }
            guard status == "running" else {
                let detail = job?["detail"]?.text ?? "the cluster did not finish it"
                throw .refused(
                    EdgeRefusal(status: Status.conflict.rawValue, code: status, message: detail),
                    subject: subject)
            }
            try await self.edges.pause(pause)
            pause = min(pause * 2, Self.longestPause)
            job = JSONValue(try await self.ask(.get, ["jobs", id], about: subject).body)
        }
    }
}
