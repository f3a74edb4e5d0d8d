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
            let key = words.count > 1 ? Self.key(words[1]) : Self.key(Self.value("path", head))
            if words.last == "children" { return try await self.children(of: key, head, exchange) }
            guard let file = self.describe(key) else { return try await self.refuseFile(exchange) }
            try await self.answer(file, exchange)
        case (.get, "content"), (.head, "content"):
            try await self.get(Self.drive, Self.key(rest), head, exchange, nil)
        case (.put, "content"):
            let body = try await exchange.collectBody(limit: 1 << 28)
            self.store.set(Self.drive, Self.key(rest), body)
            let hash = Hex.encode(SHA256.hash(SHA256.hash(body)))
            try await self.answer(["content_hash": .text(hash)], exchange)
        case (.post, "batch"): try await self.storeBatch(exchange)
        case (.get, "archive"): try await self.pack(Self.key(rest), exchange)
        default: try await exchange.respond(OutgoingResponse(.methodNotAllowed))
        }
    }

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

    private func refuseFile(_ exchange: HTTPExchange) async throws(HTTPExchangeError) {
        let problem: JSONValue = ["type": "https://x/no-such-file", "detail": "There is none"]
        try await exchange.respond(OutgoingResponse(.notFound), body: problem.bytes)
    }

    private func describe(_ key: String) -> JSONValue? {
        let name = key.split(separator: "/").last.map(String.init) ?? Self.drive
        var document: [JSONValue.Member] = [
            .init("id", .text(Self.id(key))), .init("name", .text(name)),
            .init("path", .text(key.isEmpty ? Self.drive : "\(Self.drive)/\(key)")),
        ]
        if let content = self.store.content(Self.drive, key) {
            document += [.init("kind", "file"), .init("size", .integer(content.count))]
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

    private func children(
        of folder: String, _ head: RequestHead, _ exchange: HTTPExchange
    ) async throws(HTTPExchangeError) {
        let prefix = folder.isEmpty ? "" : folder + "/"
        let names = Set(
            self.keys(below: folder).map { key in
                String(key.dropFirst(prefix.count).prefix { $0 != "/" })
            })
        let after = Self.value("cursor", head)
        let left = names.sorted().filter { $0 > after }
        let page = left.prefix(self.pageKeys)
        let next = left.count > page.count ? page.last : nil
        try await self.answer(
            [
                "files": .array(page.compactMap { self.describe(prefix + $0) }),
                "next_cursor": next.map { .text($0) } ?? .null,
            ], exchange)
    }

    // MARK: - Many files

    /// Stores the files of a batch, and rejects those whose names end in `odd`.
    private func storeBatch(_ exchange: HTTPExchange) async throws(HTTPExchangeError) {
        let body = try await exchange.collectBody(limit: 1 << 28)
        let line = body.prefix { $0 != UInt8(ascii: "\n") }
        guard case .array(let changes)? = JSONValue(Array(line))?["changes"] else {
            return try await exchange.respond(OutgoingResponse(.badRequest))
        }
        var rest = body.dropFirst(line.count + 1)
        let results = changes.map { change -> JSONValue in
            let content = Array(rest.prefix(change["size"]?.integer(as: Int.self) ?? 0))
            rest.removeFirst(content.count)
            let key = Self.key(change["path"]?.text ?? "")
            guard !key.hasSuffix("odd") else { return ["problem": ["status": .integer(409)]] }
            self.store.set(Self.drive, key, content)
            let hash = SHA256.hash(content.isEmpty ? [] : SHA256.hash(content))
            return ["file": ["content_hash": .text(Hex.encode(hash))]]
        }
        try await self.answer(["results": .array(results)], exchange)
    }

    private func pack(_ folder: String, _ exchange: HTTPExchange) async throws(HTTPExchangeError) {
        let trouble = self.troubles.withLock { $0.isEmpty ? nil : $0.removeFirst() }
        let name = folder.split(separator: "/").last.map(String.init) ?? Self.drive
        var tar: [UInt8] = []
        for (place, key) in self.keys(below: folder).enumerated() {
            var content = self.store.content(Self.drive, key) ?? []
            let path = name + key.dropFirst(folder.count)
            var entry = ArchiveEntry(path, .file, sizeBytes: UInt64(content.count))
            entry.contentHash = SHA256.hash(content.isEmpty ? [] : SHA256.hash(content))
            entry.isExecutable = place == 0
            tar += TarWriter.header(of: entry)
            if case .corrupt = trouble, place == 1 { content[0] ^= 1 }
            tar += content + TarWriter.padding(after: UInt64(content.count))
        }
        tar += TarWriter.end
        try exchange.start(OutgoingResponse(.ok), length: nil)
        if case .cutAfter(let count) = trouble {
            try await exchange.write(Array(tar.prefix(count)))
            try await exchange.flush()
            return exchange.abort()
        }
        try await exchange.write(tar)
        try exchange.finish()
    }
}
