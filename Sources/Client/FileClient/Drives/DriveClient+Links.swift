import Formats
import HTTPSyntax

/// A link that opens a file or folder of a drive to everyone who has it.
package struct DriveLink: Equatable, Sendable {
    package let id: String
    /// What its maker knows it by.
    package let label: String
    package let createdBy: String
    /// As the edge wrote it.
    package let created: String
    /// Nil: when it is revoked.
    package let expires: String?
    package let hasPassword: Bool
    /// `viewer`, or `uploader` for a link that collects files.
    package let role: String
    package let downloads: Int
    /// Nil: no limit.
    package let maxDownloads: Int?
    /// Why the link doesn't work; nil: it does.
    package let problem: String?

    init?(_ value: JSONValue) {
        guard let id = value["id"]?.text else { return nil }
        self.id = id
        self.label = value["label"]?.text ?? ""
        self.createdBy = value["created_by"]?.text ?? ""
        self.created = value["created_at"]?.text ?? ""
        self.expires = value["ends_at"]?.text
        self.hasPassword = value["password"] == .bool(true)
        self.role = value["role"]?.text ?? "\(ShareRole.viewer)"
        self.downloads = value["downloads"]?.integer(as: Int.self) ?? 0
        self.maxDownloads = value["max_downloads"]?.integer(as: Int.self)
        self.problem = value["detail"]?.text
    }
}

/// What a link into a drive asks for and allows, or what of it changes.
package struct DriveLinkTerms: Sendable {
    /// From now on; nil: until it is revoked.
    package var expiresInSeconds: Int64?
    package var password: String?
    package var label: String?
    /// Whether visitors add files to a folder, and see nothing of it.
    package var collectsFiles = false
    /// How often files can be downloaded; nil: no limit.
    package var maxDownloads: Int?

    /// Ten years at most.
    package static let expiresRange: ClosedRange<Int64> = 1...(10 * 365 * 86_400)
    package static let downloadsRange = 1...1_000

    package init() {}

    var document: JSONValue {
        var members: [JSONValue.Member] = []
        if let seconds = self.expiresInSeconds {
            members.append(.init("lifetime_seconds", .integer(seconds)))
        }
        if let password = self.password { members.append(.init("password", .text(password))) }
        if let label = self.label { members.append(.init("label", .text(label))) }
        if self.collectsFiles {
            members.append(.init("role", .text(ShareRole.uploader.rawValue)))
        }
        if let downloads = self.maxDownloads {
            members.append(.init("max_downloads", .integer(downloads)))
        }
        return .object(members)
    }
}

extension DriveClient {
    /// Makes a link and returns its URL, which nobody can ask for again. After a lost answer there
    /// may be a second link, whose URL nobody knows.
    package func link(
        to file: DriveFile, _ terms: DriveLinkTerms
    ) async throws(FileClientError) -> String {
        let answer = try await self.ask(
            .post, ["files", file.id, "links"], terms.document, about: file.path)
        guard let path = JSONValue(answer.body)?["path"]?.text, path.utf8.first == .slash else {
            throw .malformedAnswer(subject: file.path)
        }
        return "\(answer.edge)\(path)"
    }

    /// The links to this file or folder, with those that don't work any more.
    package func links(to file: DriveFile) async throws(FileClientError) -> [DriveLink] {
        let answer = try await self.ask(.get, ["files", file.id, "links"], about: file.path)
        return try Self.list("links", in: answer, about: file.path, DriveLink.init)
    }

    /// Changes a link, whose URL stays the same: what `terms` doesn't have stays as it is. Returns false if the
    /// file or folder has none with this id.
    package func change(
        link id: String, to file: DriveFile, _ terms: DriveLinkTerms
    ) async throws(FileClientError) -> Bool {
        guard try await self.links(to: file).contains(where: { $0.id == id }) else { return false }
        _ = try await self.ask(
            .patch, ["files", file.id, "links", id], terms.document, about: file.path)
        return true
    }

    /// Ends a link. Returns false if the file or folder has none with this id.
    package func revoke(
        link id: String, to file: DriveFile
    ) async throws(FileClientError) -> Bool {
        guard try await self.links(to: file).contains(where: { $0.id == id }) else { return false }
        // After a lost answer there may be nothing left to revoke.
        _ = try await self.ask(
            .delete, ["files", file.id, "links", id], about: file.path, accepting: [.notFound])
        return true
    }
}
