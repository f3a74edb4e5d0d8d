import Catalog
import ClusterClient
import Formats
import IORuntime
import ObjectAccess
import Primitives

/// The destination and options of a `SaveText`.
@Memberwise package struct TextSave: Sendable {
    package let path: ItemPath
    /// The `Item.change` that the file must still have.
    package let base: VersionID
    /// Chosen by the client, so that it can repeat a save whose response was lost.
    package let id: UInt64
    /// Whether the overwritten content must become an old version, even if an earlier save wrote
    /// it.
    package let keepsVersion: Bool
    package var encoding: ChosenEncoding?
}

/// The text and state that a save replaces. They are read once, both to apply a patch and to find
/// the chunks that stay.
package struct SaveBase: Sendable {
    fileprivate let edited: EditedFile
    fileprivate let text: Predecessor
    fileprivate let state: Predecessor
}

extension DriveHandle {
    /// A text, and two conversions of three times its size, with their copies.
    private static let memoryPerTextByte = 8

    /// Reads as much of a file as search does, so that both decide on the same encoding, and
    /// records the read in the audit log.
    ///
    /// - Parameter encoding: An encoding to use instead of the file's own.
    /// - Returns: `nil` for a folder or binary content.
    package func text(
        of found: FoundItem, as encoding: TextEncoding?, reserving memory: RequestMemory,
        on loop: any EventLoop
    ) async throws -> DecodedText? {
        guard let object = found.object, let current = found.item.file else { return nil }
        self.access.reads.note(found.item, in: self.name, by: self.subject, on: loop)
        let size = min(Int(clamping: object.head.size), PlainText.maxBytes)
        try await memory.reserve(forDocumentOf: Self.memoryPerTextByte * size, growth: 0)
        let reader = try await self.read(object, of: found.item, on: loop)
        let bytes = try await reader.collect(0..<UInt64(PlainText.maxBytes))
        let isComplete = UInt64(bytes.count) == object.head.size
        var chosen = current.details.encoding
        if object.head.version != current.head.version { chosen = chosen?.inherited }
        let hint = encoding.map { DecodedText.Hint.chosen($0) } ?? chosen?.hint
        return await self.access.environment.blocking(.compute) { () -> DecodedText? in
            DecodedText(bytes, isComplete: isComplete, hint: hint)
        }
    }

    /// Returns whether a conflict copy in a folder may show a state to someone who couldn't see it,
    /// or `nil` until all nodes can tell. See `CopyAudienceQuery`.
    ///
    /// - Parameter etag: The file's ETag in that state, of the files API or of WebDAV. Both begin
    ///   with its number and a change. Anything else stands for an unknown state.
    package func addsAudience(toCopyOf etag: String, in folder: ItemPath) async throws -> Bool? {
        guard self.access.objects.metadata.cluster.isSupportedByAllNodes(.release04) else {
            return nil
        }
        let words = etag.split { $0 == "-" || $0 == "\"" }
        let change = words.count < 2 ? nil : UInt128(words[1], radix: 16)
        let query = CopyAudienceQuery(
            of: change == nil ? nil : ItemNumber(text: words[0]),
            at: VersionID(rawValue: change ?? 0), to: folder, in: self.name, for: self.subject)
        return try await self.query(query).isWider
    }

    /// Reads what a save of these sizes may reuse of a file and its state.
    package func base(
        _ edited: EditedFile, textBytes: Int, stateBytes: Int, on loop: any EventLoop
    ) async throws -> SaveBase {
        let (bucket, bodies) = (try await self.open(), self.access.objects.bodies)
        let text = await bodies.predecessor(
            edited.file.object, ofBodyWith: textBytes, in: bucket, on: loop)
        let state = await bodies.predecessor(
            edited.state, ofBodyWith: stateBytes, in: bucket, on: loop)
        return SaveBase(edited: edited, text: text, state: state)
    }

