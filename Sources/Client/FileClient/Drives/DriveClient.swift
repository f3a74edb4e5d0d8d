import Formats
import HTTPSyntax
import Primitives

/// A client for the files API, acting as the signed-in user.
///
/// Requests are retried after a lost response, and every method allows for that. Besides the errors
/// of `FileClient`, methods throw `.sessionExpired` if the session is no longer valid.
package struct DriveClient: Sendable {
    let edges: EdgeClient

    /// Sends a request, prompting for the password if the edge requires reauthentication.
    ///
    /// - Parameters:
    ///   - path: The path components after `/v1/`.
    ///   - subject: What error messages should name.
    ///   - accepted: Error statuses to return as responses instead of throwing.
    func send(
        _ method: HTTPSyntax.Method, _ path: [String], query: [(String, String)] = [],
        _ document: JSONValue? = nil, about subject: String, accepting accepted: [Status] = [],
        headers: [(name: String, value: String)] = []
    ) async throws(FileClientError) -> EdgeResponse {
        var request = EdgeRequest(method, filesAPI: path, query: query, subject: subject)
        request.acceptedRefusals = accepted
        request.headers = headers
        request.acceptsCompression = true
        if document != nil { request.headers.append(("content-type", "application/json")) }
        return try await self.fetchConfirming(request, body: document?.bytes ?? [])
    }

    /// Sends a request of any API, and repeats it if the password had to be confirmed.
    func fetchConfirming(
        _ request: EdgeRequest, body: [UInt8] = []
    ) async throws(FileClientError) -> EdgeResponse {
        do throws(FileClientError) {
            return try await self.edges.fetch(request, body: body)
        } catch .refused(let refusal, _) where refusal.status == Status.unauthorized.rawValue {
            throw .sessionExpired
        } catch {
            guard case .refused(let refusal, _) = error,
                refusal.code == "reauthentication-required",
                let password = await self.edges.askForSecret("confirm your password: ")
            else { throw error }
            try await self.reauthenticate(password: password, code: nil)
            return try await self.edges.fetch(request, body: body)
        }
    }

    /// Confirms the password for the session, and asks for a two-factor code if the user has one.
    private func reauthenticate(password: String, code: String?) async throws(FileClientError) {
        var request = EdgeRequest(
            .post, filesAPI: ["me", "reauthenticate"], subject: "confirming your password")
        request.headers = [("content-type", "application/json")]
        let document: JSONValue = [
            "password": .text(password), "code": code.map { .text($0) } ?? .null,
        ]
        do throws(FileClientError) {
            _ = try await self.edges.fetch(request, body: document.bytes)
        } catch {
            guard code == nil, SignIn.asksForCode(error),
                let typed = await self.edges.askForSecret("code: ")
            else { throw error }
            try await self.reauthenticate(password: password, code: typed)
        }
    }

    private static let pageEntries = 1_000

    /// Fetches the pages of a list in order, until `take` returns `false`.
    func pages(
        of path: [String], _ query: [(String, String)], about subject: String,
        take: (EdgeResponse) async throws(FileClientError) -> Bool
    ) async throws(FileClientError) {
        var cursor: String?
        repeat {
            let place = cursor.map { [("cursor", $0)] } ?? []
            let response = try await self.send(
                .get, path, query: query + [("limit", "\(Self.pageEntries)")] + place,
                about: subject)
            guard try await take(response) else { return }
            let next = JSONValue(response.body)?["next_cursor"]?.text
            guard next == nil || next != cursor else { throw .malformedResponse(subject: subject) }
            cursor = next
        } while cursor != nil
    }

    /// Decodes the array `name` in a JSON response.
    static func list<Member>(
        _ name: String, in response: EdgeResponse, about subject: String,
        _ read: (JSONValue) -> Member?
    ) throws(FileClientError) -> [Member] {
        guard case .array(let values)? = JSONValue(response.body)?[name] else {
            throw .malformedResponse(subject: subject)
        }
        let members = values.compactMap(read)
        guard members.count == values.count else { throw .malformedResponse(subject: subject) }
        return members
    }

    static func file(
        in response: EdgeResponse, about subject: String
    ) throws(FileClientError) -> DriveFile {
        guard let value = JSONValue(response.body), let file = DriveFile(value) else {
            throw .malformedResponse(subject: subject)
        }
        return file
    }

    /// Creates a session for files only. Returns its token, or `nil` if this session has a scope.
    package func createFileSession(label: String) async throws(FileClientError) -> String? {
        let subject = "creating a session"
        do throws(FileClientError) {
            let response = try await self.send(
                .post, ["me", "file-sessions"], ["label": .text(label)], about: subject)
            if let token = JSONValue(response.body)?["token"]?.text { return token }
        } catch .refused(let refusal, _) where refusal.code == "forbidden" { return nil }
        throw .malformedResponse(subject: subject)
    }

    /// Signs out. Every edge rejects the session within a second.
    package func signOut() async throws(FileClientError) {
        do throws(FileClientError) {
            _ = try await self.send(.delete, ["sessions", "current"], about: "session")
        } catch .sessionExpired {}
    }

    // MARK: - Finding

    /// Returns the names of the drives that the user can access in full, their own first.
    package func names() async throws(FileClientError) -> [String] {
        let subject = "list of drives"
        let response = try await self.send(.get, ["drives"], about: subject)
        return try Self.list("drives", in: response, about: subject) { $0["name"]?.text }
    }

    /// Looks up a file or folder by path or ID.
    ///
    /// - Returns: `nil` if the path doesn't start with a drive's name, and so may refer to a
    ///   bucket.
    /// - Throws: `.refused` if the drive has no such item.
    package func find(_ path: String) async throws(FileClientError) -> DriveFile? {
        do throws(FileClientError) {
            let response = try await self.send(
                .get, ["files"], query: [("path", path)], about: path)
            return try Self.file(in: response, about: path)
        } catch .refused(let refusal, let subject) where refusal.code == "no-such-file" {
            // Edges don't reveal whether a drive exists if the user can't access it.
            let start = path.splitBytes(separator: "/").first.map(String.init) ?? ""
            if !start.contains(":"), try await !self.names().contains(start) { return nil }
            throw .refused(refusal, subject: subject)
        }
    }

    /// Like `find`, but throws `.noSuchDrive` if the path is not in a drive.
    package func existing(_ path: String) async throws(FileClientError) -> DriveFile {
        guard let file = try await self.find(path) else { throw .noSuchDrive(path: path) }
        return file
    }

    /// Like `existing`, for a path that the user typed; see `PathResolver`.
    package func file(named text: String) async throws(FileClientError) -> DriveFile {
        try await self.existing(try await self.resolve(text).description)
    }

    /// Resolves one path that the user typed.
    package func resolve(_ text: String) async throws(FileClientError) -> RemotePath {
        var resolver = try await PathResolver(self)
        return try await resolver.resolve(text)
    }

    /// Returns what exists at a path. It counts as missing for a user who can only upload there.
    package func kind(of path: RemotePath) async throws(FileClientError) -> CopyTarget.Kind {
        guard !path.isBucket else { return .folder }
        do throws(FileClientError) {
            guard let file = try await self.file(at: path.withoutTrailingSlash) else {
                return .missing
            }
            return file.isFolder ? .folder : .file
        } catch .refused(let refusal, _) where refusal.status == Status.forbidden.rawValue {
            return .missing
        }
    }

    // MARK: - Versions

    /// Returns a file's current and previous versions, newest first.
    package func versions(of file: DriveFile) async throws(FileClientError) -> [RemoteVersion] {
        let response = try await self.send(.get, ["files", file.id, "versions"], about: file.path)
        let key = file.remotePath.key
        let older = try Self.list("versions", in: response, about: file.path) { value in
            value["version_id"]?.text.map { version in
                RemoteVersion(
                    key: key, version: version, isLatest: false, isDeleted: false,
                    sizeBytes: value["size"].flatMap(DriveFile.size) ?? 0,
                    lastModified: value["uploaded_at"]?.text ?? "")
            }
        }
        guard let version = file.version else { return older }
        let present = RemoteVersion(
            key: key, version: version, isLatest: true, isDeleted: false,
            sizeBytes: file.sizeBytes, lastModified: file.uploaded ?? file.updated)
        return [present] + older
    }

    /// Permanently deletes one old version of a file, or all of them if `version` is `nil`.
    ///
    /// - Throws: `.noSuchVersion` if the version doesn't exist.
    package func delete(version: String?, of file: DriveFile) async throws(FileClientError) {
        let path = ["files", file.id, "versions"] + (version.map { [$0] } ?? [])
        do throws(FileClientError) {
            _ = try await self.send(.delete, path, about: file.path)
        } catch .refused(let refusal, _) where refusal.code == "no-such-file" && version != nil {
            throw .noSuchVersion(file.remotePath)
        }
    }

    /// Restores an old version of a file. The current content is kept as a version.
    ///
    /// - Throws: `.noSuchVersion` if the version doesn't exist.
    package func restore(
        version: String, of file: DriveFile
    ) async throws(FileClientError) {
        do throws(FileClientError) {
            _ = try await self.send(
                .post, ["files", file.id, "versions", version, "restore"], about: file.path)
        } catch .refused(let refusal, _) where refusal.code == "no-such-file" {
            throw .noSuchVersion(file.remotePath)
        }
    }
}
