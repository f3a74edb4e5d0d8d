import APITesting
import Formats
import Primitives
import SimulatedRuntime

/// A copy or move of a folder to the other user's drive, while that user adds a file to it.
///
/// It takes many steps, which another edge may resume or roll back, so `FolderModel` can't describe
/// it. What must hold is that the source disappears only once the target has all of it.
struct FolderTransfer {
    private static let lateName = "late.txt"

    private let clients: FileClients
    private let user: APIClient
    private let source: (id: String, path: String)
    private let target: String
    private let isMove: Bool
    /// The contents of each file that was written before, newest first.
    private var files: [(path: String, contents: [HashedContent])] = []
    /// The listing's line for the concurrent file, and whether its write was acknowledged.
    private var late = (line: "", isStored: false)
    private var response: APIResponse?

    /// Fills a folder and transfers it. Returns `nil` if a fault prevented the attempt.
    init?(_ clients: FileClients) async throws {
        let users = clients.random.chance(0.5) ? clients.users : clients.users.reversed()
        guard let source = await clients.createFolder("source", of: users[0]) else { return nil }
        (self.clients, self.user, self.source) = (clients, users[0], source)
        self.target = "\(users[1].name)/\(clients.name("target"))"
        self.isMove = clients.random.chance(0.7)
        for path in ["a.txt", "d/b.txt", "d/e/c.txt"].prefix(1 + clients.random.below(3)) {
            var contents: [HashedContent] = []
            for _ in 0...clients.random.below(2) {
                let bytes = clients.content()
                guard await self.write(bytes, to: path, as: users[0]) else { return nil }
                contents.insert(HashedContent(bytes), at: 0)
            }
            self.files.append((path, contents))
        }
        let transfer = self
        async let response = transfer.start()
        if clients.random.chance(0.5) {
            try await clients.sleep(upTo: .milliseconds(clients.random.pick([10, 100, 1000]) ?? 0))
            let bytes = clients.content()
            let isStored = await self.write(bytes, to: Self.lateName, as: users[1])
            self.late = ("\(Self.lateName) \(HashedContent(bytes))", isStored)
        }
        self.response = await response
        clients.note("\(source.path) to \(self.target): \(self.response?.statusCode ?? 0)")
    }

    private func write(_ bytes: [UInt8], to path: String, as user: APIClient) async -> Bool {
        let (model, drive) = (self.clients.checker.model, self.user.name)
        model.put(HashedContent(bytes), in: drive, folder: self.source.path) { _ in true }
        return await user.send(
            "PUT", "/v1/content/\(self.source.id)/\(path)?parents=true", body: bytes,
            through: self.clients.edge())?.isSuccess == true
    }

    private func start() async -> APIResponse? {
        // The action only tells the request that it is no read.
        let action = FileAction.delete(.init(start: self.source.id))
        var request = FileRequest(
            action, self.isMove ? "PATCH" : "POST",
            "/v1/files/\(self.source.id)" + (self.isMove ? "" : "/copy"),
            json: ["path": .text(self.target)])
        switch self.clients.random.below(3) {
        case 0: request.headers.append(("Prefer", "respond-async"))
        case 1:
            request = FileRequest(action, self.isMove ? "MOVE" : "COPY", "/dav/\(self.source.path)")
            request.headers = [("Destination", "/dav/\(self.target)")]
        default: break
        }
        let edge = self.clients.edge()
        self.clients.note("\(request.method) \(self.source.path) to \(self.target) at \(edge.name)")
        return await request.send(as: self.user, through: edge)
    }

    /// Checks both folders. Returns `false` if a request failed, or the job is still running.
    func verify(through machine: SimulatedNode) async -> Bool {
        func get(_ target: String) async -> JSONValue? {
            let response = await self.user.send("GET", "/v1/\(target)", through: machine)
            return response?.statusCode == 404
                ? .null : response?.statusCode == 200 ? response?.document : nil
        }
        var isFinished = self.response?.isSuccess == true
        if self.response?.statusCode == 202 {
            guard let job = await get("jobs/\(self.response?.document?["id"]?.text ?? "")"),
                job["status"] != "running"
            else { return false }
            isFinished = job["status"] == "finished"
        }
        // The source first: an abandoned request may still be at work.
        guard let source = await get("tree/\(self.source.id)"),
            let folder = await get("files?path=\(self.target)")
        else { return false }
        var copies: [TreeItem] = []
        if let id = folder["id"]?.text {
            guard let tree = await get("tree/\(id)") else { return false }
            copies = TreeItem.tree(tree)?.filter { !$0.isFolder } ?? []
        }
        let hasSource = source["folder"]?["status"] == "uploaded"
        let originals = TreeItem.tree(source)?.filter { !$0.isFolder } ?? []
        self.check(hasSource ? originals : nil, copies, isFinished: isFinished)
        for copy in copies where !hasSource || isFinished {
            guard let list = await get("files/\(copy.id)/versions"),
                let read = await self.user.send("GET", "/v1/content/\(copy.id)", through: machine),
                read.statusCode < 500
            else { return false }
            let found =
                [HashedContent(read.body)] + (list["versions"]?.elements ?? []).map(\.fileContent)
            guard let written = self.files.first(where: { $0.path == copy.path })?.contents,
                found != (self.isMove ? written : [written[0]])
            else { continue }
            self.fail("the copy of \(copy.path) has the versions \(found), of \(written)")
        }
        return true
    }

    private func check(_ originals: [TreeItem]?, _ copies: [TreeItem], isFinished: Bool) {
        let early = Set(self.files.map { "\($0.path) \($0.contents[0])" })
        let all = early.union(self.late.isStored ? [self.late.line] : [])
        let copied = Set(copies.map(\.line))
        let kept = originals.map { Set($0.map(\.line)) }
        if !all.isSubset(of: kept ?? copied) {
            self.fail("lost \(all.subtracting(kept ?? copied).sorted())")
        }
        if !copied.union(kept ?? []).isSubset(of: early.union([self.late.line])) {
            self.fail("nobody wrote some of \(copied.union(kept ?? []).sorted())")
        }
        if isFinished, !early.isSubset(of: copied) { self.fail("finished with \(copied.sorted())") }
        let wasRefused = (400..<500).contains(self.response?.statusCode ?? 0)
        if kept == nil ? !self.isMove || wasRefused : self.isMove && isFinished {
            self.fail("the source \(kept == nil ? "is gone" : "remains")")
        }
    }

    private func fail(_ text: String) {
        self.clients.fail(
            "\(self.isMove ? "moving" : "copying") \(self.source.path) to \(self.target) "
                + "(status \(self.response?.statusCode ?? 0)): \(text)")
    }
}