    /// Returns a file's bytes followed by its state, or `nil` if a patch can't build on them.
    package func bytes(of base: SaveBase, on loop: any EventLoop) async throws -> [UInt8]? {
        let file = base.edited.file
        // Whether a patch has the declared hash would tell its sender what is withheld.
        guard let text = file.object, text.blockingVerdict == nil,
            text.head.size <= SaveText.maxBytes
        else { return nil }
        func read(_ object: FoundObject?, _ known: Predecessor) async throws -> [UInt8] {
            guard let object else { return [] }
            if let bytes = known.bytes { return bytes }
            return try await self.read(object, of: file.item, on: loop)
                .collect(0..<object.head.size)
        }
        do {
            return try await read(text, base.text) + read(base.edited.state, base.state)
        } catch AccessError.unreadable { return nil }
    }

    /// Stores a file's bytes and its editing state, which may be empty, with one command.
    ///
    /// - Parameter previous: The file and state whose unchanged chunks are reused.
    package func save(
        _ bytes: [UInt8], state: [UInt8], _ save: TextSave, over previous: SaveBase? = nil,
        on loop: any EventLoop
    ) async throws -> LocatedItem {
        let (bucket, bodies) = (try await self.open(), self.access.objects.bodies)
        let sender = LiveSubject(self.subject, self.access)
        var stateRows: [BodyRow] = []
        if state.count > bodies.inlineBytes {
            let written = try await bodies.write(
                state, revising: previous?.state, in: bucket, on: loop, deadline: self.deadline())
            stateRows = [written.row]
        } else if !state.isEmpty {
            stateRows = [try await self.writeInline(state, in: bucket, on: loop).row]
        }
        let (body, row) = try await self.writeText(
            bytes, revising: previous?.text, in: bucket, on: loop)
        // `submit` tests only the text's chunks, and the state's are older.
        let stateContent = try await bodies.secured(stateRows, in: bucket, on: loop).first?
            .content(in: bucket)
        let deadline = max(body.commitDeadline, self.access.objects.callDeadline)
        var details = FileDetails()
        details.encoding = save.encoding
        let file = self.access.describe(body, attributes: ObjectAttributes(), details: details)
        let subject = try await sender.current(deadline: deadline)
        let outcome: DriveOutcome = try await bodies.submit(
            referencing: row, in: bucket, on: loop, deadline: deadline
        ) { content in
            SaveText(
                file, content, to: save.path, in: self.name, by: subject, base: save.base,
                id: save.id, state: stateContent, stateBytes: UInt64(state.count),
                keepsVersion: save.keepsVersion)
        }
        switch outcome {
        case .itemChanged(let located): return located
        case .driveRefused(let refusal): throw refusal
        case .bucketReplaced: throw self.access.objects.buckets.bucketReplaced(bucket)
        case .chunkMarkedForDeletion:
            guard previous != nil else { throw bodies.lateCommit() }
            return try await self.save(bytes, state: state, save, on: loop)
        }
    }

    /// Stores even a short text as a chunk, which a download can still read after the next save.
    private func writeText(
        _ bytes: [UInt8], revising previous: Predecessor?, in bucket: OpenBucket,
        on loop: any EventLoop
    ) async throws -> (body: WrittenBody, row: BodyRow) {
        let bodies = self.access.objects.bodies
        do {
            return try await bodies.write(
                bytes, revising: previous, in: bucket, on: loop, deadline: self.deadline())
        } catch  where bytes.count <= bodies.inlineBytes {
            // A note is saved even if the stores are full, or the upload volume is used up.
            return try await self.writeInline(bytes, in: bucket, on: loop)
        }
    }

    private func writeInline(
        _ bytes: [UInt8], in bucket: OpenBucket, on loop: any EventLoop
    ) async throws -> (body: WrittenBody, row: BodyRow) {
        let bodies = self.access.objects.bodies
        let declared = DeclaredBody(sizeBytes: UInt64(bytes.count), wantsMD5: false)
        let body = try await bodies.write(
            BytesSource(bytes), declared,
            for: BodyDestination(key: OpenFileUpload.key, bucket: bucket),
            on: loop, deadline: self.deadline())
        guard case .row(let row) = body.content else { brokenInvariant("an inline body is a row") }
        return (body, row)
    }
}
