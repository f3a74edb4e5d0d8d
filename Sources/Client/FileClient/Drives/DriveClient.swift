import Formats
import HTTPSyntax
import Primitives

/// Uses drives through the files API, as the user whose session the client has.
///
/// Like every client of edges, it may send a request again after a lost answer. Each call allows
/// for that.
package struct DriveClient: Sendable {
    let edges: EdgeClient

    /// - Parameters:
    ///   - path: the words after `/v1/`.
    ///   - subject: what messages about the request name.
    ///   - accepted: refusals that the caller receives like other responses.
    func ask(
        _ method: HTTPSyntax.Method, _ path: [String], query: [(String, String)] = [],
        _ document: JSONValue? = nil, about subject: String, accepting accepted: [Status] = [],
        headers: [(name: String, value: String)] = []
    ) async throws(FileClientError) -> EdgeAnswer {
        var request = EdgeRequest(method, filesAPI: path, query: query, subject: subject)
        request.acceptedRefusals = accepted
        request.headers = headers
        if document != nil { request.headers.append(("content-type", "application/json")) }
        do throws(FileClientError) {
            return try await self.edges.fetch(request, body: document?.bytes ?? [])
        } catch .refused(let refusal, _) where refusal.status == Status.unauthorized.rawValue {
            throw .sessionEnded
        } catch {
            guard case .refused(let refusal, _) = error,
                refusal.code == "reauthentication-required",
                let password = await self.edges.askForSecret("confirm your password: ")
            else { throw error }
            try await self.reauthenticate(password: password, code: nil)
            return try await self.edges.fetch(request, body: document?.bytes ?? [])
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

    /// Gets the pages of a list one after the other, until `take` returns false.
    func pages(
        of path: [String], _ query: [(String, String)], about subject: String,
        take: (EdgeAnswer) async throws(FileClientError) -> Bool
    ) async throws(FileClientError) {
        var cursor: String?
        repeat {
            let place = cursor.map { [("cursor", $0)] } ?? []
            let answer = try await self.ask(
                .get, path, query: query + [("limit", "\(Self.pageEntries)")] + place,
                about: subject)
            guard try await take(answer) else { return }
            let next = JSONValue(answer.body)?["next_cursor"]?.text
            guard next == nil || next != cursor else { throw .malformedAnswer(subject: subject) }
            cursor = next
        } while cursor != nil
    }

    /// The members of the list `name` in an answer.
    static func list<Member>(
        _ name: String, in answer: EdgeAnswer, about subject: String,
        _ read: (JSONValue) -> Member?
    ) throws(FileClientError) -> [Member] {
        guard case .array(let values)? = JSONValue(answer.body)?[name] else {
            throw .malformedAnswer(subject: subject)
        }
        let members = values.compactMap(read)
        guard members.count == values.count else { throw .malformedAnswer(subject: subject) }
        return members
    }

    static func file(
        in answer: EdgeAnswer, about subject: String
    ) throws(FileClientError) -> DriveFile {
        guard let value = JSONValue(answer.body), let file = DriveFile(value) else {
            throw .malformedAnswer(subject: subject)
        }
        return file
    }

    /// Ends the session. Every edge refuses it within a second.
    package func signOut() async throws(FileClientError) {
        do throws(FileClientError) {
            _ = try await self.ask(.delete, ["sessions", "current"], about: "the session")
        } catch .sessionEnded {}
    }

    // MARK: - Finding

    /// The names of the drives that the user may see as a whole, their own first.
    package func names() async throws(FileClientError) -> [String] {
        let subject = "the list of drives"
        let answer = try await self.ask(.get, ["drives"], about: subject)
        return try Self.list("drives", in: answer, about: subject) { $0["name"]?.text }
    }

    /// A file or folder by its path, or by its id. Returns nil if no drive has the name that the
    /// path begins with, so that it may be one of a bucket.
    package func find(_ path: String) async throws(FileClientError) -> DriveFile? {
        do throws(FileClientError) {
            let answer = try await self.ask(.get, ["files"], query: [("path", path)], about: path)
            return try Self.file(in: answer, about: path)
        } catch .refused(let refusal, let subject) where refusal.code == "no-such-file" {
            // Edges don't say whether there is a drive that the user can't see.
            let start = path.splitBytes(separator: "/").first.map(String.init) ?? ""
            if !start.contains(":"), try await !self.names().contains(start) { return nil }
            throw .refused(refusal, subject: subject)
        }
    }

    /// The same for a path that must lead into a drive.
    package func existing(_ path: String) async throws(FileClientError) -> DriveFile {
        guard let file = try await self.find(path) else { throw .noSuchDrive(path: path) }
        return file
    }

    // MARK: - Versions

    /// The present version of a file, and those that others took the place of, the latest first.
    package func versions(of file: DriveFile) async throws(FileClientError) -> [ListedVersion] {
        let answer = try await self.ask(.get, ["files", file.id, "versions"], about: file.path)
        let key = file.remotePath.key
        let older = try Self.list("versions", in: answer, about: file.path) { value in
            value["version_id"]?.text.map { version in
                ListedVersion(
                    key: key, version: version, isLatest: false, isDeleted: false,
                    sizeBytes: value["size"].flatMap(DriveFile.size) ?? 0,
                    lastModified: value["uploaded_at"]?.text ?? "")
            }
        }
        guard let version = file.version else { return older }
        let present = ListedVersion(
            key: key, version: version, isLatest: true, isDeleted: false,
            sizeBytes: file.sizeBytes, lastModified: file.updated)
        return [present] + older
    }

    /// Permanently deletes one old version of a file, or all of them if `version` is `nil`.
    package func delete(version: String?, of file: DriveFile) async throws(FileClientError) {
        let path = ["files", file.id, "versions"] + (version.map { [$0] } ?? [])
        do throws(FileClientError) {
            _ = try await self.ask(.delete, path, about: file.path)
        } catch .refused(let refusal, _) where refusal.code == "no-such-file" && version != nil {
            throw .noSuchVersion(file.remotePath)
        }
    }

    /// Makes the bytes of an older version the present ones. The file keeps those that it has now
    /// as a version.
    package func restore(
        version: String, of file: DriveFile
    ) async throws(FileClientError) {
        do throws(FileClientError) {
            _ = try await self.ask(
                .post, ["files", file.id, "versions", version, "restore"], about: file.path)
        } catch .refused(let refusal, _) where refusal.code == "no-such-file" {
            throw .noSuchVersion(file.remotePath)
        }
    }
}
