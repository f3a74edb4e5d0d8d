import APIDocuments
import Cryptography
import Formats
import HTTPSyntax
import HTTPTransport
import Primitives
import Synchronization

/// A minimal files API. The only drive is `ada`, backed by the bucket of that name. An item's ID is
/// its path in hexadecimal.
extension FakeEdge {
    private static let drive = "ada"

    func answerFilesAPI(
        _ path: String, _ head: RequestHead, _ exchange: HTTPExchange
    ) async throws(HTTPExchangeError) {
        let words = path.split(separator: "/").map(String.init)
        let rest = words.dropFirst().joined(separator: "/")
        switch (head.method, words.first ?? "") {
        case (.get, "files"):
            let key = Self.key(Self.value("path", head))
            guard let file = self.describe(key) else { return try await self.refuseFile(exchange) }
            guard Self.value("children", head) != "", case .object(let members) = file else {
                return try await self.answer(file, exchange)
            }
            let fields = Self.value("fields", head).split(separator: ",").map(String.init)
            let files = self.keys(below: key).compactMap { key -> JSONValue? in
                guard case .object(let all)? = self.describe(key) else { return nil }
                return .object(all.filter { fields.contains($0.name) })
            }
            let page: JSONValue = ["files": .array(files), "next_cursor": .null, "change": "1"]
            try await self.answer(.object(members + [.init("children", page)]), exchange)
        case (.head, "content"):
            let content = self.store.content(Self.drive, Self.key(rest))
            try await exchange.respond(
                OutgoingResponse(content == nil ? .notFound : .ok), body: content ?? [])
        case (.get, "tree"): try await self.tree(below: Self.key(rest), head, exchange)
        case (.get, "changes"): try await self.changes(head, exchange)
        case (.put, "content"):
            let body = try await exchange.collectBody(limit: 1 << 28)
            self.store.set(Self.drive, Self.key(rest), body)
            try await self.answer(self.describe(Self.key(rest)) ?? .null, exchange)
        case (.post, "batch"): try await self.storeBatch(exchange)
        case (.post, "uploads"):
            let body = try await exchange.collectBody(limit: 1 << 20)
            if try await self.refusesField(in: body, exchange) { return }
            try await exchange.respond(OutgoingResponse(.methodNotAllowed))
        case (.post, "fetch"): try await self.fetch(exchange)
        default: try await exchange.respond(OutgoingResponse(.methodNotAllowed))
        }
    }

    private var capacity: Int { self.store.state.withLock { $0.capacity } }

    // MARK: - Names

    static func id(_ key: String) -> String { "\(self.drive):f\(Hex.encode(Array(key.utf8)))" }

    /// Returns the key for a path that starts with the drive's name or an ID.
    private static func key(_ path: String) -> String {
        var words = path.split(separator: "/").map(String.init)
        guard let first = words.first, let colon = first.firstIndex(of: ":") else {
            return words.dropFirst().joined(separator: "/")
        }
        let digits = first[colon...].dropFirst(2)
        words[0] = String(decoding: Hex.decode(String(digits)) ?? [], as: UTF8.self)
        return words.filter { !$0.isEmpty }.joined(separator: "/")
    }

    private static func value(_ name: String, _ head: RequestHead) -> String {
        let found = QueryParameter.split(head.query ?? []).first {
            $0.name.elementsEqual(name.utf8)
        }
        return String(decoding: PercentCoding.decode(found?.value ?? []) ?? [], as: UTF8.self)
    }

    private func keys(below folder: String) -> [String] {
        self.store.keys(Self.drive).filter { folder.isEmpty || $0.hasPrefix(folder + "/") }
    }

    // MARK: - Answers

    private func answer(
        _ document: JSONValue, _ exchange: HTTPExchange
    ) async throws(HTTPExchangeError) {
        try await exchange.respond(OutgoingResponse(.ok), body: document.bytes)
    }

    private static func problem(_ status: Int, _ code: String) -> JSONValue {
        ProblemDocument(
            type: "https://x/\(code)", title: "", status: status, detail: "There is none",
            requestID: ""
        ).json
    }

    private func refuseFile(_ exchange: HTTPExchange) async throws(HTTPExchangeError) {
        let problem = Self.problem(404, "no-such-file")
        try await exchange.respond(OutgoingResponse(.notFound), body: problem.bytes)
    }

    /// Responds with 400 and returns `true` if a document has one of the `unknownFields`.
    private func refusesField(
        in document: [UInt8], _ exchange: HTTPExchange
    ) async throws(HTTPExchangeError) -> Bool {
        let text = String(decoding: document, as: UTF8.self)
        let unknown = self.store.state.withLock { $0.unknownFields }
        guard let field = unknown.first(where: { text.containsBytes("\"\($0)\"") }) else {
            return false
        }
        let problem = ProblemDocument(
            type: "https://x/invalid", title: "", status: 400,
            detail: "\(field) is not a field of this request. Use only others", requestID: "")
        try await exchange.respond(OutgoingResponse(.badRequest), body: problem.json.bytes)
        return true
    }

