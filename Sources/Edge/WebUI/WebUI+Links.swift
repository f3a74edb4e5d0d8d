import Catalog
import Cryptography
import Formats
import DriveAccess
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives

/// What a link opens: a page for browsers, and the bytes for every other program.
///
/// A request by a link counts as one of the user who made it, for the item of the link and everything below it.
extension WebUI {
    private static let childrenPerPage = 1_000
    /// The response to an upload form lists every file.
    private static let maxFilesPerForm = 10_000
    private static let formLimitBytes: UInt64 = 8 << 10

    func respond(toLink exchange: APIExchange) async throws(Refusal) {
        let words = exchange.head.path.dropFirst(Self.linkPrefix.count)
            .split(separator: UInt8(ascii: "/"))
        guard let secret = words.first.map({ String(decoding: $0, as: UTF8.self) }) else {
            throw Self.ended
        }
        let found = try await self.asking { () async throws(DriveError) in
            try await self.drives.link(
                secret, address: exchange.request.remoteAddress.host, deadline: exchange.deadline)
        }
        guard let opened = found else { throw Self.ended }
        let link = opened.link
        if let password = link.password, !LinkProof.isHeld(by: exchange.head, for: password, link) {
            return try await self.askForPassword(password, of: link, secret, exchange)
        }
        self.drives.requireLink(link, secret: secret)
        let start = "/s/\(secret)"
        if exchange.head.method == .post, link.terms.role != .viewer {
            try await self.checkRoom(opened, exchange)
            return try await self.takeFiles(opened, at: start, exchange)
        }
        guard exchange.head.method == .get || exchange.head.method == .head else {
            throw .methodNotAllowed(but: "GET, HEAD")
        }
        if link.terms.role == .uploader {
            try await self.checkRoom(opened, exchange)
            return await Self.respond(Self.sendPage(of: link).uploadForm(), exchange)
        }
        var names: [ItemName] = []
        for word in words.dropFirst() {
            guard let bytes = PercentCoding.decode(word),
                let text = String(validating: bytes, as: UTF8.self), let name = ItemName(text)
            else { throw Refusal(.noSuchKey, "The link has no such file") }
            names.append(name)
        }
        try await self.open(opened, ItemPath(from: link.item.number, names), at: start, exchange)
    }

    private static let ended = Refusal(
        .noSuchKey,
        "This link has ended, or a part of its address is missing. Ask the user who sent it for a new one"
    )

    private func asking<Value>(
        _ work: () async throws(DriveError) -> Value
    ) async throws(Refusal) -> Value {
        do throws(DriveError) { return try await work() } catch {
            switch error {
            case .refused: throw Self.ended
            case .access(let failure): throw Refusal(of: failure)
            }
        }
    }

    private func open(
        _ opened: DriveAccess.OpenedLink, _ path: ItemPath, at start: String,
        _ exchange: APIExchange
    ) async throws(Refusal) {
        let (link, subject) = (opened.link, opened.subject)
        let drive = link.item.drive
        let found = try await self.asking { () async throws(DriveError) in
            try await self.drives.find(
                path, in: drive, for: subject, withBytes: true, deadline: exchange.deadline)
        }
        guard found.place.isPresent else { throw Self.ended }
        let isBrowser = exchange.head.headers.text("accept")?.contains("text/html") == true
        let query = exchange.head.query.map { String(decoding: $0, as: UTF8.self) }
        if query?.hasPrefix("archive") == true, found.item.isFolder {
            return try await self.countingDownload(by: link, exchange) { () async throws(Refusal) in
                try await FolderResponse.serveZip(
                    of: found.place, in: drive, for: subject, self.drives, to: exchange)
            }
        }
        // A preview shows what is in the file, so there is none where downloads are counted.
        let hasPreview = link.terms.maxDownloads == nil
        if !found.item.isFolder, hasPreview, query?.hasPrefix("picture=") == true {
            return try await self.sendThumbnail(of: found.item, opened, exchange)
        }
        if !found.item.isFolder, !isBrowser || query != nil {
            return try await self.countingDownload(by: link, exchange) { () async throws(Refusal) in
                try await FileResponse.serve(
                    found, in: drive, for: subject, of: self.drives, to: exchange,
                    isDownload: query?.hasPrefix("show") != true)
            }
        }
        // Downloads that have begun may continue above. Every button of a page would fail.
        guard !link.isUsedUp || link.terms.role == .editor else { throw Self.usedUp }
        let steps = Self.steps(to: path, at: start)
        let page = LinkPage(
            title: Self.name(of: found.item, in: drive), origin: "Shared by \(link.creator.text)",
            folders: try await self.folders(above: path, steps, opened, exchange))
        let address = steps.last ?? start
        guard found.item.isFolder else {
            let view = hasPreview ? FileKind(of: found.item).view : nil
            let text =
                view == .text || view == .markdown
                ? try await self.readText(found, opened, exchange) : nil
            return await Self.respond(
                page.file(found.item, at: address, view: view, text: text), exchange)
        }
        let children = try await self.asking { () async throws(DriveError) in
            try await self.drives.ask(
                ChildrenQuery(
                    of: ItemPath(from: found.item.number), in: drive, for: subject,
                    limit: Self.childrenPerPage),
                deadline: exchange.deadline)
        }
        let body = page.folder(
            children, at: address, hasThumbnails: hasPreview,
            takesFiles: link.terms.role == .editor && path.names.isEmpty)
        await Self.respond(body, exchange)
    }

