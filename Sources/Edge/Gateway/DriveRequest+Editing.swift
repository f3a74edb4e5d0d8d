import APIDocuments
import Catalog
import DriveAccess
import Formats
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives

/// Opening and saving a text file with its editing state, for users and for visitors of edit links.
///
/// The *state* is data that editors save along with the file's bytes, to merge their changes. It is
/// opaque to the server. See `ops/design/editing.md`.
extension DriveRequest {
    /// The bytes, their Base64, the response, and its compressed form.
    private static var memoryPerOpenedByte: Int { 5 }

    /// Returns a file's current bytes and state. A state that can't be read is dropped.
    ///
    /// - Throws: `DriveRefusal.forbidden` unless the subject is an editor, or `Denial.quarantined`
    ///   if virus scanning withholds the bytes. The state has the same text, so it is withheld too.
    package func openText(at path: ItemPath, in name: BucketName) async throws -> OpenedTextDocument
    {
        try await self.openText(at: path, in: name, mayDropState: true)
    }

    private func openText(at path: ItemPath, in name: BucketName, mayDropState: Bool) async throws
        -> OpenedTextDocument
    {
        var edited = try await self.findEdited(at: path, in: name)
        // What was typed in the editor has a state, and reaches the other editors unscanned anyway.
        if edited.state == nil, edited.file.scan == ScanStatus(.pending, mayRead: true) {
            _ = try await self.drive(name).find(path, withBytes: true)
            edited = try await self.findEdited(at: path, in: name)
        }
        try edited.file.scan?.requireReadable()
        let (drive, exchange) = (try self.drive(name), self.exchange)
        guard let object = edited.file.object else { throw DriveRefusal.wrongKind }
        guard object.head.size <= SaveText.maxBytes else { throw Refusal.tooLargeToEdit }
        let text = try await drive.text(
            of: edited.file, as: nil, reserving: exchange.memory, on: exchange.loop)
        let size = Int(object.head.size + (edited.state?.head.size ?? 0))
        try await exchange.memory.reserve(
            forDocumentOf: 0, growth: 0, bufferBytes: Self.memoryPerOpenedByte * size)
        func read(_ object: FoundObject) async throws -> [UInt8] {
            let reader = try await drive.read(object, of: edited.file.item, on: exchange.loop)
            return try await reader.collect(0..<object.head.size)
        }
        func base64(_ bytes: [UInt8]) async -> String {
            await self.drives.environment.blocking(.compute) { Base64.encode(bytes) }
        }
        let content = try await read(object)
        var state: String?
        if let stored = edited.state {
            do {
                state = await base64(try await read(stored))
            } catch AccessError.unreadable where mayDropState {
                if try await self.dropState(of: edited.file.item, in: name, keeping: content) {
                    // A request must not wait for a pool of which it holds a part.
                    exchange.memory.release(.document)
                    exchange.memory.release(.buffers)
                    return try await self.openText(at: path, in: name, mayDropState: false)
                }
            }
        }
        return OpenedTextDocument(
            item: edited.file.item.number.text,
            etag: "\"\(edited.file.item.etag)\"", versionID: object.head.version.description,
            content: await base64(content), encoding: EncodingDocument(of: text), state: state,
            saveIds: edited.saveIDs.map { id in
                Hex.encode((0..<8).map { UInt8(truncatingIfNeeded: id >> (56 - 8 * $0)) })
            }, scanned: edited.file.scan != nil)
    }

    /// Saves a file's own bytes without a state, so that all editors begin a new epoch from them.
    ///
    /// Nobody can tell whether an unreadable state will return, and another edge may have it in
    /// its cache. If it were only left out of a response, editors of one version would alternate
    /// between two epochs, and insert their unsaved text twice.
    ///
    /// - Returns: `false` if someone else has locked the file. The caller can't save then, so
    ///   leaving the state out does no harm.
    private func dropState(of item: Item, in name: BucketName, keeping bytes: [UInt8]) async throws
        -> Bool
    {
        let id = self.drives.environment.randomBytes(8).reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
        let save = TextSave(
            path: ItemPath(from: item.number), base: item.change, id: id, keepsVersion: false)
        do {
            _ = try await self.drive(name).save(bytes, state: [], save, on: self.exchange.loop)
        } catch DriveRefusal.changed {
            // Another editor has dropped or replaced the state meanwhile.
        } catch DriveRefusal.locked {
            return false
        }
        return true
    }

