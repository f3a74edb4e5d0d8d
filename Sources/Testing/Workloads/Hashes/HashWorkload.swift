import APITesting
import Cryptography
import Formats
import IORuntime
import Primitives
import SimulatedRuntime
import Simulation

/// The editor of one shared folder tries to forge hashes, while the drive's owner uploads honestly
/// into a private folder. Each acknowledged upload must have the content that its client declared.
/// `HashChecker` compares the stored hashes with the bytes afterwards.
///
/// An upload can take stored chunks from other files, and the drive then derives its hashes from
/// digests that were recorded for those. Say that a digest of the block `1 2` is stored with the
/// chunk `2`. If uploads move that chunk behind `5`, and the drive still trusts the digest, then
/// `5 2 3` has the content hash of `1 2 3`. The owner's upload of `1 2 3` sends nothing, and
/// stores `5 2 3`.
///
/// The editor searches for such chains: most uploads rearrange the parts or blocks of a recent
/// one, under another part size. The owner uploads what the editor has declared.
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
final class HashWorkload: SimulatedWorkload, @unchecked Sendable {
    static let name = "hashes"
    static let buckets = ["hash-owner", "hash-editor"]
    static let storesManyChunks = true

    struct Folder {
        let id: String
        /// The drive's name and the folder's.
        let path: String
    }

    /// An acknowledged version of a file.
    struct Version {
        let id: String
        let version: String
        let folder: Folder
        let name: String
        /// The content that its client declared, which it must have.
        let content: Pieces
        let parts: [Pieces]
        /// The blocks of the files that it was built from, whose digests its chunks may still have.
        let earlierBlocks: [Pieces]
    }

    /// Bytes cost processor time, so a run has few steps, and files have at most three blocks.
    private static let (maxSteps, maxBlocks) = (20, 3)
    /// The number of false content hashes that the editor tries after the true one is refused.
    private static let maxGuesses = 4
    private static let verifyTimeout: Duration = .seconds(120)

    let alphabet: PieceAlphabet
    var random: SeededGenerator
    private let cluster: SimulatedCluster
    private let span: Duration
    private var users: [APIClient] = []
    /// The owner's shared and private folder, and one in the editor's own drive.
    private var folders: [Folder] = []
    private var versions: [Version] = []
    /// The versions that the editor may read, and those for which they declared a false hash.
    private var sources: [Version] = []
    private var decoys: [Version] = []
    /// The parts of the last abandoned upload.
    private var abandoned: [Pieces] = []
    /// The paths that may have old versions. Those can expire.
    private var replaced: Set<String> = []
    private var serial = 0
    private var stepCount = 0
    /// Whether the editor's last upload sent nothing. They then continue from its result.
    private var isReusing = false
    /// The nodes that have recovered, or `nil` while the faults last.
    private var recovered: [SimulatedNode]?
    private let contents: ContentChecker
    private var failures: [String] = []
    private(set) var checkedOperations = 0

    var violations: [String] { self.failures + self.contents.violations }
    private var owner: APIClient { self.users[0] }
    private var editor: APIClient { self.users[1] }
    private var now: Instant { self.cluster.simulator.now }

    init(_ cluster: SimulatedCluster, span: Duration, random: SeededGenerator) {
        var random = random
        self.alphabet = PieceAlphabet(pieceBytes: random.chance(0.2) ? 1 << 20 : 2 << 20, &random)
        self.contents = ContentChecker(
            drives: Self.buckets, users: Self.buckets, in: cluster.simulator)
        (self.cluster, self.span, self.random) = (cluster, span, random)
    }

    func setUp() async throws {
        for name in Self.buckets {
            self.users.append(try await APIClient.create(name, in: self.cluster))
        }
        for (user, name) in [(self.owner, "shared"), (self.owner, "private"), (self.editor, "own")]
        {
            let path = "\(user.name)/\(name)"
            let folder = try await self.request(
                "POST", "/v1/folders", ["path": .text(path)], as: user)
            self.folders.append(Folder(id: folder["id"]?.text ?? "", path: path))
        }
        _ = try await self.request(
            "POST", "/v1/files/\(self.folders[0].id)/grants",
            ["username": .text(self.editor.name), "role": "editor"], as: self.owner)
    }

