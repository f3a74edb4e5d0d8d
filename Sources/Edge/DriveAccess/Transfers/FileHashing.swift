import Catalog
import Cryptography
import IORuntime
import ObjectAccess
import Primitives
import Telemetry

/// Reads a stored file to compute its fingerprint, in turns that any edge can continue.
///
/// No edge sees all parts of an upload in order, so only a second read gives its SHA-256. If the
/// file is `HashState.unchecked`, the same read checks the hashes that it has. See
/// ops/design/fingerprints.md.
package struct FileHashing: Sendable {
    /// While this edge receives uploads, background work pauses this many times as long as it runs.
    private static let pauseFactor = 3

    private let drives: DriveAccess
    private let subject: Subject
    private let isBackground: Bool

    /// - Parameter isBackground: Whether nobody is waiting for the result.
    package init(_ drives: DriveAccess, for subject: Subject, isBackground: Bool = false) {
        self.drives = drives
        self.subject = subject
        self.isBackground = isBackground
    }

    /// Continues to hash a file, and commits how far it got. It makes some progress even if `end`
    /// has passed.
    ///
    /// - Returns: Whether nothing is left to read.
    /// - Throws: A `DriveRefusal` if the subject may not read the file, or an `AccessError`.
    package func advance(
        _ item: DriveItem, until end: Instant, on loop: any EventLoop
    ) async throws -> Bool {
        let drive = self.drives.drive(item.drive, for: self.subject)
        let found = try await drive.findEvenIfWithheld(ItemPath(from: item.number))
        guard found.located.isPresent, let file = found.item.file,
            let object = found.object?.ignoringVerdict,
            file.details.hashState != .damaged
        else { return true }
        let isCheck = file.mayBeForged
        guard file.head.sha256 == nil || isCheck else { return true }

        var hasher = ResumableHasher(file, checksContentHash: isCheck)
        let start = hasher.saved.offset
        let reader = try await ReadPermission(forSystemIn: item.drive, self.drives, on: loop)
            .open(object)
        reader.mayStore = false
        reader.restrict(to: start..<file.head.size)
        while loop.now < end || hasher.saved.offset == start {
            let (before, began) = (hasher, loop.now)
            guard let bytes = try await reader.nextCharged() else { break }
            hasher = await self.drives.environment.blocking(.compute) {
                before.updated(with: bytes)
            }
            if self.isBackground, self.drives.objects.bodies.heldBytes > 0, loop.now < end {
                try await loop.sleep(
                    for: min((loop.now - began) * Self.pauseFactor, end - loop.now))
            }
        }
        let isDone = reader.remainingBytes == 0
        var record = RecordFileHash(isDone ? hasher.finished : hasher.saved, of: item)
        if isDone { record.verdict = .sound }
        if isDone, isCheck, try await !self.hasTrueHashes(file, hasher, item, reader) {
            record.verdict = .damaged
        }
        _ = try await self.drives.submit(record, deadline: self.drives.stepDeadline)
        if record.verdict == .damaged {
            self.drives.logger.warning(
                "file damaged: its content doesn't have its hash",
                ["file": "\(item.drive):\(item.number)", "uploaded_by": "\(found.item.author)"])
        }
        return isDone
    }

    /// Returns whether a file that was read to its end has its content hash, and each of its parts
    /// its SHA-256. The `FileDetails.partListHash` follows from those.
    private func hasTrueHashes(
        _ file: StoredFile, _ hasher: ResumableHasher, _ item: DriveItem, _ reader: ObjectReader
    ) async throws -> Bool {
        let computed = hasher.finished.contentHashState
        guard file.details.contentHash ?? computed == computed else { return false }
        var next: PartNumber? = .min
        while let first = next {
            let query = ManifestPartsQuery(
                file.head.manifest, in: item.drive, from: first,
                limit: CatalogLimits.partRowsPerPage)
            let page = try await self.drives.query(query, deadline: self.drives.stepDeadline)
            next = page.next?.next
            for part in page where part.mayHaveUnboundHash && part.sha256 != nil {
                guard let range = reader.parts?.part(part.number)?.range else { continue }
                var hash: [UInt8]?
                try await FileBlocks(reader)
                    .hashPieces(of: range, pieceBytes: range.count, crc: .crc32) {
                        hash = $0.sha256
                    }
                guard hash == part.sha256 else { return false }
            }
        }
        return true
    }
}

/// Computes a file's SHA-256, and optionally its content hash, from where a `HashProgress` ended.
private struct ResumableHasher: Sendable {
    /// The latest point from which another edge can continue.
    private(set) var saved: HashProgress
    private var offset: UInt64
    private var whole: ResumableSHA256
    /// The digest of the SHA-256s of the blocks before `block`, or `nil` if that isn't wanted.
    private var blockHashes: ResumableSHA256?
    private var block = SHA256Digest()

    init(_ file: StoredFile, checksContentHash: Bool) {
        let zero = ResumableSHA256().state
        self.saved = HashProgress(
            of: file.head.manifest, offset: 0, state: zero,
            contentHashState: checksContentHash ? zero : nil)
        if let saved = file.hashProgress, !checksContentHash || saved.contentHashState != nil {
            self.saved = saved
        }
        let offset = self.saved.offset
        self.offset = offset
        self.whole = ResumableSHA256(state: self.saved.state, offset: offset)
        let listBytes = offset / CatalogLimits.blockBytes * UInt64(SHA256.sizeBytes)
        self.blockHashes = self.saved.contentHashState.map {
            ResumableSHA256(state: $0, offset: listBytes)
        }
    }

    func updated(with bytes: ArraySlice<UInt8>) -> Self {
        var (next, rest) = (self, bytes)
        while !rest.isEmpty {
            let inBlock = CatalogLimits.blockBytes - next.offset % CatalogLimits.blockBytes
            next.update(withinBlock: rest.prefix(Int(inBlock)))
            rest = rest.dropFirst(Int(inBlock))
        }
        return next
    }

    private mutating func update(withinBlock bytes: ArraySlice<UInt8>) {
        self.whole.update(bytes)
        self.offset += UInt64(bytes.count)
        if self.blockHashes != nil {
            self.block.update(bytes)
            guard self.offset.isMultiple(of: CatalogLimits.blockBytes) else { return }
            self.blockHashes?.update(self.block.finish()[...])
            self.block = SHA256Digest()
            // SHA-256 has a state only after each 64 bytes, which are the hashes of two blocks.
            guard self.offset.isMultiple(of: 2 * CatalogLimits.blockBytes) else { return }
        }
        self.saved = HashProgress(
            of: self.saved.content, offset: self.whole.offset, state: self.whole.state,
            contentHashState: self.blockHashes?.state)
    }

    /// The digests, once the whole file has been hashed.
    var finished: HashProgress {
        var list = self.blockHashes
        if !self.offset.isMultiple(of: CatalogLimits.blockBytes) {
            list?.update(self.block.finish()[...])
        }
        return HashProgress(
            of: self.saved.content, offset: self.offset, state: self.whole.finish(),
            contentHashState: list?.finish())
    }
}
