import Catalog
import Cryptography
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives

/// Shared links: HTML pages for browsers, and raw content for other clients.
///
/// A request through a link acts as the link's creator, restricted to the shared item and its
/// descendants.
extension WebUI {
    private static let childrenPerPage = 1_000
    /// Bounds the response to an upload, which lists every file.
    private static let maxFilesPerForm = 10_000
    private static let maxPasswordFormBytes: UInt64 = 8 << 10

    func respond(toLink exchange: APIExchange) async throws(Refusal) {
        let segments = exchange.head.path.dropFirst(Self.linkPrefix.count)
            .split(separator: UInt8(ascii: "/"))
        guard let secret = segments.first.map({ String(decoding: $0, as: UTF8.self) }) else {
            throw Self.linkNotFound
        }
        let found = try await self.hidingRefusals { () async throws(DriveError) in
            try await self.drives.link(
                secret, address: exchange.auditAddress(exchange.clientAddress),
                deadline: exchange.deadline)
        }
        guard let opened = found else { throw Self.linkNotFound }
        let link = opened.link
        if let password = link.password,
            !LinkCookie.isPresented(by: exchange.head, for: password, link)
        {
            return try await self.promptForPassword(password, of: link, secret, exchange)
        }
        self.drives.requireLink(link, secret: secret)
        let root = "/s/\(secret)"
        if exchange.head.method == .post, link.terms.role != .viewer {
            try await self.checkAcceptsUploads(opened, exchange)
            return try await self.receiveFiles(opened, at: root, exchange)
        }
        guard exchange.head.method == .get || exchange.head.method == .head else {
            throw .methodNotAllowed(but: "GET, HEAD")
        }
        if link.terms.role == .uploader {
            try await self.checkAcceptsUploads(opened, exchange)
            return await Self.respond(Self.uploadPage(of: link).uploadForm(), exchange)
        }
        var names: [ItemName] = []
        for segment in segments.dropFirst() {
            guard let bytes = PercentCoding.decode(segment),
                let text = String(validating: bytes, as: UTF8.self), let name = ItemName(text)
            else { throw Refusal(.noSuchKey, "This file doesn't exist") }
            names.append(name)
        }
        try await self.open(opened, ItemPath(from: link.item.number, names), at: root, exchange)
    }

    private static let linkNotFound = Refusal(
        .noSuchKey,
        "This link has expired, was deleted, or is incomplete. Ask the sender for a new link"
    )

    private func hidingRefusals<Value>(
        _ work: () async throws(DriveError) -> Value
    ) async throws(Refusal) -> Value {
        do throws(DriveError) { return try await work() } catch {
            switch error {
            case .refused: throw Self.linkNotFound
            case .access(let failure): throw Refusal(of: failure)
            }
        }
    }