    private static func name(of item: Item, in drive: BucketName) -> String {
        item.number == .root ? drive.text : item.name.description
    }

    /// The folders between the link's item and the end of the path.
    private func folders(
        above path: ItemPath, _ steps: [String], _ opened: DriveAccess.OpenedLink,
        _ exchange: APIExchange
    ) async throws(Refusal) -> [LinkPage.Folder] {
        guard !path.names.isEmpty else { return [] }
        let drive = opened.link.item.drive
        let top = try await self.asking { () async throws(DriveError) in
            try await self.drives.find(
                ItemPath(from: opened.link.item.number), in: drive, for: opened.subject,
                deadline: exchange.deadline)
        }
        let names = [Self.name(of: top.item, in: drive)] + path.names.dropLast().map(\.description)
        return zip(names, steps).map { LinkPage.Folder(name: $0, address: $1) }
    }

    // MARK: Previews

    private static let textLimitBytes: UInt64 = 256 << 10

    /// The beginning of a file as text; nil if it holds something else.
    private func readText(
        _ found: FoundItem, _ opened: DriveAccess.OpenedLink, _ exchange: APIExchange
    ) async throws(Refusal) -> LinkPage.Text? {
        let drive = opened.link.item.drive
        guard let object = found.object else { return nil }
        self.drives.reads.note(found.item, in: drive, by: opened.subject, on: exchange.loop)
        var bytes: [UInt8] = []
        do throws(AccessError) {
            let reader = try await self.drives.bytes.read(
                object, in: drive, on: exchange.loop, deadline: exchange.deadline)
            reader.restrict(to: 0..<Self.textLimitBytes)
            while let next = try await reader.next() { bytes += next }
        } catch { throw Refusal(of: error) }
        return LinkPage.Text(bytes, isWhole: object.head.size <= Self.textLimitBytes)
    }

    /// Sends a small picture of a file, for the list of its folder.
    private func sendThumbnail(
        of file: Item, _ opened: DriveAccess.OpenedLink, _ exchange: APIExchange
    ) async throws(Refusal) {
        let drive = opened.link.item.drive
        let thumbnail = try await self.asking { () async throws(DriveError) in
            try await self.drives.thumbnail(
                of: ItemPath(from: file.number), in: drive, for: opened.subject,
                on: exchange.loop, deadline: exchange.deadline)
        }
        guard let thumbnail else {
            throw Refusal(.noSuchKey, "No small picture can be made of this file")
        }
        var response = ObjectResponse()
        response.overrides = [("cache-control", "private, max-age=86400")]
        try await response.serve(thumbnail, in: drive, of: self.drives.bytes, to: exchange)
    }

    private static func respond(_ page: [UInt8], _ exchange: APIExchange) async {
        var headers = Self.headers(exchange)
        headers.addChecked("Cache-Control", "private, no-cache")
        headers.addChecked("Content-Type", "text/html; charset=utf-8")
        await exchange.respond(.ok, headers, body: page)
    }

    // MARK: Uploads

    /// Throws if the link takes no files.
    private func checkRoom(
        _ opened: DriveAccess.OpenedLink, _ exchange: APIExchange
    ) async throws(Refusal) {
        let item = opened.link.item
        let room = try await self.asking { () async throws(DriveError) in
            try await self.drives.ask(
                RoomQuery(
                    for: 0, at: ItemPath(from: item.number), in: item.drive, by: opened.subject),
                deadline: exchange.deadline)
        }
        guard room.refusal == nil || room.refusal == .quotaExceeded else { throw Self.ended }
    }

