import APIDocuments
import HTTPSyntax
import Primitives

/// Server-side copies and moves. Long ones run as background jobs, which the client polls.
extension DriveClient {
    private static let pollPauses = Backoff(from: .milliseconds(100), upTo: .seconds(2))

    /// Creates a folder and its parents, unless they exist.
    ///
    /// - Parameter isExact: Whether to fail if a file has the name, or a folder another spelling.
    package func createFolder(_ path: String, isExact: Bool = false) async throws(FileClientError) {
        let words = path.splitBytes(separator: "/")
        // The first component is the drive or a folder ID, which is never created here.
        guard words.count > 1 else { return }
        let folder = Requests.NewFolder(path: words.joined(separator: "/"), parents: true)
        var call = API.createFolder(body: folder, about: path)
        if isExact { call.request.headers.append(API.exactSpelling) }
        try await self.send(call, accepting: isExact ? [] : [.conflict])
    }

    /// Copies a file, or a folder recursively. A file at the target path is replaced.
    package func copy(_ file: FileDocument, to path: String) async throws(FileClientError) {
        if file.isFolder || DrivePath(path).drive != DrivePath(file.id).drive,
            try await self.runJob(API.copyFile, on: file, to: path)
        {
            return
        }
        let target = Requests.MoveOrCopy(path: path, parents: true, replace: true)
        try await self.send(API.copyFile(file.id, body: target, about: file.path))
    }

    /// Moves or renames a file or folder. A file at the target path gets a new version.
    ///
    /// Within a drive the item keeps its ID, versions and shares. A move to another drive copies
    /// the item and then moves the original to the trash.
    package func move(_ file: FileDocument, to path: String) async throws(FileClientError) {
        if DrivePath(path).drive != DrivePath(file.id).drive,
            try await self.runJob(API.moveFile, on: file, to: path)
        {
            return
        }
        let target = Requests.MoveOrCopy(path: path, parents: true, replace: !file.isFolder)
        try await self.send(API.moveFile(file.id, body: target, about: file.path))
    }

    /// Copies or moves items of one drive into a folder as one job, and waits for that.
    ///
    /// - Returns: `false` if the server has refused to start it, as it does until an upgrade is
    ///   confirmed, or for a scoped session. Nothing has changed then.
    func transfer(
        _ files: [FileDocument], into folder: FileDocument, isMove: Bool
    ) async throws(FileClientError) -> Bool {
        let selection = Requests.Selection(
            kind: isMove ? "move" : "copy", items: files.map(\.id), parentID: folder.id)
        let job: JobDocument
        do throws(FileClientError) {
            job = try await self.fetch(API.createJob(body: selection, about: folder.path))
        } catch .refused(let refusal, _) where refusal.status < 500 || refusal.status == 501 {
            return false
        }
        try await self.finish(job, about: folder.path)
        return true
    }

    /// Copies or moves files into a folder of their own drive, in batches. A file with the same
    /// name gets a new version.
    ///
    /// - Returns: See `change`.
    func transfer(
        _ files: [FileDocument], withinDriveTo folder: FileDocument, isMove: Bool
    ) async throws(FileClientError) -> [FileDocument] {
        try await self.change(files) { file in
            Requests.Change(
                action: isMove ? "move" : "copy", id: file.id, parentID: folder.id, name: file.name,
                replace: true)
        }
    }

    /// Sends a change for each item, in batches. It must be one that can be repeated.
    ///
    /// - Returns: The items whose changes aren't known to have succeeded. The caller sends each of
    ///   them by itself, which also gets the right error for it.
    func change(
        _ files: [FileDocument], by change: (FileDocument) -> Requests.Change
    ) async throws(FileClientError) -> [FileDocument] {
        guard files.count > 1 else { return files }
        var rest: [FileDocument] = []
        for part in files.batches(of: BatchRequest.maxChanges) {
            var batch = BatchRequest()
            for file in part { batch.add(change(file)) }
            do throws(FileClientError) {
                let results = try await batch.send(about: part[0].path, through: self.edges)
                for case (let file, .failure) in zip(part, results) { rest.append(file) }
            } catch .refused { rest += part }
        }
        return rest
    }

    /// Copies or moves an item asynchronously (RFC 7240), and waits for that. Returns `false` if a
    /// file would be replaced, which only a synchronous request can do.
    private func runJob(
        _ endpoint: Endpoint<Requests.MoveOrCopy, FileDocument>, on file: FileDocument,
        to path: String
    ) async throws(FileClientError) -> Bool {
        try await self.createFolder(DrivePath(path).parent)
        var call = endpoint(file.id, body: .init(path: path), about: file.path)
        call.request.headers.append(("prefer", "respond-async"))
        do throws(FileClientError) {
            let response = try await self.send(call)
            if response.head.status == .accepted {
                try await self.finish(response.document(of: API.getJob), about: file.path)
            }
            return true
        } catch .refused(let refusal, _) where refusal.code == "name-taken" && !file.isFolder {
            return false
        }
    }

    /// Polls until a job has finished.
    ///
    /// - Throws: `.refused` if it fails.
    package func finish(_ job: JobDocument, about subject: String) async throws(FileClientError) {
        var (job, pauses) = (job, Self.pollPauses)
        while job.status != "finished" {
            guard job.status == "running" else {
                let detail = job.detail ?? "the job did not finish"
                throw .refused(
                    EdgeRefusal(
                        status: Status.conflict.rawValue, code: job.status, message: detail),
                    subject: subject)
            }
            try await self.edges.pause(pauses.next())
            job = try await self.fetch(API.getJob(job.id, about: subject))
        }
    }
}