    private func open(
        _ opened: DriveAccess.OpenedLink, _ path: ItemPath, at root: String,
        _ exchange: APIExchange
    ) async throws(Refusal) {
        let (link, subject) = (opened.link, opened.subject)
        let drive = link.item.drive
        let found = try await self.hidingRefusals { () async throws(DriveError) in
            try await self.drives.find(
                path, in: drive, for: subject, withBytes: true, deadline: exchange.deadline)
        }
        guard found.place.isPresent else { throw Self.linkNotFound }
        let isBrowser = exchange.head.acceptsHTML
        let query = exchange.head.query.map { String(decoding: $0, as: UTF8.self) }
        if query?.hasPrefix("archive") == true, found.item.isFolder {
            return try await self.countingDownload(by: link, exchange) { () async throws(Refusal) in
                try await FolderResponse.serveZip(
                    of: found.place, in: drive, for: subject, self.drives, to: exchange)
            }
        }
        // A preview reveals the content, so it would bypass a download limit.
        let hasPreview = link.terms.maxDownloads == nil
        if link.password == nil, link.terms.maxDownloads == nil {
            exchange.allowReuse(
                until: link.expires, tags: [.drive(drive), .user(link.creator)], age: .current)
        }
        if !found.item.isFolder, hasPreview, query?.hasPrefix("thumbnail=") == true {
            return try await self.sendThumbnail(of: found.item, opened, exchange)
        }
        if !found.item.isFolder, !isBrowser || query != nil {
            return try await self.countingDownload(by: link, exchange) { () async throws(Refusal) in
                try await FileResponse.serve(
                    found, in: drive, for: subject, of: self.drives, to: exchange,
                    isDownload: query?.hasPrefix("show") != true, mayCompress: true)
            }
        }
        // Downloads in progress can still resume above, but no button on a page would work.
        guard !link.isUsedUp || link.terms.role == .editor else { throw Self.downloadLimitReached }
        let urls = Self.urls(along: path, at: root)
        let page = LinkPage(
            title: Self.name(of: found.item, in: drive), origin: "Shared by \(link.creator.text)",
            folders: try await self.folders(above: path, urls, opened, exchange),
            cacheOrigin: self.cacheOrigin(for: link, exchange))
        let url = urls.last ?? root
        guard found.item.isFolder else {
            let view = hasPreview ? FileType(of: found.item).preview : nil
            let text =
                view == .text || view == .markdown
                ? try await self.readText(found, opened, exchange) : nil
            return await Self.respond(
                page.file(found.item, at: url, view: view, text: text), exchange,
                embedding: page.cacheOrigin)
        }
        let children = try await self.hidingRefusals { () async throws(DriveError) in
            try await self.drives.drive(drive, for: subject, deadline: exchange.deadline)
                .page(of: ItemPath(from: found.item.number), limit: Self.childrenPerPage)
        }
        let body = page.folder(
            children, at: url, hasThumbnails: hasPreview,
            acceptsUploads: link.terms.role == .editor && path.names.isEmpty)
        await Self.respond(body, exchange, embedding: page.cacheOrigin)
    }

    /// Returns the visitor's cache node, if the link's page should name it. The node learns the
    /// link, so that must allow no uploads. It couldn't cache a link with a download limit, and
    /// wouldn't get the cookie for a password.
    private func cacheOrigin(for link: DriveLink, _ exchange: APIExchange) -> String? {
        guard link.terms.role == .viewer, link.password == nil, link.terms.maxDownloads == nil,
            let origin = exchange.nearestCache(in: self.drives.objects.metadata.cluster)
        else { return nil }
        // Browsers block mixed content.
        return exchange.isSecure && !origin.hasPrefix("https:") ? nil : origin
    }

    private static func name(of item: Item, in drive: BucketName) -> String {
        item.number == .root ? drive.text : item.name.description
    }

    /// Returns the breadcrumbs from the shared item to the parent of `path`.
    private func folders(
        above path: ItemPath, _ urls: [String], _ opened: DriveAccess.OpenedLink,
        _ exchange: APIExchange
    ) async throws(Refusal) -> [LinkPage.Folder] {
        guard !path.names.isEmpty else { return [] }
        let drive = opened.link.item.drive
        let top = try await self.hidingRefusals { () async throws(DriveError) in
            try await self.drives.find(
                ItemPath(from: opened.link.item.number), in: drive, for: opened.subject,
                deadline: exchange.deadline)
        }
        let names = [Self.name(of: top.item, in: drive)] + path.names.dropLast().map(\.description)
        return zip(names, urls).map { LinkPage.Folder(name: $0, url: $1) }
    }

    // MARK: Previews

    private static let maxTextBytes: UInt64 = 256 << 10

    /// Reads the beginning of a file as text. Returns `nil` for binary content.
    private func readText(
        _ found: FoundItem, _ opened: DriveAccess.OpenedLink, _ exchange: APIExchange
    ) async throws(Refusal) -> LinkPage.Text? {
        let drive = opened.link.item.drive
        guard let object = found.object else { return nil }
        self.drives.reads.note(found.item, in: drive, by: opened.subject, on: exchange.loop)
        var bytes: [UInt8] = []
        do throws(AccessError) {
            let reader = try await self.drives.objects.read(
                object, in: drive, on: exchange.loop, deadline: exchange.deadline)
            reader.restrict(to: 0..<Self.maxTextBytes)
            while let next = try await reader.next() { bytes += next }
        } catch { throw Refusal(of: error) }
        return LinkPage.Text(bytes, isComplete: object.head.size <= Self.maxTextBytes)
    }

