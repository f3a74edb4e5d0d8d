import APIDocuments
import Catalog
import ClusterClient
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives

/// Share links: HTML pages for browsers, and raw content for other clients.
///
/// A request through a link acts as the link's creator, restricted to the shared item and its
/// descendants.
///
/// Anybody who has the URL gets here, so two more rules apply. A refused lookup becomes a plain
/// 404, which reveals nothing about the creator's permissions. And a link with a download limit
/// offers nothing that shows content without being counted: see `hasPreviews`.
extension WebUI {
    /// What selects the call of a link, besides the method. Tests require that each of these either
    /// moves no content, or ends with a revocation.
    package static let linkParameters = ShareLinkRequest.knownParameters.map {
        String(repairing: $0)
    }
    private static let childrenPerPage = 1_000
    /// After this long without a signature for a redirect, the edge sends the file itself.
    private static let signingTimeout: Duration = .seconds(1)

    func respond(toLink exchange: APIExchange) async throws -> Download? {
        let request = ShareLinkRequest(exchange.head)
        guard let visitor = try await self.authorize(request, exchange) else { return nil }
        let (found, link) = (visitor.holder.opened, visitor.holder.opened.link)
        let opened = ShareLinkVisit(
            exchange: exchange, request: request, drives: visitor.drives, link: link,
            subject: found.subject, creatorName: found.creatorName)
        switch (exchange.head.method, link.options.role) {
        case (.get, .editor) where request["text"] == "",
            (.put, .editor) where request["text"] == "":
            try await self.editText(opened)
        // This comes before the general `GET`: a file request never shows the folder's items.
        case (.get, .uploader), (.head, .uploader):
            try await self.checkAcceptsUploads(opened)
            await Self.respond(self.uploadPage(of: opened).fileRequest(at: request.root), exchange)
            self.count(LinkVisits(views: 1), opened)
        case (.get, _) where request["relay"] != nil: try await self.openRelay(opened)
        case (.get, _), (.head, _): return try await self.open(opened)
        case (.post, .uploader), (.post, .editor):
            try await self.checkAcceptsUploads(opened)
            try await self.receiveFiles(opened)
        case (.put, .uploader) where request["upload"] != nil:
            try await self.receiveResumably(opened)
        default:
            throw Refusal.methodNotAllowed(
                but: link.options.role == .viewer ? "GET, HEAD" : "GET, HEAD, POST")
        }
        return nil
    }

    static let linkNotFound = Refusal(
        .noSuchKey,
        "This link has expired, was deleted, or is incomplete. Ask the sender for a new link"
    )
    private static let fileNotFound = Refusal(
        .noSuchKey, "This file isn't in the shared folder. It may have been moved or deleted")

    /// Runs `work`, and replaces any `DriveRefusal` with one that doesn't reveal the reason.
    func hidingRefusals<Value>(
        as refusal: Refusal = Self.linkNotFound, _ work: () async throws -> Value
    ) async throws -> Value {
        do { return try await work() } catch is DriveRefusal { throw refusal }
    }

    /// Returns the file of an editing call. An editor names it by `item` after its first read,
    /// since a path may come to mean another file. The link's scope applies to both alike.
    private func editedFile(of opened: ShareLinkVisit) throws -> ItemPath {
        if let text = opened.request["item"] {
            guard let number = ItemNumber(text: text) else { throw Self.fileNotFound }
            return ItemPath(from: number)
        }
        guard let names = opened.request.names else { throw Self.fileNotFound }
        return ItemPath(from: opened.link.item.number, names)
    }

    /// Answers `GET ?text` and `PUT ?text`, which are those of `/v1/files/{id}/text`.
    private func editText(_ opened: ShareLinkVisit) async throws {
        let (item, request, exchange) = (opened.link.item, opened.request, opened.exchange)
        let path = try self.editedFile(of: opened)
        guard opened.link.hasPreviews else { throw DriveRefusal.forbidden }
        guard exchange.head.method == .put else {
            return await Self.send(
                try await opened.openText(at: path, in: item.drive).json, exchange)
        }
        let saved = try await opened.saveText(at: path, in: item.drive) { request[$0] }
        await Self.send(saved.json, exchange)
    }

