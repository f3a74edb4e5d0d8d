import APITesting
import Delta
import Formats
import HTTPSyntax
import Primitives
import SimulatedRuntime

/// One upload of `HashWorkload`: what its client declares, and the requests that carry it out.
struct PieceUpload {
    /// How an upload is announced. A new way needs a case, and its request in `announce`.
    enum Announcement: CaseIterable {
        /// `POST /v1/uploads` with the size alone, or with these hashes.
        case size, contentHash, blocks, parts, partsAndContentHash, fingerprint
        /// `POST /files/presigned-url` with the hash and size of each part, or with only the
        /// hashes and the file's fingerprint.
        case classic, classicWithoutSizes
        /// `POST /api/initiate-upload`, whose parts have any sizes, and may be left out.
        case openEnded

        /// Whether it only stores a new file in the sender's own drive, has no base, and may have
        /// parts of unequal sizes.
        var isPresignedAPI: Bool { [.classic, .classicWithoutSizes, .openEnded].contains(self) }
    }

    /// A request that failed. Its response is `nil` if none arrived.
    struct Failure: Error {
        let response: APIResponse?

        var isMismatch: Bool {
            self.response?.document?["type"]?.text?.hasByteSuffix("/content-mismatch") == true
        }
    }

    unowned let workload: HashWorkload
    let user: APIClient
    let announcement: Announcement
    let folder: HashWorkload.Folder
    let name: String
    /// What the client sends of each part that the drive asks for.
    let parts: [Pieces]
    /// The content whose hash is declared. An honest client's is that of `parts`.
    var declared: Pieces
    /// What is declared as `blocks`. An honest client cuts them every 4 MiB.
    var blocks: [Pieces]
    var base: HashWorkload.Version?
    /// Whether the client stops before the last missing part.
    var isAbandoned = false

    private var alphabet: PieceAlphabet { self.workload.alphabet }
    private var path: String { "\(self.folder.path)/\(self.name)" }
    private var size: JSONValue { .integer(self.alphabet.size(of: self.declared)) }

    var isHonest: Bool {
        self.declared == self.parts.flatMap { $0 }
            && self.blocks == self.alphabet.blocks(of: self.declared)
    }

    /// Announces the upload and sends what is missing. Returns the file, if it was acknowledged.
    ///
    /// - Throws: `Failure`. Nothing is sent after one, since that request may yet take effect.
    func perform() async throws -> JSONValue? {
        let upload = try await self.announce()
        if self.announcement == .openEnded {
            try await self.sendParts(of: upload["uploadId"] ?? .null)
        } else {
            let id = (upload["upload_id"] ?? upload["id"])?.text ?? ""
            let listed = upload["chunks"]?.elements ?? []
            let missing = listed.indices.filter { listed[$0]["status"] != "uploaded" }
            // A resumed upload keeps the part size with which it began.
            let sizes = self.parts.map { JSONValue.integer(self.alphabet.size(of: $0)) }
            let expected = listed.compactMap { $0["size"] }
            guard missing.isEmpty || expected.isEmpty || expected == sizes else { return nil }
            self.workload.note("missing parts \(missing) of \(listed.count)")
            let file = try await self.sendParts(missing, of: id) ?? upload["file"]
            guard self.announcement.isPresignedAPI else { return file == .null ? nil : file }
        }
        return try await self.request("GET", "/v1/files?path=\(self.path)")
    }

    private func announce() async throws -> JSONValue {
        func hex(_ content: Pieces) -> JSONValue {
            .text(Hex.encode(self.alphabet.sha256(of: content)))
        }
        let contentHash = JSONValue.Member(
            "content_hash", .text(Hex.encode(self.alphabet.contentHash(of: self.declared))))
        let partHashes = JSONValue.Member("chunks", .array(self.parts.map(hex)))
        var members: [JSONValue.Member]
        switch self.announcement {
        case .size: members = []
        case .contentHash: members = [contentHash]
        case .parts: members = [partHashes]
        case .partsAndContentHash: members = [partHashes, contentHash]
        case .fingerprint: members = [.init("fingerprint", hex(self.declared))]
        case .blocks:
            let hashes = Base64.encode(self.blocks.flatMap(self.alphabet.sha256))
            members = [.init("blocks", .text(hashes))] + (self.isHonest ? [] : [contentHash])
        case .classic, .classicWithoutSizes:
            let hasSizes = self.announcement == .classic
            let list = self.parts.map { part -> JSONValue in
                [
                    "id": hex(part),
                    "size": hasSizes ? .integer(self.alphabet.size(of: part)) : .null,
                ]
            }
            return try await self.request(
                "POST", "/files/presigned-url",
                [
                    "name": self.pathInDrive, "size": self.size, "chunks": .array(list),
                    "id": hasSizes ? .null : hex(self.declared),
                ])
        case .openEnded:
            return try await self.request(
                "POST", "/api/initiate-upload", ["fileName": self.pathInDrive])
        }
        // A single part is declared as whole blocks, which lets the drive fill it with the base's.
        let partBytes =
            self.parts.count == 1
            ? self.blocks.count * HashedContent.blockBytes : self.alphabet.size(of: self.parts[0])
        members += [
            .init("parent_id", .text(self.folder.id)), .init("name", .text(self.name)),
            .init("size", self.size), .init("chunk_size", .integer(partBytes)),
        ]
        if let base {
            members.append(
                .init("base", ["file_id": .text(base.id), "version_id": .text(base.version)]))
        }
        return try await self.request("POST", "/v1/uploads", .object(members))
    }