    func run(until end: Instant) async throws {
        while self.stepCount < Self.maxSteps, self.now < end {
            let pause = self.random.duration(in: .zero...(self.span / Self.maxSteps))
            try await self.cluster.simulator.loop.sleep(for: pause)
            do {
                try await self.step()
                self.stepCount += 1
            } catch let failure as PieceUpload.Failure {
                // Faults would otherwise use up the steps.
                if failure.isMismatch { self.stepCount += 1 }
            }
        }
    }

    private func step() async throws {
        guard let source = self.pickSource() else { return try await self.recombine(nil) }
        // The last steps are the owner's, to use whatever the editor has achieved.
        if self.stepCount >= Self.maxSteps - 2 || self.random.chance(0.05) {
            try await self.uploadPrivately(like: self.random.pick(self.decoys) ?? source)
        } else if self.random.chance(0.08) {
            try await self.copyOrRestore(source)
        } else if self.random.chance(0.05) {
            await self.saveText(over: source)
        } else {
            try await self.recombine(source)
        }
    }

    /// Prefers the latest versions, since a forgery takes several steps that build on each other.
    private func pickSource() -> Version? {
        let count = self.isReusing ? 1 : self.pick([1, 1, 1, 1, 2, 3, self.sources.count])
        return self.random.pick(Array(self.sources.suffix(count)))
    }

    private func pick<Element>(_ elements: [Element]) -> Element {
        elements[self.random.below(elements.count)]
    }

    // MARK: The editor

    /// Uploads a new arrangement of the source's blocks or parts.
    private func recombine(_ source: Version?) async throws {
        let usesBlocks = source != nil && self.random.chance(self.isReusing ? 0.85 : 0.65)
        let announcement =
            usesBlocks
            ? .blocks
            : self.pick([.parts, .parts, .parts] + PieceUpload.Announcement.allCases)
        var stock =
            usesBlocks ? self.alphabet.blocks(of: source?.content ?? []) : source?.parts ?? []
        if !usesBlocks { stock += self.abandoned }
        let segments = self.arrange(stock)
        let content = segments.flatMap { $0 }
        // Only a part of several blocks can have a short block in front, which shifts the others.
        let length =
            usesBlocks && self.random.chance(0.9)
            ? content.count : self.pick([segments[0].count, 1 + self.random.below(content.count)])
        let parts = announcement.isPresignedAPI ? segments : content.batches(of: length)
        // The presigned API writes only to the sender's drive, so the owner uses it on the share.
        let folder = source?.folder ?? self.folders[0]
        let isOwners = announcement.isPresignedAPI && folder.id == self.folders[0].id
        var name = self.newName()
        if let source, !announcement.isPresignedAPI, self.random.chance(0.2),
            self.replaced.insert("\(folder.path)/\(source.name)").inserted
        {
            name = source.name
        }
        var upload = self.plan(
            parts, announcement, as: isOwners ? self.owner : self.editor, folder, name)
        if !announcement.isPresignedAPI { upload.base = source }
        if usesBlocks, segments.count == upload.blocks.count { upload.blocks = segments }
        upload.isAbandoned = announcement == .parts && self.random.chance(0.25)
        if upload.isAbandoned { self.abandoned = parts }

        let earlier = source.map { $0.earlierBlocks + self.alphabet.blocks(of: $0.content) } ?? []
        let candidates = [content] + (usesBlocks ? self.guesses(for: content, among: earlier) : [])
        self.isReusing = true
        for declared in candidates {
            upload.declared = declared
            do {
                guard let version = try await self.perform(upload, earlier: earlier) else { return }
                if declared != content { self.decoys.append(version) }
                return self.sources.append(version)
            } catch let failure as PieceUpload.Failure
                where failure.isMismatch && !upload.isHonest
            {
                continue
            }
        }
    }