    private func open(_ opened: ShareLinkVisit) async throws -> Download? {
        let (link, request, exchange) = (opened.link, opened.request, opened.exchange)
        guard var names = request.names else { throw Self.fileNotFound }
        // In `/s/SECRET/a.pdf?thumbnail&page=named`, the last name is only for the browser's PDF
        // viewer, which would otherwise show the secret as the title.
        let isNamed = request.action == .thumbnail && request["page"] == "named"
        if isNamed { names = Array(names.dropLast()) }
        let found: FoundItem
        do {
            let path = ItemPath(from: link.item.number, names)
            found = try await opened.drive.verdicts.find(path)
        } catch is DriveRefusal {
            guard let path = request.pathWithoutPunctuation else { throw Self.fileNotFound }
            await Self.redirect(to: path, exchange)
            return nil
        }
        guard found.located.isPresent else {
            exchange.denial = .link(.itemDeleted)
            throw Self.linkNotFound
        }
        // If the virus scanner withholds the file, only its page is served, which explains that.
        // Any other request fails here, before it can send content or count as a download.
        if request.action != nil || request["detect"] != nil
            || (request.client != .browser && request.client != .robot)
        {
            try found.scan?.requireReadable()
        }
        if request.action == .thumbnail, link.hasPreviews, let page = request["page"] {
            return try await PDFPageResponse.serve(
                isNamed ? "all" : page, of: found, in: link.item.drive, for: opened.subject,
                opened.drives, to: exchange)
        }
        switch request.action {
        case _ where request["detect"] != nil && link.hasPreviews:
            let text = try await self.readText(found, opened)
            await Self.send(EncodingDocument(of: text).json, exchange)
        case .thumbnail where !found.item.isFolder:
            return try await self.thumbnail(of: found.item, opened)
        case nil where request.client == .browser || request.client == .robot,
            _ where request.client == .robot && !link.hasPreviews:
            try await self.sendPage(of: found, opened)
            if names.isEmpty, request["after"] == nil { self.count(LinkVisits(views: 1), opened) }
        case .download, .show, .thumbnail, nil:
            return try await self.countingDownload(of: opened) {
                try await self.sendContent(of: found, opened)
            }
        }
        return nil
    }

    /// Opens the WebSocket over which the editors of a file exchange their changes.
    private func openRelay(_ opened: ShareLinkVisit) async throws {
        let (link, exchange) = (opened.link, opened.exchange)
        // Any page can open a WebSocket, and the browser may add the cookie for the password.
        if let origin = exchange.head.headers.text("origin"), !exchange.isOwnOrigin(origin) {
            throw Refusal(.crossSite, "WebSocket connections from \(origin) are not allowed")
        }
        guard link.options.role == .editor, link.hasPreviews else {
            throw Refusal(.role, "This link doesn't allow editing")
        }
        try await self.hidingRefusals(as: Self.fileNotFound) {
            let found = try await opened.drive.find(self.editedFile(of: opened))
            try await RelaySocket.open(
                DriveItem(found.item.number, in: link.item.drive),
                as: RelayMember(name: "Visitor", user: nil), for: opened, self.gateway)
        }
    }

    /// Counts a response that was sent, unless it went to a chat's or a search engine's robot.
    private func count(_ visits: LinkVisits, _ opened: ShareLinkVisit) {
        let (link, exchange) = (opened.link, opened.exchange)
        guard exchange.hasBegunContent, opened.request.client != .robot else { return }
        opened.drives.traffic.add(visits, to: link.token, in: link.item.drive, on: exchange.loop)
    }

    /// Returns a file's download, or sends a folder as an archive.
    private func sendContent(of found: FoundItem, _ opened: ShareLinkVisit) async throws
        -> Download?
    {
        let (drive, subject) = (opened.link.item.drive, opened.subject)
        let (request, exchange) = (opened.request, opened.exchange)
        guard let sums = found.item.sums else {
            if await self.offerURL(of: found.item, opened) { return nil }
            let maxAge = self.urls.publicMaxAge(of: opened.link, until: opened.link.expires)
            if maxAge != nil, request.action == nil {
                // A browser gets a page from the same URL.
                exchange.extendHeaders { $0.addChecked("Vary", "Accept") }
            }
            return try FileResponse.download(
                found, in: drive, for: opened, isDownload: request.action != .show,
                mayCompress: true, publicMaxAge: maxAge)
        }
        if sums.files <= ZipDownload.fileLimit(in: exchange.memory) {
            try await FolderResponse.serveZip(
                of: found.located, in: drive, for: subject, opened.drives, to: exchange)
        } else if opened.link.options.maxDownloads == nil {
            try await FolderResponse.serveTar(
                of: found.located, in: drive, for: subject, opened.drives, to: exchange)
        } else {
            // A tar archive has no length that a download limit could count.
            throw Refusal(
                .conflict, code: "too-large", "This folder is too large to download at once")
        }
        // `FileResponse` counts the downloads of files.
        self.count(LinkVisits(downloads: 1), opened)
        return nil
    }

    /// Offers a signed URL for a download, and returns whether the visitor was sent there. An
    /// embedded file stays here, because a player would keep its URL for more than an hour.
    private func offerURL(of item: Item, _ opened: ShareLinkVisit) async -> Bool {
        let (link, exchange) = (opened.link, opened.exchange)
        guard link.isPublic, opened.request.action != .show, let version = item.file?.head.version
        else { return false }
        return await exchange.offer(with: Self.headers(exchange)) {
            let path = DriveURLs.path(of: item.number, version, in: link.item.drive)
            do {
                let deadline = exchange.loop.now + Self.signingTimeout
                return try await self.urls.sign(path, for: link, deadline: deadline)
                    + "&download=true"
            } catch { return nil }
        }
    }

