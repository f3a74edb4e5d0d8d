import APIDocuments
import Formats
import HTTPSyntax
import Primitives

/// A client for the files API, acting as the signed-in user. `send`, `fetch` and `list` call any
/// endpoint of `API`. Only what takes more than one call, or has several callers, gets a method.
///
/// Requests are retried after a lost response, and every method allows for that. Besides the errors
/// of `FileClient`, methods throw `.sessionExpired` if the session is no longer valid.
package struct DriveClient: Sendable {
    let edges: EdgeClient

    /// Sends a call, prompting for the password if the edge requires reauthentication.
    ///
    /// - Parameter accepted: Error statuses to return as responses instead of throwing.
    @discardableResult package func send<Response>(
        _ call: EndpointCall<Response>, accepting accepted: [Status] = []
    ) async throws(FileClientError) -> EdgeResponse {
        var request = call.request
        request.acceptedRefusals = accepted
        request.acceptsCompression = true
        return try await self.fetchConfirming(request, body: call.body)
    }

    /// Sends a call, and returns its response.
    package func fetch<Response: JSONConvertible>(
        _ call: EndpointCall<Response>
    ) async throws(FileClientError) -> Response {
        try await self.send(call).decode()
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
        var call = API.reauthenticate(
            body: .init(password: password, code: code), about: "confirming your password")
        call.request.hasPassword = true
        do { _ = try await self.edges.fetch(call.request, body: call.body) } catch {
            guard code == nil, SignIn.asksForCode(error),
                let typed = await self.edges.options.askForSecret("code: ")
            else { throw error }
            try await self.reauthenticate(password: password, code: typed)
        }
    }

    private static let pageEntries = 1_000

    /// Fetches the pages of a list in order, until `take` returns `false`.
    ///
    /// - Parameter hasLimit: Whether the endpoint has the parameter `limit`.
    package func pages<Page: PagedDocument>(
        of call: EndpointCall<Page>, hasLimit: Bool = true,
        take: (Page) async throws(FileClientError) -> Bool
    ) async throws(FileClientError) {
        var cursor: String?
        repeat {
            var call = call
            if hasLimit { call.request.query.append(("limit", "\(Self.pageEntries)")) }
            if let cursor { call.request.query.append(("cursor", cursor)) }
            let page = try await self.fetch(call)
            guard try await take(page) else { return }
            guard page.nextCursor == nil || page.nextCursor != cursor else {
                throw .malformedResponse(subject: call.request.subject)
            }
            cursor = page.nextCursor
        } while cursor != nil
    }

    /// Returns the entries of all pages of a list, or the first `maxCount`.
    package func list<Page: PagedDocument, Entry>(
        _ call: EndpointCall<Page>, hasLimit: Bool = true, maxCount: Int = .max,
        _ entries: (Page) -> [Entry]
    ) async throws(FileClientError) -> [Entry] {
        var all: [Entry] = []
        try await self.pages(of: call, hasLimit: hasLimit) { (page) throws(FileClientError) in
            all += entries(page)
            return all.count < maxCount
        }
        return Array(all.prefix(maxCount))
    }

    /// Creates a session for files only. Returns its token, or `nil` if the caller has a scope.
    package func createFileSession(
        label: String, scope: Requests.Scope?
    ) async throws(FileClientError) -> String? {
        let call = API.createFileSession(
            body: .init(label: label, scope: scope), about: "creating a session")
        do throws(FileClientError) {
            return try await self.fetch(call).token
        } catch .refused(let refusal, _) where refusal.code == "forbidden" { return nil }
    }

    /// Signs out. Every edge rejects the session within a second.
    package func signOut() async throws(FileClientError) {
        do throws(FileClientError) {
            try await self.send(API.revokeSession("current", about: "session"))
        } catch .sessionExpired {}
    }

    // MARK: - Finding

    package func username() async throws(FileClientError) -> String {
        try await self.fetch(API.getAccount(about: "your account")).user.username
    }

    /// Returns the names of the drives that the user can access in full, their own first.
    package func names() async throws(FileClientError) -> [String] {
        try await self.all().map(\.name)
    }

    func all() async throws(FileClientError) -> [DriveDocument] {
        try await self.list(API.listDrives(about: "list of drives"), \.elements)
    }

    /// Returns whether the user can open a drive. One that is shared with them is among `names`
    /// only once they have accepted it.
    func canOpen(drive name: String) async throws(FileClientError) -> Bool {
        do {
            try await self.send(API.findFile(query: [("path", name)], about: name))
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
            return try await self.fetch(API.findFile(query: [("path", path)], about: path))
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
        let versions = try await self.list(API.listVersions(file.id, about: file.path), \.elements)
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
        let call = version.map { API.deleteVersion(file.id, $0, about: file.path) }
        do throws(FileClientError) {
            try await self.send(call ?? API.deleteVersions(file.id, about: file.path))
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
            try await self.send(API.restoreVersion(file.id, version, about: file.path))
        } catch .refused(let refusal, _) where refusal.code == "no-such-file" {
            throw .noSuchVersion(file.remotePath)
        }
    }
}