    private func describe(_ key: String) -> JSONValue? {
        let name = key.split(separator: "/").last.map(String.init) ?? Self.drive
        let parent = key.split(separator: "/").dropLast().joined(separator: "/")
        var document: [JSONValue.Member] = [
            .init("id", .text(Self.id(key))), .init("name", .text(name)),
            .init("parent_id", .text(Self.id(parent))),
            .init("path", .text(key.isEmpty ? Self.drive : "\(Self.drive)/\(key)")),
        ]
        if let content = self.store.content(Self.drive, key) {
            document += [
                .init("kind", "file"), .init("size", .integer(content.count)),
                .init("version_id", "v"),
                .init("content_hash", Self.hash(content)), .init("executable", .bool(name == "0")),
            ]
            if name == "forged" { document.append(.init("unchecked", true)) }
            return .object(document)
        }
        let keys = self.keys(below: key)
        guard !keys.isEmpty || key.isEmpty else { return nil }
        let size = keys.reduce(0) { $0 + (self.store.content(Self.drive, $1)?.count ?? 0) }
        document += [
            .init("kind", "folder"), .init("size", .integer(size)),
            .init("files", .integer(keys.count)), .init("folders", .integer(0)),
        ]
        return .object(document)
    }

    private static func hash(_ content: [UInt8]) -> JSONValue {
        .text(Hex.encode(SHA256.hash(content.isEmpty ? [] : SHA256.hash(content))))
    }

    private func tree(
        below folder: String, _ head: RequestHead, _ exchange: HTTPExchange
    ) async throws(HTTPExchangeError) {
        guard Int(Self.value("limit", head)) ?? 0 <= max(self.capacity, 100) else {
            return try await exchange.respond(OutgoingResponse(.unavailable))
        }
        let prefix = folder.isEmpty ? "" : folder + "/"
        let names = Set(
            self.keys(below: folder).flatMap { key in
                let names = key.dropFirst(prefix.count).split(separator: "/")
                return names.indices.map { names[...$0].joined(separator: "/") }
            })
        let after = Self.value("cursor", head)
        let left = names.sorted().filter { $0 > after }
        let page = left.prefix(self.pageKeys)
        let next = left.count > page.count ? page.last : nil
        try await self.answer(
            [
                "files": .array(page.compactMap { self.describe(prefix + $0) }),
                "folder": self.describe(folder) ?? .null, "interrupted": [],
                "next_cursor": next.json,
            ], exchange)
    }

    /// Answers with a page of a feed whose cursor is the number of unread deletions.
    private func changes(
        _ head: RequestHead, _ exchange: HTTPExchange
    ) async throws(HTTPExchangeError) {
        guard let limit = Int(Self.value("limit", head)), limit <= max(self.capacity, 100) else {
            return try await exchange.respond(OutgoingResponse(.unavailable))
        }
        let unread = Int(Self.value("since", head)) ?? 0
        let rest = max(0, unread - limit)
        let entries = (rest..<unread).reversed().map { number in
            ChangesDocument.Entry(kind: "left", id: "\(Self.drive):\(String(number, radix: 36))")
        }
        let folder = FileDocument([
            .id: .text(Self.value("folder", head)), .kind: "folder", .change: "1",
            .files: .integer(0), .folders: .integer(0), .size: .integer(0),
        ])
        let page = ChangesDocument(
            reset: false, changes: entries, cursor: "\(rest)", hasMore: rest > 0, role: "editor",
            folder: folder, restoreGeneration: "1", time: "2026-01-31T12:00:00.000Z")
        try await self.answer(page.json, exchange)
    }

    // MARK: - Many files

    /// Stores the files of a batch, and rejects those whose names end in `odd`.
    private func storeBatch(_ exchange: HTTPExchange) async throws(HTTPExchangeError) {
        let body = try await exchange.collectBody(limit: 1 << 28)
        let line = body.prefix { $0 != UInt8(ascii: "\n") }
        guard case .array(let changes)? = JSONValue(Array(line))?["changes"] else {
            return try await exchange.respond(OutgoingResponse(.badRequest))
        }
        if try await self.refusesField(in: Array(line), exchange) { return }
        let capacity = self.store.state.withLock { state -> Int in
            state.batchSizes.append(changes.count)
            guard state.overloadedBatches > 0 else { return state.capacity }
            state.overloadedBatches -= 1
            return 0
        }
        var rest = body.dropFirst(line.count + 1)
        let results = changes.enumerated().map { place, change -> JSONValue in
            guard place < capacity else { return ["problem": Self.problem(429, "overloaded")] }
            if change["action"] == "delete" { return [:] }
            let content = Array(rest.prefix(change["size"]?.integer(as: Int.self) ?? 0))
            rest.removeFirst(content.count)
            let key = Self.key(change["path"]?.text ?? "")
            guard !key.hasSuffix("odd") else { return ["problem": Self.problem(409, "odd")] }
            self.store.set(Self.drive, key, content)
            return ["file": self.describe(key) ?? .null]
        }
        try await self.answer(["results": .array(results)], exchange)
    }

    private func fetch(_ exchange: HTTPExchange) async throws(HTTPExchangeError) {
        let trouble = self.troubles.withLock { $0.isEmpty ? nil : $0.removeFirst() }
        let document = JSONValue(try await exchange.collectBody(limit: 1 << 20))
        guard case .array(let files)? = document?["files"] else {
            return try await exchange.respond(OutgoingResponse(.badRequest))
        }
        var body: [UInt8] = []
        for (place, file) in files.enumerated() {
            guard place < self.capacity else {
                body += (["problem": Self.problem(429, "overloaded")] as JSONValue).line
                continue
            }
            var content = self.store.content(Self.drive, Self.key(file["id"]?.text ?? "")) ?? []
            if case .corrupt = trouble, place == 1 { content[0] ^= 1 }
            let size = UInt64(content.count)
            body += FetchedDocument(versionID: "v", size: size, length: size).json.line + content
        }
        try exchange.start(OutgoingResponse(.ok), length: nil)
        if case .cutAfter(let count) = trouble {
            try await exchange.write(Array(body.prefix(count)))
            try await exchange.flush()
            return exchange.abort()
        }
        try await exchange.write(body)
        try exchange.finish()
    }
}
