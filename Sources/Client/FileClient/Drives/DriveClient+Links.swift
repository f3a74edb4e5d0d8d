import Formats
import HTTPSyntax

/// A public link to a file or folder in a drive.
package struct SharedLink: Equatable, Sendable {
    package let id: String
    /// The label that its creator chose.
    package let label: String
    package let createdBy: String
    /// The creation time, as formatted by the edge.
    package let created: String
    /// The expiry time, or `nil` if the link never expires.
    package let expires: String?
    package let hasPassword: Bool
    /// Either `viewer`, or `uploader` for a file request.
    package let role: String
    package let downloads: Int
    /// The download limit, or `nil` if there is none.
    package let maxDownloads: Int?
    /// The reason why the link doesn't work, or `nil` if it is active.
    package let problem: String?

    init?(_ value: JSONValue) {
        guard let id = value["id"]?.text else { return nil }
        self.id = id
        self.label = value["label"]?.text ?? ""
        self.createdBy = value["created_by"]?.text ?? ""
        self.created = value["created_at"]?.text ?? ""
        self.expires = value["expires_at"]?.text
        self.hasPassword = value["password"] == .bool(true)
        self.role = value["role"]?.text ?? "\(ShareRole.viewer)"
        self.downloads = value["downloads"]?.integer(as: Int.self) ?? 0
        self.maxDownloads = value["max_downloads"]?.integer(as: Int.self)
        self.problem = value["detail"]?.text
    }
}

/// The settings of a new link, or the changes to an existing one.
package struct SharedLinkOptions: Sendable {
    /// The lifetime from now, or `nil` for a link that never expires.
    package var expiresInSeconds: Int64?
    package var password: String?
    package var label: String?
    /// The heading that the visitors of a file request see.
    package var title: String?
    /// Whether the link is a file request: visitors can upload to the folder, but not see it.
    package var collectsFiles = false
    /// The download limit, or `nil` if there is none.
    package var maxDownloads: Int?

    /// The allowed lifetimes in seconds: up to ten years.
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
        if let title = self.title { members.append(.init("title", .text(title))) }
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
    /// Creates a link and returns its URL. A retry after a lost response may leave a second link.
    package func link(
        to file: DriveFile, _ terms: SharedLinkOptions
    ) async throws(FileClientError) -> String {
        try await self.linkURL(from: ["files", file.id, "links"], terms.document, to: file)
    }

    /// Returns the URL of an existing link, or `nil` if the item has no link with this ID.
    package func url(
        ofLink id: String, to file: DriveFile
    ) async throws(FileClientError) -> String? {
        guard try await self.links(to: file).contains(where: { $0.id == id }) else { return nil }
        return try await self.linkURL(
            from: ["files", file.id, "links", id, "reveal"], nil, to: file)
    }

    private func linkURL(
        from endpoint: [String], _ document: JSONValue?, to file: DriveFile
    ) async throws(FileClientError) -> String {
        let response = try await self.send(.post, endpoint, document, about: file.path)
        guard let path = JSONValue(response.body)?["path"]?.text, path.utf8.first == .slash else {
            throw .malformedResponse(subject: file.path)
        }
        return "\(response.edge)\(path)"
    }

    /// Returns the links to a file or folder, including inactive ones.
    package func links(to file: DriveFile) async throws(FileClientError) -> [SharedLink] {
        let response = try await self.send(.get, ["files", file.id, "links"], about: file.path)
        return try Self.list("links", in: response, about: file.path, SharedLink.init)
    }

    /// Updates a link without changing its URL. Options that are not set keep their values.
    ///
    /// - Returns: `false` if the item has no link with this ID.
    package func change(
        link id: String, to file: DriveFile, _ terms: SharedLinkOptions
    ) async throws(FileClientError) -> Bool {
        guard try await self.links(to: file).contains(where: { $0.id == id }) else { return false }
        _ = try await self.send(
            .patch, ["files", file.id, "links", id], terms.document, about: file.path)
        return true
    }

    /// Revokes a link. Returns `false` if the item has no link with this ID.
    package func revoke(
        link id: String, to file: DriveFile
    ) async throws(FileClientError) -> Bool {
        guard try await self.links(to: file).contains(where: { $0.id == id }) else { return false }
        // A retry after a lost response finds the link already gone.
        _ = try await self.send(
            .delete, ["files", file.id, "links", id], about: file.path, accepting: [.notFound])
        return true
    }
}