    /// Draws a file's segments from the stock, with some new ones.
    private func arrange(_ stock: [Pieces]) -> [Pieces] {
        let perBlock = self.alphabet.piecesPerBlock
        func fresh(_ count: Int) -> Pieces {
            let all = (0..<PieceAlphabet.pieceCount).shuffled(using: &self.random)
            return Array(all.prefix(count))
        }
        var segments: [Pieces] = []
        // A file's last segment is the only short one, and so the one that changes alignments.
        let short = stock.last.flatMap { $0.count < perBlock ? $0 : nil }
        var rest = stock.dropLast(short == nil ? 0 : 1).shuffled(using: &self.random)
        if self.random.chance(0.15) { rest += stock.shuffled(using: &self.random) }
        if rest.isEmpty || self.random.chance(0.1) { rest.insert(fresh(perBlock), at: 0) }
        let count = self.pick([1, 2, 2, 2, 2])
        while segments.count < count { segments.append(rest.popLast() ?? fresh(perBlock)) }
        if self.random.chance(short == nil ? 0.8 : 0.95) {
            let position = self.pick([0, 0, 0, 0, 0, 0, 1, segments.count])
            segments.insert(short ?? fresh(1 + self.random.below(perBlock - 1)), at: position)
        }
        while segments.joined().count > Self.maxBlocks * perBlock { segments.removeLast() }
        return segments
    }

    /// Returns contents whose hash the drive may mistake for that of `content`: one block is
    /// replaced by an earlier one that ends in the same piece.
    private func guesses(for content: Pieces, among earlier: [Pieces]) -> [Pieces] {
        let blocks = self.alphabet.blocks(of: content)
        var guesses: [Pieces] = []
        for old in earlier.reversed() {
            for (index, block) in blocks.enumerated()
            where old.count == block.count && old.last == block.last {
                let guess = blocks[..<index].flatMap { $0 } + old + blocks[(index + 1)...].joined()
                if guess != content, !guesses.contains(guess) { guesses.append(guess) }
            }
        }
        return Array(guesses.prefix(Self.maxGuesses))
    }

    /// Copies a file, also between the drives, or makes an old version current again.
    private func copyOrRestore(_ source: Version) async throws {
        let isOld = self.isReplaced("\(source.folder.path)/\(source.name)")
        let folder = isOld ? source.folder : self.folders[self.pick([0, 0, 0, 2])]
        let name = isOld ? source.name : self.newName()
        self.put(source.content, in: folder)
        let action = isOld ? "versions/\(source.version)/restore" : "copy"
        let file = try await self.request(
            "POST", "/v1/files/\(source.id)/\(action)",
            isOld ? nil : ["parent_id": .text(folder.id), "name": .text(name)], as: self.editor)
        self.sources.append(
            self.record(file, in: folder, source.content, source.parts, source.earlierBlocks))
    }

    /// Saves one piece as the text editor does.
    private func saveText(over source: Version) async {
        let content = [self.random.below(PieceAlphabet.pieceCount)]
        self.put(content, in: source.folder)
        self.replaced.insert("\(source.folder.path)/\(source.name)")
        _ = await self.editor.save(
            self.alphabet.bytes(of: content), to: source.id, keepsVersion: true, nil,
            through: self.pick(self.recovered ?? self.cluster.machines))
    }

    // MARK: The owner

    /// Uploads the content that the editor has declared for a file, or an edit of it.
    private func uploadPrivately(like source: Version) async throws {
        let announcement = self.pick([.contentHash, .blocks] + PieceUpload.Announcement.allCases)
        var content = source.content
        if self.random.chance(0.3) {
            content[content.count - 1] = self.random.below(PieceAlphabet.pieceCount)
        }
        let length = self.pick([source.parts[0].count, self.alphabet.piecesPerBlock])
        var upload = self.plan(
            content.batches(of: length), announcement, as: self.owner, self.folders[1],
            self.newName())
        if !announcement.isPresignedAPI, source.folder.id == self.folders[0].id {
            upload.base = source
        }
        _ = try await self.perform(upload, earlier: [])
    }

    // MARK: Uploading

    private func plan(
        _ parts: [Pieces], _ announcement: PieceUpload.Announcement, as user: APIClient,
        _ folder: Folder, _ name: String
    ) -> PieceUpload {
        let content = parts.flatMap { $0 }
        return PieceUpload(
            workload: self, user: user, announcement: announcement, folder: folder, name: name,
            parts: parts, declared: content, blocks: self.alphabet.blocks(of: content))
    }

    private func perform(_ upload: PieceUpload, earlier: [Pieces]) async throws -> Version? {
        self.note(
            "\(upload.user.name) uploads \(upload.name) by \(upload.announcement): parts "
                + "\(upload.parts), blocks \(upload.blocks), declared \(upload.declared), "
                + "base \(upload.base?.name ?? "none")")
        for content in [upload.declared, upload.parts.flatMap { $0 }] {
            self.put(content, in: upload.folder)
        }
        do {
            guard let file = try await upload.perform() else { return nil }
            let parts =
                upload.declared == upload.parts.flatMap { $0 }
                ? upload.parts : upload.declared.batches(of: upload.parts[0].count)
            return self.record(file, in: upload.folder, upload.declared, parts, earlier)
        } catch let failure as PieceUpload.Failure where failure.isMismatch && upload.isHonest {
            self.fail("the honest upload of \(upload.name) was refused as a mismatch")
            throw failure
        }
    }