    /// Stores the files of the page's form. The answer doesn't depend on what is in the folder.
    private func takeFiles(
        _ opened: DriveAccess.OpenedLink, at start: String, _ exchange: APIExchange
    ) async throws(Refusal) {
        guard let files = FormFiles(exchange) else {
            throw Refusal(.invalidRequest, "Send files with the form of the page")
        }
        var names: [String] = []
        var refusal: Refusal?
        do throws(BodyError) {
            while refusal == nil, let text = try await files.nextFile() {
                // A form without a chosen file has one without a name.
                guard
                    let name = text.splitBytes(separator: "/").last?.splitBytes(separator: "\\")
                        .last
                else { continue }
                guard names.count < Self.maxFilesPerForm else {
                    throw .malformed("Send at most \(Self.maxFilesPerForm) files at once")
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
            Self.sendPage(of: opened.link).received(names, at: start), exchange)
    }

    private static func sendPage(of link: DriveLink) -> LinkPage {
        LinkPage(title: "Send files", origin: "To \(link.creator.text)")
    }

    /// Returns why the file was not stored; nil: it was.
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
            let refusal = Refusal(of: error)
            return refusal.status == .notFound ? Self.ended : refusal
        }
    }

    /// The addresses of the link's item and of each folder down to the path.
    private static func steps(to path: ItemPath, at start: String) -> [String] {
        var steps = [start]
        for name in path.names {
            let word = String(decoding: PercentCoding.encode(name.utf8), as: UTF8.self)
            steps.append("\(steps[steps.count - 1])/\(word)")
        }
        return steps
    }

    // MARK: Passwords

    private func askForPassword(
        _ record: PasswordRecord, of link: DriveLink, _ secret: String, _ exchange: APIExchange
    ) async throws(Refusal) {
        var isWrong = false
        if exchange.head.method == .post {
            let password = try await Self.password(in: exchange)
            let verdict = await self.drives.linkPasswords.check(
                password, record, of: link, from: exchange.request.remoteAddress.host)
            switch verdict {
            case .right(let key):
                return await Self.redirect(to: "/s/\(secret)", exchange) { headers in
                    headers.addChecked(
                        "Set-Cookie",
                        LinkProof.cookie(key, link, isSecure: exchange.request.isSecure))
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
        let body = ExchangeBody(exchange, limitBytes: Self.formLimitBytes)
        var form: [UInt8] = []
        while true {
            let next: [UInt8]
            do throws(BodyError) {
                next = try await body.next(upTo: Int(Self.formLimitBytes))
            } catch { throw body.refusal ?? Refusal(of: error) }
            if next.isEmpty { break }
            form += next
        }
        // Forms write a space as a plus.
        let plain = form.map { $0 == UInt8(ascii: "+") ? UInt8(ascii: " ") : $0 }
        let parameter = QueryParameter.split(plain[...]).first {
            $0.name.elementsEqual("password".utf8)
        }
        let value = parameter.flatMap { PercentCoding.decode($0.value ?? []) }
        return String(decoding: value ?? [], as: UTF8.self)
    }
}

/// Proves that a browser has given the password of a link. The cookie has what scrypt made of the password, so
/// checking it is cheap.
private enum LinkProof {
    private static func name(of link: DriveLink) -> String {
        "holdfast-link-\(Hex.encode(link.token.sha256.prefix(8)))"
    }

    static func cookie(_ key: [UInt8], _ link: DriveLink, isSecure: Bool) -> String {
        "\(self.name(of: link))=\(Hex.encode(key)); Path=/s/; HttpOnly; SameSite=Lax"
            + (isSecure ? "; Secure" : "")
    }

    static func isHeld(
        by head: RequestHead, for password: PasswordRecord, _ link: DriveLink
    ) -> Bool {
        let start = self.name(of: link) + "="
        let value = head.headers.text("cookie")?.split(separator: ";")
            .map { $0.drop { $0 == " " } }.first { $0.hasPrefix(start) }
        guard let key = value.flatMap({ Hex.decode(String($0.dropFirst(start.utf8.count))) })
        else { return false }
        return ConstantTime.equal(SHA256.hash(key), password.sha256)
    }
}