    private func sendPage(of found: FoundItem, _ opened: ShareLinkVisit) async throws {
        let (link, request, exchange) = (opened.link, opened.request, opened.exchange)
        let item = found.item
        // Downloads in progress can still resume, but no button on a page would work.
        guard !link.isUsedUp || link.options.role == .editor else {
            throw Self.downloadLimitReached
        }
        let urls = request.urls
        let url = urls.last ?? request.root
        var page = await self.page(self.name(of: item, opened), of: opened)
        page.folders = try await self.folders(above: request.names ?? [], urls, opened)
        page.cacheOrigin = self.cacheOrigin(for: link, exchange)
        page.isEditable = link.options.role == .editor
        if let verdict = found.scan?.blockingVerdict {
            return await Self.respond(page.file(item, withheldFor: verdict), exchange)
        }
        guard item.isFolder else {
            if link.hasChatImage {
                page.image = ShareLinkPage.thumbnailURL(of: item, at: url, .medium).map(
                    exchange.url)
            }
            let view = link.hasPreviews ? item.format.viewer : nil
            let text =
                (view == .text || view == .markdown || view == .table) && request.client == .browser
                ? try await self.readText(found, opened).map { ShareLinkPage.Text($0, of: item) }
                : nil
            return await Self.respond(
                page.file(item, at: url, view: view, text: text), exchange,
                embedding: page.cacheOrigin)
        }
        let after = request["after"].flatMap { Base64.decodeForURL($0) }
            .flatMap { CatalogLimits.itemKeyBytes.contains($0.count) ? $0 : nil }
        let children = try await self.hidingRefusals {
            try await opened.drive.page(
                of: ItemPath(from: item.number), after: after, limit: Self.childrenPerPage)
        }
        if link.hasChatImage {
            page.image = ShareLinkPage.coverURL(of: children, at: url, .medium).map(exchange.url)
        }
        let body = page.folder(
            children, at: url, hasPreviews: link.hasPreviews,
            acceptsUploads: link.options.role == .editor && urls.count == 1)
        await Self.respond(body, exchange, embedding: page.cacheOrigin)
    }

    /// Returns the origin of the visitor's cache node, if the link's page should load files from
    /// it.
    ///
    /// Only a public link qualifies. The node learns the link's secret, so the link must allow no
    /// uploads. The node also couldn't cache a link with a download limit, and wouldn't get the
    /// cookie for a password.
    private func cacheOrigin(for link: ShareLink, _ exchange: APIExchange) -> String? {
        guard link.isPublic, let origin = exchange.downloadOrigin(for: .linkPage) else {
            return nil
        }
        // Browsers block mixed content.
        return exchange.isSecure && !origin.hasPrefix("https:") ? nil : origin
    }

    /// A team's first drive goes by the team's display name.
    private func name(of item: Item, _ opened: ShareLinkVisit) async -> String {
        guard item.number == .root else { return item.name.description }
        let drive = opened.link.item.drive.text
        guard let team = UserName(drive) else { return drive }
        do { return try await opened.query(TeamQuery(team)).title } catch { return drive }
    }

    /// Returns the breadcrumbs from the shared item to the parent of a path.
    private func folders(
        above path: [ItemName], _ urls: [String], _ opened: ShareLinkVisit
    ) async throws -> [ShareLinkPage.Folder] {
        guard !path.isEmpty else { return [] }
        let top = try await self.hidingRefusals {
            try await opened.drive.find(ItemPath(from: opened.link.item.number))
        }
        let names = [await self.name(of: top.item, opened)] + path.dropLast().map(\.description)
        return zip(names, urls).map { ShareLinkPage.Folder(name: $0, url: $1) }
    }

    // MARK: Previews

    /// Reads the beginning of a file as text. Returns `nil` for binary content.
    private func readText(_ found: FoundItem, _ opened: ShareLinkVisit) async throws -> DecodedText?
    {
        let encoding = opened.request["encoding"].flatMap { TextEncoding(label: $0.utf8) }
        return try await opened.drive.text(
            of: found, as: encoding, reserving: opened.exchange.memory, on: opened.exchange.loop)
    }

    private func thumbnail(of file: Item, _ opened: ShareLinkVisit) async throws -> Download {
        guard opened.link.hasPreviews else {
            throw Refusal(.noSuchKey, "This file has no thumbnail")
        }
        let size = opened.request["size"].flatMap { ThumbnailSize(name: $0) } ?? .small
        return try await self.hidingRefusals {
            try await FileResponse.thumbnail(
                of: ItemPath(from: file.number), size, version: nil, in: opened.link.item.drive,
                for: opened, maxAge: 86_400)
        }
    }

    static func respond(
        _ page: [UInt8], _ exchange: APIExchange, embedding origin: String? = nil
    ) async {
        var headers = Self.headers(exchange, origin.map { Self.policy(connectingTo: [$0]) })
        headers.addChecked("Cache-Control", "private, no-cache")
        headers.addChecked("Content-Type", "text/html; charset=utf-8")
        await exchange.respond(.ok, headers, body: page)
    }
}

extension ShareLink {
    /// A preview reveals the content, so it would bypass a download limit.
    fileprivate var hasPreviews: Bool { self.options.maxDownloads == nil }
    /// Whether a chat may show a thumbnail, which it does to everybody in the conversation.
    fileprivate var hasChatImage: Bool { self.hasPreviews && self.password == nil }
}
