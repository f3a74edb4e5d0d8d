import APIDocuments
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
        _ document: (any RequestDocument)? = nil, about subject: String,
        accepting accepted: [Status] = [],
        headers: [(name: String, value: String)] = []
    ) async throws(FileClientError) -> EdgeResponse {
        var request = EdgeRequest(method, filesAPI: path, query: query, subject: subject)
        request.acceptedRefusals = accepted
        request.headers = headers
        request.acceptsCompression = true
        if document != nil { request.headers.append(("content-type", "application/json")) }
        return try await self.fetchConfirming(request, body: document?.json.bytes ?? [])
    }

    /// Sends a request of any API, and repeats it if the password had to be confirmed.
    func fetchConfirming(
        _ request: EdgeRequest, body: [UInt8] = []
    ) async throws(FileClientError) -> EdgeResponse {
        do { return try await self.edges.fetch(request, body: body) } catch {
            guard case .refused(let refusal, _) = error,
                refusal.code == "reauthentication-required",
                let password = await self.edges.options.askForSecret("confirm your password: ")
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
        request.hasPassword = true
        let document = Requests.Reauthentication(password: password, code: code).json
        do { _ = try await self.edges.fetch(request, body: document.bytes) } catch {
            guard code == nil, SignIn.asksForCode(error),
                let typed = await self.edges.options.askForSecret("code: ")
            else { throw error }
            try await self.reauthenticate(password: password, code: typed)
        }
    }

    private static let pageEntries = 1_000

    /// Fetches the pages of a list in order, until `take` returns `false`.
    func pages<Page: PagedDocument>(
        of path: [String], _ query: [(String, String)], hasLimit: Bool = true,
        about subject: String, take: (Page) async throws(FileClientError) -> Bool
    ) async throws(FileClientError) {
        let limit = hasLimit ? [("limit", "\(Self.pageEntries)")] : []
        var cursor: String?
        repeat {
            let place = cursor.map { [("cursor", $0)] } ?? []
            let page: Page = try await self.get(path, query + limit + place, about: subject)
            guard try await take(page) else { return }
            let next = page.nextCursor
            guard next == nil || next != cursor else { throw .malformedResponse(subject: subject) }
            cursor = next
        } while cursor != nil
    }

    /// Requests all pages of a list.
    func pagedList<Element: ListedDocument>(
        _ path: [String], hasLimit: Bool = true, about subject: String
    ) async throws(FileClientError) -> [Element] {
        var elements: [Element] = []
        try await self.pages(of: path, [], hasLimit: hasLimit, about: subject) {
            (page: DocumentPage<Element>) async throws(FileClientError) in
            elements += page.elements
            return true
        }
        return elements
    }

    /// Requests a document.
    func get<Document: JSONConvertible>(
        _ path: [String], _ query: [(String, String)] = [], about subject: String
    ) async throws(FileClientError) -> Document {
        try await self.send(.get, path, query: query, about: subject).decode()
    }

    /// Requests a list that has no pages.
    func list<Element: ListedDocument>(
        _ path: [String], about subject: String
    ) async throws(FileClientError) -> [Element] {
        try await self.send(.get, path, about: subject).decode(DocumentList<Element>.self).elements
    }

    /// Returns the signed-in user, and the space that their drive uses.
    package func account() async throws(FileClientError) -> AccountDocument {
        try await self.get(["me"], about: "your account")
    }

    /// Turns kinds of email on or off, and returns which the user then gets.
    package func mailPreferences(changing changes: Requests.MailPreferences)
        async throws(FileClientError) -> MailPreferencesDocument
    {
        let isRead = changes.json == [:]
        return try await self.send(
            isRead ? .get : .patch, ["me", "mail"], isRead ? nil : changes,
            about: "your email preferences"
        ).decode(MailPreferencesDocument.self)
    }

    /// Creates a session for files only. Returns its token, or `nil` if the caller has a scope.
    package func createFileSession(label: String) async throws(FileClientError) -> String? {
        let subject = "creating a session"
        do throws(FileClientError) {
            let response = try await self.send(
                .post, ["me", "file-sessions"], Requests.FileSession(label: label), about: subject)
            return try response.decode(NewSessionDocument.self).token
        } catch .refused(let refusal, _) where refusal.code == "forbidden" { return nil }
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
        try await self.all().map(\.name)
    }

    func all() async throws(FileClientError) -> [DriveDocument] {
        try await self.pagedList(["drives"], about: "list of drives")
    }

    /// Returns whether the user can open a drive. One that is shared with them is among `names`
    /// only once they have accepted it.
    func canOpen(drive name: String) async throws(FileClientError) -> Bool {
        do {
            _ = try await self.send(.get, ["files"], query: [("path", name)], about: name)
            return true
        } catch {
            guard case .refused(let refusal, _) = error, [400, 403, 404].contains(refusal.status)
            else { throw error }
            return false
        }
    }

    /// Looks up a file or folder by path or ID.
    ///
    /// - Returns: `nil` if the path doesn't start with a drive's name, and so may refer to a
    ///   bucket.
    /// - Throws: `.refused` if the drive has no such item.
    package func find(_ path: String) async throws(FileClientError) -> FileDocument? {
        do throws(FileClientError) {
            return try await self.get(["files"], [("path", path)], about: path) as FileDocument
        } catch .refused(let refusal, let subject) where refusal.code == "no-such-file" {
            // Edges don't reveal whether a drive exists if the user can't access it.
            let start = path.splitBytes(separator: "/").first.map(String.init) ?? ""
            if !start.contains(":"), try await !self.canOpen(drive: start) { return nil }
            throw .refused(refusal, subject: subject)
        }
    }

    /// Like `find`, but throws `.noSuchDrive` if the path is not in a drive.
    package func existing(_ path: String) async throws(FileClientError) -> FileDocument {
        guard let file = try await self.find(path) else { throw .noSuchDrive(path: path) }
        return file
    }

    /// Like `existing`, for a path that the user typed; see `PathResolver`.
    package func file(named text: String) async throws(FileClientError) -> FileDocument {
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
    package func versions(of file: FileDocument) async throws(FileClientError) -> [RemoteVersion] {
        let versions: [VersionDocument] = try await self.pagedList(
            ["files", file.id, "versions"], about: file.path)
        let key = file.remotePath.key
        let older = versions.map {
            RemoteVersion(
                key: key, version: $0.versionID, isLatest: false, isDeleted: false,
                sizeBytes: $0.size, lastModified: $0.uploadedAt)
        }
        guard let version = file.version else { return older }
        let present = RemoteVersion(
            key: key, version: version, isLatest: true, isDeleted: false,
            sizeBytes: file.sizeBytes, lastModified: file[.uploadedAt] ?? file.updated)
        return [present] + older
    }

    /// Permanently deletes one old version of a file, or all of them if `version` is `nil`.
    ///
    /// - Throws: `.noSuchVersion` if the version doesn't exist.
    package func delete(version: String?, of file: FileDocument) async throws(FileClientError) {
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
        version: String, of file: FileDocument
    ) async throws(FileClientError) {
        do throws(FileClientError) {
            _ = try await self.send(
                .post, ["files", file.id, "versions", version, "restore"], about: file.path)
        } catch .refused(let refusal, _) where refusal.code == "no-such-file" {
            throw .noSuchVersion(file.remotePath)
        }
    }
}