    private var pathInDrive: JSONValue {
        .text(String(self.path.dropFirst(self.user.name.count + 1)))
    }

    // MARK: Sending

    /// Sends each part whole, in two ranges, or as a patch. Returns the completed file, if any.
    private func sendParts(_ missing: [Int], of id: String) async throws -> JSONValue? {
        var order = missing.shuffled(using: &self.workload.random)
        // While another part is missing, one that was sent or reused can be replaced.
        let others = self.parts.indices.filter { $0 != order.last }
        if !order.isEmpty, self.workload.random.chance(0.15), !self.workload.isReplaced(self.path),
            let index = self.workload.random.pick(others)
        {
            let wrong = self.parts[index].map { ($0 + 1) % PieceAlphabet.pieceCount }
            for content in [wrong, self.parts[index]] {
                let target = "/v1/uploads/\(id)/chunks/\(index + 1)"
                try await self.put(self.alphabet.bytes(of: content), to: target)
            }
            order.removeAll { $0 == index }
        }
        var last: APIResponse?
        for index in order.dropLast(self.isAbandoned ? 1 : 0) {
            let (target, part) = ("/v1/uploads/\(id)/chunks/\(index + 1)", self.parts[index])
            let bytes = self.alphabet.bytes(of: part)
            if let base, self.workload.random.chance(0.3) {
                let hash = Hex.encode(self.alphabet.sha256(of: part))
                last = try await self.put(
                    self.patch(building: part, from: base.content), to: "\(target)?sha256=\(hash)",
                    headers: [("Content-Type", Patch.mediaType)])
            } else if self.workload.random.chance(0.15), !self.announcement.isPresignedAPI {
                let cut = bytes.count / 4 * (1 + self.workload.random.below(3))
                try await self.put(Array(bytes[..<cut]), to: "\(target)?length=\(cut)")
                last = try await self.put(Array(bytes[cut...]), to: "\(target)?offset=\(cut)")
            } else {
                last = try await self.put(bytes, to: target)
            }
        }
        return last?.document?["file"]
    }

    private func patch(building part: Pieces, from base: Pieces) -> [UInt8] {
        let size = UInt64(self.alphabet.pieceBytes)
        let operations = part.map { piece -> Patch.Operation in
            guard let index = base.firstIndex(of: piece).map(UInt64.init) else {
                return .literal(self.alphabet.bytes(of: [piece])[...])
            }
            return .copy(index * size..<(index + 1) * size)
        }
        return Patch(operations).encoded
    }

    /// Sends the parts among others that the completion leaves out.
    private func sendParts(of id: JSONValue) async throws {
        func put(_ content: Pieces, as number: Int) async throws -> APIResponse {
            let query = "fileName=\(self.pathInDrive.text ?? "")"
            return try await self.put(
                self.alphabet.bytes(of: content),
                to: "/api/parts/\(id.text ?? "")/\(number)?\(query)")
        }
        var kept: [JSONValue] = []
        for (index, part) in self.parts.enumerated() {
            let number = 2 * (index + 1)
            if self.workload.random.chance(0.3) { _ = try await put([0], as: number - 1) }
            let etag = try await put(part, as: number).headers.text("etag") ?? ""
            kept.append(["PartNumber": .integer(number), "ETag": .text(etag)])
        }
        _ = try await self.request(
            "POST", "/api/complete-upload",
            ["fileName": self.pathInDrive, "uploadId": id, "parts": .array(kept)])
    }

    @discardableResult
    private func put(
        _ body: [UInt8], to target: String, headers: APIClient.HeaderList = []
    ) async throws -> APIResponse {
        try await self.workload.send("PUT", target, headers: headers, body: body, as: self.user)
    }

    private func request(
        _ method: String, _ target: String, _ json: JSONValue? = nil
    ) async throws -> JSONValue {
        try await self.workload.request(method, target, json, as: self.user)
    }
}
