import APIDocuments
import HTTPSyntax

/// The settings of a new link, or the changes to an existing one.
package struct ShareLinkSettings: Sendable {
    /// The lifetime from now, or `nil` for a link that never expires.
    package var expiresInSeconds: Int64?
    package var password: String?
    package var label: String?
    /// Whether the link is a file request: visitors can upload to the folder, but not see it.
    package var collectsFiles = false
    /// The download limit, or `nil` if there is none.
    package var maxDownloads: Int?
    /// How long any cache may keep a download. Zero turns that off.
    package var publicCacheSeconds: Int64?

    /// The allowed lifetimes in seconds: up to ten years.
    package static let expiresRange: ClosedRange<Int64> = 1...(10 * 365 * 86_400)
    package static let downloadsRange = 1...1_000

    package init() {}

    /// The settings that aren't set are left out, since a null would reset them.
    var document: Requests.ShareLink {
        Requests.ShareLink(
            label: self.label.map(Optional.some), password: self.password.map(Optional.some),
            role: self.collectsFiles ? ShareRole.uploader.rawValue : nil,
            lifetimeSeconds: self.expiresInSeconds.map { .some(UInt64(clamping: $0)) },
            maxDownloads: self.maxDownloads.map { .some(UInt64(clamping: $0)) },
            publicCacheSeconds: self.publicCacheSeconds.map { $0 > 0 ? UInt64($0) : nil })
    }
}

extension DriveClient {
    package func rules() async throws(FileClientError) -> RulesDocument {
        try await self.get(["rules"], about: "the rules for links")
    }

    /// Passes each page of the user's links, or of everybody's, to `take` until it returns `false`.
    package func links(
        ofAllUsers isAll: Bool, only user: String?,
        take: ([ShareLinksDocument.Entry]) async throws(FileClientError) -> Bool
    ) async throws(FileClientError) {
        try await self.pages(
            of: isAll ? ["links"] : ["me", "links"], user.map { [("user", $0)] } ?? [],
            about: "list of links"
        ) { (page: ShareLinksDocument) async throws(FileClientError) in try await take(page.links) }
    }

    /// Revokes a listed link. It may be gone already.
    package func revoke(
        _ entry: ShareLinksDocument.Entry, ofAnyUser isAny: Bool
    ) async throws(FileClientError) {
        let id = entry.link.settings.id
        _ = try await self.send(
            .delete, (isAny ? [] : ["me"]) + ["links", entry.drive, id], about: "link \(id)",
            accepting: [.notFound])
    }

    /// Creates a link and returns its URL. A retry after a lost response may leave a second link.
    package func link(
        to file: FileDocument, _ options: ShareLinkSettings
    ) async throws(FileClientError) -> String {
        try await self.linkURL(from: ["files", file.id, "links"], options.document, to: file)
    }

    /// Returns the URL of an existing link, or `nil` if the item has no link with this ID.
    package func url(
        ofLink id: String, to file: FileDocument
    ) async throws(FileClientError) -> String? {
        guard try await self.has(link: id, to: file) else { return nil }
        return try await self.linkURL(
            from: ["files", file.id, "links", id, "reveal"], nil, to: file)
    }

    /// Has the server send a link by email.
    package func mail(
        link id: String, to file: FileDocument, addresses: [String]
    ) async throws(FileClientError) {
        _ = try await self.send(
            .post, ["files", file.id, "links", id, "mail"],
            Requests.LinkMail(to: StringList(addresses)), about: file.path)
    }

    private func linkURL(
        from endpoint: [String], _ document: Requests.ShareLink?, to file: FileDocument
    ) async throws(FileClientError) -> String {
        let response = try await self.send(.post, endpoint, document, about: file.path)
        let path = try response.decode(ShareLinkURLDocument.self).path
        guard path.utf8.first == .slash else { throw .malformedResponse(subject: file.path) }
        return "\(response.edge)\(path)"
    }

    /// Returns the links to a file or folder, including inactive ones.
    package func links(to file: FileDocument) async throws(FileClientError) -> [ShareLinkDocument] {
        try await self.list(["files", file.id, "links"], about: file.path)
    }

    private func has(link id: String, to file: FileDocument) async throws(FileClientError) -> Bool {
        try await self.links(to: file).contains { $0.settings.id == id }
    }

    /// Updates a link without changing its URL. Options that are not set keep their values.
    ///
    /// - Returns: `false` if the item has no link with this ID.
    package func change(
        link id: String, to file: FileDocument, _ options: ShareLinkSettings
    ) async throws(FileClientError) -> Bool {
        guard try await self.has(link: id, to: file) else { return false }
        _ = try await self.send(
            .patch, ["files", file.id, "links", id], options.document, about: file.path)
        return true
    }

    /// Revokes a link. Returns `false` if the item has no link with this ID.
    package func revoke(
        link id: String, to file: FileDocument
    ) async throws(FileClientError) -> Bool {
        guard try await self.has(link: id, to: file) else { return false }
        // A retry after a lost response finds the link already gone.
        _ = try await self.send(
            .delete, ["files", file.id, "links", id], about: file.path, accepting: [.notFound])
        return true
    }
}