    /// Tells the `ContentModel` of a write. Only the first folder is shared.
    private func put(_ content: Pieces, in folder: Folder) {
        let drive = String(folder.path.splitBytes(separator: "/")[0])
        let isShared = folder.id == self.folders[0].id
        let hashed = HashedContent(
            hash: Hex.encode(self.alphabet.contentHash(of: content)),
            sizeBytes: self.alphabet.size(of: content))
        self.contents.model.put(hashed, in: drive, folder: folder.path) { isShared || $0 == drive }
    }

    private func record(
        _ file: JSONValue, in folder: Folder, _ content: Pieces, _ parts: [Pieces],
        _ earlier: [Pieces]
    ) -> Version {
        let version = Version(
            id: file["id"]?.text ?? "", version: file["version_id"]?.text ?? "", folder: folder,
            name: file["name"]?.text ?? "", content: content, parts: parts, earlierBlocks: earlier
        )
        self.versions.append(version)
        return version
    }

    /// Sends a request to any running node, and throws `PieceUpload.Failure` unless it succeeds.
    func send(
        _ method: String, _ target: String, headers: APIClient.HeaderList, body: [UInt8],
        as user: APIClient
    ) async throws -> APIResponse {
        if method == "PUT" { self.isReusing = false }
        let edge =
            self.random.pick(self.recovered ?? self.cluster.running) ?? self.cluster.machines[0]
        let response = await user.send(method, target, headers: headers, body: body, through: edge)
        if let response, response.isSuccess { return response }
        self.note("\(method) \(target) at \(edge.name): \(response?.text ?? "no response")")
        throw PieceUpload.Failure(response: response)
    }

    func request(
        _ method: String, _ target: String, _ json: JSONValue?, as user: APIClient
    ) async throws -> JSONValue {
        try await self.send(
            method, target, headers: json == nil ? [] : [("Content-Type", "application/json")],
            body: json?.bytes ?? [], as: user
        ).document ?? .null
    }

    func isReplaced(_ path: String) -> Bool { self.replaced.contains(path) }

    func note(_ text: String) { self.cluster.simulator.note(Self.name, text) }

    private func fail(_ violation: String) {
        self.note("violation: \(violation)")
        self.failures.append(violation)
    }

    private func newName() -> String {
        self.serial += 1
        return "file\(self.serial)"
    }

    // MARK: Checking

    func probe(through machine: SimulatedNode) async -> Bool {
        let target = "/v1/content/\(self.folders[1].path)/\(self.newName())"
        let bytes = self.random.bytes(5000)
        guard await self.owner.send("PUT", target, body: bytes, through: machine)?.isSuccess == true
        else { return false }
        return await self.owner.send("GET", target, through: machine)?.body == bytes
    }

    func verify(through machines: [SimulatedNode]) async throws {
        // Faults leave time for only a few large uploads, so the search continues without them.
        self.recovered = machines
        try await self.run(until: self.now + self.span)
        let end = self.now + Self.verifyTimeout
        for file in self.versions {
            let path = "\(file.folder.path)/\(file.name)"
            let user = file.folder.id == self.folders[2].id ? self.editor : self.owner
            let target = "/v1/content/\(file.id)?version_id=\(file.version)"
            var read = await user.send("GET", target, through: self.pick(machines))
            while read?.statusCode ?? 500 >= 500, self.now < end {
                try await self.cluster.simulator.loop.sleep(for: .seconds(1))
                read = await user.send("GET", target, through: self.pick(machines))
            }
            if read?.statusCode == 404, self.isReplaced(path) { continue }
            self.checkedOperations += 1
            if read?.isSuccess != true {
                self.fail("\(path) can't be read: \(read?.text ?? "no response")")
            } else if SHA256.hash(read?.body ?? []) != self.alphabet.sha256(of: file.content) {
                self.fail("\(path) was acknowledged as \(file.content), but has other bytes")
            }
        }
    }
}