    /// Sends a file's thumbnail for a folder listing.
    private func sendThumbnail(
        of file: Item, _ opened: DriveAccess.OpenedLink, _ exchange: APIExchange
    ) async throws(Refusal) {
        let drive = opened.link.item.drive
        let thumbnail = try await self.hidingRefusals { () async throws(DriveError) in
            try await self.drives.thumbnail(
                of: ItemPath(from: file.number), in: drive, for: opened.subject,
                on: exchange.loop, deadline: exchange.deadline)
        }
        guard let thumbnail else {
            throw Refusal(.noSuchKey, "This file has no thumbnail")
        }
        var response = ObjectResponse()
        response.defaultMaxAge = 86_400
        try await response.serve(thumbnail, in: drive, of: self.drives.objects, to: exchange)
    }

    private static func respond(
        _ page: [UInt8], _ exchange: APIExchange, embedding origin: String? = nil
    ) async {
        var headers = Self.headers(exchange, origin.map { Self.policy(connectingTo: [$0]) })
        headers.addChecked("Cache-Control", "private, no-cache")
        headers.addChecked("Content-Type", "text/html; charset=utf-8")
        await exchange.respond(.ok, headers, body: page)
    }

    // MARK: Uploads

    /// Throws `linkNotFound` if the link can no longer be used to upload.
    private func checkAcceptsUploads(
        _ opened: DriveAccess.OpenedLink, _ exchange: APIExchange
    ) async throws(Refusal) {
        let item = opened.link.item
        let preflight = try await self.hidingRefusals { () async throws(DriveError) in
            try await self.drives.query(
                UploadPreflightQuery(
                    for: 0, at: ItemPath(from: item.number), in: item.drive, by: opened.subject),
                deadline: exchange.deadline)
        }
        guard preflight.refusal == nil || preflight.refusal == .quotaExceeded else {
            throw Self.linkNotFound
        }
    }

    /// Stores the files of an upload form. The response reveals nothing about the folder's content.
    private func receiveFiles(
        _ opened: DriveAccess.OpenedLink, at root: String, _ exchange: APIExchange
    ) async throws(Refusal) {
        guard let files = FormFiles(exchange) else {
            throw Refusal(.invalidRequest, "Upload files as multipart/form-data")
        }
        var names: [String] = []
        var refusal: Refusal?
        do throws(BodyError) {
            while refusal == nil, let text = try await files.nextFile() {
                // An empty file input submits a part with an empty file name.
                guard
                    let name = text.splitBytes(separator: "/").last?.splitBytes(separator: "\\")
                        .last
                else { continue }
                guard names.count < Self.maxFilesPerForm else {
                    throw .malformed("Upload at most \(Self.maxFilesPerForm) files at a time")
                }
                refusal = await self.store(files, named: String(name), opened, exchange)
                names.append(String(name))
            }
        } catch {
            if case .malformed(let reason) = error { throw Refusal(.invalidRequest, reason) }
            throw files.refusal ?? Refusal(of: error)
        }
        if let refusal { throw files.refusal ?? refusal }
        await Self.respond(
            Self.uploadPage(of: opened.link).received(names, at: root), exchange)
    }

    private static func uploadPage(of link: DriveLink) -> LinkPage {
        LinkPage(title: "Upload files", origin: "Requested by \(link.creator.text)")
    }

    /// Stores one file. Returns the refusal, or `nil` on success.
    private func store(
        _ file: FormFiles, named text: String, _ opened: DriveAccess.OpenedLink,
        _ exchange: APIExchange
    ) async -> Refusal? {
        guard let name = ItemName(text) else {
            return Refusal(.invalidRequest, ItemName.error(in: text))
        }
        let item = opened.link.item
        let upload = DriveAccess.Upload(
            to: ItemPath(from: item.number, [name]), in: item.drive, by: opened.subject)
        do throws(DriveError) {
            _ = try await self.drives.store(
                file, upload, on: exchange.loop, deadline: exchange.deadline)
            return nil
        } catch {
            let refusal = Self.refusalForVisitor(error)
            return refusal.status == .notFound ? Self.linkNotFound : refusal
        }
    }

