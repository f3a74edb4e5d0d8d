import APITesting
import Catalog
import Formats
import Primitives
import SimulatedRuntime

/// The story of one folder. A user fills it in private, and puts it into the shared folder. The
/// editor copies it out and back in, and interferes with that job. Then the owner takes it out of
/// the share, or somebody tries to delete it permanently.
struct HistoryRound {
    struct Accounts {
        /// The ID of the owner's folder that the editor may change.
        let shared: String
        /// The owner's app password, which is what a device has too.
        let device: APIClient
    }

    private enum Way: CaseIterable { case put, webDAV, s3, upload, batch, rename, save }

    private let clients: FileClients
    private let accounts: Accounts
    private let name: String
    /// The folder's document, as of its last move.
    private var folder: JSONValue = .null
    /// The users who can read the folder.
    private var readers: [String] = []
    private var files: [String: HashedContent] = [:]

    private var owner: APIClient { self.clients.owner }
    private var editor: APIClient { self.clients.users[1] }
    private var model: ContentModel { self.clients.checker.model }

    init(_ clients: FileClients, _ accounts: Accounts) {
        (self.clients, self.accounts, self.name) = (clients, accounts, clients.name("round"))
    }

    /// - Throws: `APIClient.StepError` at the first request that fails.
    mutating func play() async throws {
        let author = self.chance(0.7) ? self.owner : self.editor
        self.readers = [author.name]
        self.folder = try await self.clients.call(
            author, "POST", "/v1/folders", ["path": .text("\(author.name)/\(self.name)")])
        try await self.edit(as: author)
        self.readers = [self.owner.name, self.editor.name]
        self.folder = try await self.transfer(
            self.folder, to: "\(self.accounts.shared)/\(self.name)", as: author,
            isMove: self.chance(0.7))
        if self.chance(0.4) { try await self.edit(as: self.anyUser()) }
        if self.chance(0.7) { try await self.disturbJob() }
        guard self.chance(0.4) else { return try await self.purge() }
        self.folder = try await self.move(
            self.folder, to: "\(self.owner.name)/\(self.name)-private", as: self.owner)
        self.readers = [self.owner.name]
        try await self.edit(as: self.owner)
    }

    // MARK: Writing

    /// Writes a few times, which leaves versions, and sometimes deletes a file.
    private mutating func edit(as user: APIClient) async throws {
        for _ in 0..<(self.clients.random.pick([1, 1, 2, 5]) ?? 1) {
            let name = self.chance(0.7) ? "a.txt" : "b.txt"
            let isText = self.files[name] != nil
            self.files[name] = try await self.write(name, in: self.folder, as: user, isText: isText)
        }
        guard self.files["b.txt"] != nil, self.chance(0.3) else { return }
        try await self.clients.call(user, "DELETE", "/dav/\(self.folder.id)/b.txt")
        self.files["b.txt"] = nil
    }

    /// - Parameter isText: Whether the file exists, so that the text editor can save it.
    @discardableResult
    private func write(
        _ name: String, in folder: JSONValue, as user: APIClient, isText: Bool = false
    ) async throws -> HashedContent {
        let (clients, bytes, path) = (self.clients, self.clients.content(), "\(folder.id)/\(name)")
        let (content, size) = (HashedContent(bytes), JSONValue.integer(bytes.count))
        self.put(content, in: folder.drive)
        let way = clients.random.pick(Way.allCases + [.save, .save, .save]) ?? .put
        if way == .save, isText {
            let id = try await clients.call(user, "GET", "/v1/files?path=\(path)").id
            let isSaved = await user.save(
                bytes, to: id, keepsVersion: self.chance(0.2), self.model, through: clients.edge())
            guard isSaved else { throw APIClient.StepError(step: "saving \(path)") }
        } else if way == .s3, user.name == self.owner.name, let top = folder["path"]?.text {
            try await clients.call(user, "PUT", "/\(top)/\(name)", body: bytes)
        } else if way == .upload {
            let plan: JSONValue = ["path": .text(path), "size": size, "signed_urls": false]
            let id = try await clients.call(user, "POST", "/v1/uploads", plan).id
            try await clients.call(user, "PUT", "/v1/uploads/\(id)/chunks/1", body: bytes)
        } else if way == .batch {
            let change: JSONValue = ["action": "put", "path": .text(path), "size": size]
            try await self.batch([change], content: bytes, as: user)
        } else if way == .rename {
            let file = try await clients.call(user, "PUT", "/v1/content/\(path).new", body: bytes)
            try await clients.call(
                user, "PATCH", "/v1/files/\(file.id)", ["path": .text(path), "replace": true])
        } else {
            let api = way == .webDAV ? "/dav" : "/v1/content"
            try await clients.call(user, "PUT", "\(api)/\(path)", body: bytes)
        }
        return content
    }

    private func put(_ content: HashedContent, in drive: String?) {
        let readers = self.readers
        self.model.put(content, in: drive, folder: self.name) { readers.contains($0) }
    }