    /// Saves a file's bytes and its state, which the request has whole or as a patch.
    ///
    /// - Parameter parameter: Returns a parameter of the request's query.
    package func saveText(
        at path: ItemPath, in name: BucketName, parameter: (String) -> String?
    ) async throws -> SavedTextDocument {
        // Nothing is stored for someone whom the drive would refuse.
        let edited = try await self.findEdited(at: path, in: name)
        let item = edited.file.item
        guard case .tags(let tags)? = Conditions(self.exchange.head.headers)?.match, tags.count == 1
        else { throw Refusal.invalid("If-Match", "A save needs exactly one ETag in If-Match") }
        guard let id = parameter("save_id").flatMap({ Hex.decode($0) }), id.count == 8 else {
            throw Refusal.invalid("save_id", "save_id must be 16 hexadecimal digits")
        }
        let keep = parameter("keep") ?? "false"
        guard keep == "true" || keep == "false" else {
            throw Refusal.invalid("keep", "keep must be true or false")
        }
        // An ETag that this server didn't issue matches no change.
        var save = TextSave(
            path: ItemPath(from: item.number),
            base: FileETag.change(tags[0]) ?? VersionID(rawValue: 0),
            id: id.reduce(UInt64(0)) { $0 << 8 | UInt64($1) }, keepsVersion: keep == "true")
        if let label = parameter("encoding") {
            guard let encoding = TextEncoding(label: label.utf8) else {
                throw Refusal.invalid("encoding", "encoding must be a name such as windows-1251")
            }
            save.encoding = ChosenEncoding(encoding.name)
        }
        let body = try await SaveBody(of: self.exchange, parameter: parameter)
        let (drive, loop) = (try self.drive(name), self.exchange.loop)
        if edited.saveIDs.contains(save.id) {
            // A repeated save needs only its receipt, and the base of its patch is gone. No file
            // has change 0, so nothing is written if the receipt has just expired.
            let repeated = TextSave(
                path: save.path, base: VersionID(rawValue: 0), id: save.id, keepsVersion: false)
            let saved = try await drive.save([], state: [], repeated, on: loop)
            return SavedTextDocument(etag: "\"\(saved.item.etag)\"")
        }
        guard let object = edited.file.object else { throw DriveRefusal.wrongKind }
        // An editor that has lost a race costs no command.
        guard item.change == save.base else { throw DriveRefusal.changed }
        let oldBytes =
            min(Int(clamping: object.head.size), SaveText.maxBytes)
            + Int(edited.state?.head.size ?? 0)
        let newBytes = body.textBytes + body.stateBytes
        // The bandwidth limit bounds the work that a short patch can cause. Its pause can be long,
        // so the request must not hold the memory yet.
        if body.isPatch { await self.exchange.moved(max(oldBytes, newBytes)) }
        // A patch needs a second copy of both: the base in one piece, and its output.
        try await self.exchange.memory.reserve(
            forDocumentOf: (body.isPatch ? 2 : 1) * (oldBytes + newBytes), growth: 0)
        let base = try await drive.base(
            edited, textBytes: body.textBytes, stateBytes: body.stateBytes, on: loop)
        let (text, state) = try await body.contents(self.drives.environment) {
            try await drive.bytes(of: base, on: loop)
        }
        let saved = try await drive.save(text, state: state, save, over: base, on: loop)
        return SavedTextDocument(etag: "\"\(saved.item.etag)\"")
    }

    /// Refuses a conflict copy whose folder has readers who couldn't see what it comes from.
    ///
    /// - Parameter etag: The original's ETag in the state that the copy comes from.
    package func admitConflictCopy(of etag: String, at path: ItemPath, in name: BucketName)
        async throws
    {
        let folder = ItemPath(from: path.start, Array(path.names.dropLast()))
        if try await self.drive(name).addsAudience(toCopyOf: etag, in: folder) == false {
            return
        }
        throw Refusal(
            .conflict, code: "wider-audience",
            "This conflict copy could show earlier content to others who can read the folder")
    }

    private func findEdited(at path: ItemPath, in name: BucketName) async throws -> EditedFile {
        let edited = try await self.query(EditingQuery(path, in: name, for: try self.subject))
        guard edited.file.role >= .editor else { throw DriveRefusal.forbidden }
        try edited.file.scan?.requireUninfected()
        return edited
    }
}