    /// Converts an upload's error without revealing the state of the drive or its trash.
    private static func refusalForVisitor(_ error: DriveError) -> Refusal {
        switch error {
        case .access(let error): Refusal(of: error)
        case .refused(.forbidden): Refusal(.forbidden)
        case .refused(.quotaExceeded), .refused(.trashFull):
            Refusal(.quotaExceeded, "There's no space for this file. Contact the link's sender")
        case .refused(.locked):
            Refusal(.locked, code: "locked", "The file or its folder is locked. Try again later")
        case .refused: Self.linkNotFound
        }
    }

    /// Returns the URLs of the shared item and of each component of `path`.
    private static func urls(along path: ItemPath, at root: String) -> [String] {
        var urls = [root]
        for name in path.names {
            let segment = String(decoding: PercentCoding.encode(name.utf8), as: UTF8.self)
            urls.append("\(urls[urls.count - 1])/\(segment)")
        }
        return urls
    }

    // MARK: Passwords

    private func promptForPassword(
        _ record: PasswordRecord, of link: DriveLink, _ secret: String, _ exchange: APIExchange
    ) async throws(Refusal) {
        var isWrong = false
        if exchange.head.method == .post {
            let password = try await Self.password(in: exchange)
            // A cache node could state another client for every guess.
            let verdict = await self.drives.linkPasswords.check(
                password, record, of: link,
                from: exchange.cacheNode?.address ?? exchange.clientAddress)
            switch verdict {
            case .right(let key):
                return await Self.redirect(to: "/s/\(secret)", exchange) { headers in
                    headers.addChecked(
                        "Set-Cookie",
                        LinkCookie.header(key, link, isSecure: exchange.isSecure))
                }
            case .mustWait(let seconds): throw .tooManyPasswords(waitSeconds: seconds)
            case .wrong: isWrong = true
            }
        }
        var headers = Self.headers(exchange)
        headers.addChecked("Cache-Control", "no-store")
        headers.addChecked("Content-Type", "text/html; charset=utf-8")
        await exchange.respond(
            isWrong ? .forbidden : .ok, headers,
            body: LinkPage(title: "Password").passwordForm(isWrong: isWrong))
    }

    private static func password(in exchange: APIExchange) async throws(Refusal) -> String {
        let body = ExchangeBody(exchange, limitBytes: Self.maxPasswordFormBytes)
        var form: [UInt8] = []
        while true {
            let next: [UInt8]
            do throws(BodyError) {
                next = try await body.next(upTo: Int(Self.maxPasswordFormBytes))
            } catch { throw body.refusal ?? Refusal(of: error) }
            if next.isEmpty { break }
            form += next
        }
        // Form encoding writes a space as a plus sign.
        let plain = form.map { $0 == UInt8(ascii: "+") ? UInt8(ascii: " ") : $0 }
        let parameter = QueryParameter.split(plain[...]).first {
            $0.name.elementsEqual("password".utf8)
        }
        let value = parameter.flatMap { PercentCoding.decode($0.value ?? []) }
        return String(decoding: value ?? [], as: UTF8.self)
    }
}

/// The cookie that proves that a browser has supplied a link's password. It holds the scrypt
/// output, so verifying it takes only one SHA-256.
private enum LinkCookie {
    private static func name(of link: DriveLink) -> String {
        "holdfast-link-\(Hex.encode(link.token.sha256.prefix(8)))"
    }

    static func header(_ key: [UInt8], _ link: DriveLink, isSecure: Bool) -> String {
        "\(self.name(of: link))=\(Hex.encode(key)); Path=/s/; HttpOnly; SameSite=Lax"
            + (isSecure ? "; Secure" : "")
    }

    static func isPresented(
        by head: RequestHead, for password: PasswordRecord, _ link: DriveLink
    ) -> Bool {
        let root = self.name(of: link) + "="
        let value = head.headers.text("cookie")?.split(separator: ";")
            .map { $0.drop { $0 == " " } }.first { $0.hasPrefix(root) }
        guard let key = value.flatMap({ Hex.decode(String($0.dropFirst(root.utf8.count))) })
        else { return false }
        return ConstantTime.equal(SHA256.hash(key), password.sha256)
    }
}