    /// Copies or moves the folder. That shows its files, but neither versions nor deleted files.
    private func transfer(
        _ item: JSONValue, to path: String, as user: APIClient, isMove: Bool
    ) async throws -> JSONValue {
        for content in self.files.values { self.put(content, in: nil) }
        let result = try await self.clients.call(
            user, isMove ? "PATCH" : "POST", "/v1/files/\(item.id)" + (isMove ? "" : "/copy"),
            ["path": .text(path)])
        guard result["kind"] == "folder" else { throw APIClient.StepError(step: "a slow job") }
        for content in self.files.values { self.put(content, in: result.drive) }
        return result
    }

    // MARK: Destroying

    /// The editor starts a job that copies into the share, rearranges what its clean-up may look
    /// for, and makes it fail.
    private func disturbJob() async throws {
        let (clients, editor) = (self.clients, self.editor)
        let source = try await self.transfer(
            self.folder, to: "\(editor.name)/\(self.name)-source", as: editor, isMove: false)
        // With these, the job lasts for several requests.
        let padding = (0..<(clients.random.pick([24, 80, 160]) ?? 0)).map { number -> JSONValue in
            ["action": "create-folder", "path": .text("\(source.id)/p\(number)")]
        }
        try await self.batch(padding, as: editor)
        let (target, isMove) = ("\(self.accounts.shared)/\(self.name)-copy", self.chance(0.3))
        let job = try await clients.call(
            editor, isMove ? "PATCH" : "POST", "/v1/files/\(source.id)" + (isMove ? "" : "/copy"),
            ["path": .text(target)], headers: [("Prefer", "respond-async")])
        var found: APIResponse?
        for _ in 0..<20 where found?.statusCode ?? 404 == 404 {
            found = await editor.send("GET", "/v1/files?path=\(target)", through: clients.edge())
            guard found != nil else { break }
        }
        guard found?.isSuccess == true, let copy = found?.document else { return }
        if self.chance(0.2) { try await self.write("new.txt", in: copy, as: self.anyUser()) }
        if self.chance(0.7) {
            try await self.move(copy, to: "\(target)-aside", as: editor)
            try await self.move(self.folder, to: target, as: editor)
        } else if self.chance(0.7) {
            try await self.move(self.folder, to: "\(copy.id)/\(self.name)", as: editor)
        }
        let deleted = self.chance(0.7) ? copy : source
        try await clients.call(editor, "DELETE", "/v1/files/\(deleted.id)")
        // The round's next step would take the folder out of the clean-up's way.
        for _ in 0..<20 {
            let state = try await clients.call(editor, "GET", "/v1/jobs/\(job.id)")
            guard state["status"] == "running" else { return }
            try await clients.sleep(upTo: .milliseconds(400))
        }
    }

    /// Deletes the folder, and tries one way to destroy it. Only the owner's session may succeed.
    private func purge() async throws {
        let (clients, id, isOwner) = (self.clients, self.folder.id, self.chance(0.3))
        let user = isOwner ? self.owner : self.chance(0.8) ? self.accounts.device : self.editor
        let file = try await clients.call(user, "GET", "/v1/files?path=\(id)/a.txt")
        try await clients.call(user, "DELETE", "/v1/files/\(id)")
        let number = ItemNumber(text: String(id.dropFirst(self.owner.name.count + 1)))?.rawValue
        let trashbin = "/remote.php/dav/trashbin/\(self.owner.name)/trash"
        var targets = [
            "/v1/trash/\(id)", "/v1/files/\(file.id)/versions", "\(trashbin)/a.d\(number ?? 0)",
        ]
        // If the owner emptied the trash, the other rounds would have nothing left to check.
        // The editor names the drive, since they may empty their own trash.
        let trash = "/v1/trash?drive=\(self.owner.name)"
        if isOwner { self.model.purge(in: self.name) } else { targets += [trash, trashbin] }
        if self.chance(0.8), let target = clients.random.pick(targets) {
            try await clients.call(user, "DELETE", target)
        } else {
            try await self.batch([["action": "delete-permanently", "id": .text(id)]], as: user)
        }
    }

    // MARK: Requests

    @discardableResult
    private func move(_ item: JSONValue, to path: String, as user: APIClient) async throws
        -> JSONValue
    {
        try await self.clients.call(user, "PATCH", "/v1/files/\(item.id)", ["path": .text(path)])
    }

    private func batch(_ changes: [JSONValue], content: [UInt8] = [], as user: APIClient)
        async throws
    {
        let line: JSONValue = ["changes": .array(changes)]
        let answer = try await self.clients.call(
            user, "POST", "/v1/batch", body: line.bytes + [UInt8(ascii: "\n")] + content,
            headers: [("Content-Type", "application/octet-stream")])
        guard answer["results"]?.elements?.allSatisfy({ $0["problem"] == nil }) == true else {
            throw APIClient.StepError(step: "a batch")
        }
    }

    private func anyUser() -> APIClient { self.chance(0.5) ? self.owner : self.editor }
    private func chance(_ probability: Double) -> Bool { self.clients.random.chance(probability) }
}
