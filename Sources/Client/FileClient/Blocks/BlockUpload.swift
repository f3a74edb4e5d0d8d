import APIDocuments
import Delta
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives

/// Uploads a file to a drive in parts, in parallel and across edges, and sends only what the
/// drive lacks.
///
/// The cluster identifies an unfinished upload by its content hash, so a later run resumes it
/// without local state. A run with another destination gets a new upload, which begins with the
/// blocks that the first has received. Only content that matches `hashes` is ever stored.
struct BlockUpload: PartUpload {
    /// A part's zero-based index, and the ranges of all missing parts that the base has.
    typealias Part = (index: Int, copies: CopyList)

    /// The API's limit on the number of hashes in `blocks`.
    private static let maxAnnouncedBlocks = 1 << 16
    /// Patches and ranges are built in memory. Only files above 300 GiB have larger parts.
    private static let maxBufferedBytes = 32 << 20
    /// A busy edge may be unable to append a longer range.
    private static let maxRangeBytes = 512 << 10

    let client: FileClient
    let file: any File
    let hashes: BlockHashes
    /// The version from which unchanged data is taken.
    let base: DriveVersion?
    /// What error messages should name.
    let subject: String
    let tally: PartTally
    /// If set, the file is stored only after a last check.
    var gate: UploadGate?

    // `run` sets the rest.
    var id = ""
    var plan = PartPlan(sizeBytes: 0)
    /// The parts that the cluster lacks, and that haven't been begun, in ascending order.
    var missing: ArraySlice<Int> = []
    var copies: CopyList?
    /// The stored file, if no part was needed.
    var stored: FileDocument?
    /// A condition that the cluster doesn't keep with the upload.
    var ifMoveKeepsReaders: Requests.PlannedMove?

    var isResumable: Bool { self.gate?.isAbandoned != true }

    /// Returns the API's description of the stored file. After a lost response, that can be a
    /// later version by somebody else.
    ///
    /// - Parameter request: The file's place, size, attributes and conditions.
    /// - Throws: `.changedWhileSent` if the file doesn't match `hashes`.
    func run(_ request: Requests.NewUpload) async throws(FileClientError) -> FileDocument {
        // If the drive has the content, opening the upload stores the file.
        try await self.gate?.check()
        let (interrupted, size) = (self.client.interruptedUploads, self.hashes.sizeBytes)
        let key = InterruptedUploads.Key(request, contentHash: self.hashes.contentHash)
        var upload = self
        // From now on, a run for another destination must not cancel what this one resumes.
        let earlier = interrupted.remove(key)
        do throws(FileClientError) {
            try await upload.openWithinQuota(request)
            self.tally.finished(keptBytes: size - upload.plan.sizeBytes(of: upload.missing))
            let file = try await upload.sendParts(ofBytes: size)
            _ = await self.cancelInterrupted()
            return file
        } catch {
            if let id = upload.id.isEmpty ? earlier : upload.id { interrupted.add(id, for: key) }
            throw error
        }
    }

    /// Opens the upload, if necessary at the cost of the interrupted ones with the same content.
    private mutating func openWithinQuota(
        _ request: Requests.NewUpload
    ) async throws(FileClientError) {
        do { try await self.open(request) } catch {
            guard case .refused(let refusal, _) = error,
                refusal.status == Status.insufficientStorage.rawValue,
                await self.cancelInterrupted()
            else { throw error }
            try await self.open(request)
        }
    }

    /// Cancels this client's interrupted uploads of the content, and returns whether it had any.
    private func cancelInterrupted() async -> Bool {
        let ids = self.client.interruptedUploads.removeAll(of: self.hashes.contentHash)
        for id in ids { await self.cancel(id) }
        return !ids.isEmpty
    }

    /// Starts the upload, or finds the one from an earlier run.
    private mutating func open(_ request: Requests.NewUpload) async throws(FileClientError) {
        let (size, count) = (self.hashes.sizeBytes, self.hashes.blocks.count)
        var request = request
        request.signedURLs = false
        request.contentHash = Hex.encode(self.hashes.contentHash)
        self.ifMoveKeepsReaders = request.ifMoveKeepsReaders
        // Base64 takes 43 bytes for a hash. Patches copy the blocks that aren't announced.
        if self.base != nil || count > 1,
            count <= min(Self.maxAnnouncedBlocks, self.client.edges.maxBodyBytes / 43)
        {
            request.blocks = Base64.encode(self.hashes.blocks.flatMap { $0 })
        }
        if let base {
            request.base = .init(fileID: base.file, versionID: base.version)
        } else {
            // With a base the default is best, because a part is kept only as a whole.
            let blocks = self.client.blocksPerRequest(of: count)
            if count <= blocks * Int(PartPlan.maxParts) {
                request.chunkSize = UInt64(blocks) * BlockHashes.blockBytes
            }
        }
        var call = API.createUpload(body: request, about: self.subject)
        // Only `put` names a path. Sync compares names itself.
        if request.path != nil { call.request.headers.append(API.exactSpelling) }
        let document = try await self.client.objects.drives.fetch(call)
        let partBytes = document.upload.chunkSize
        guard (1...UInt64(Int64.max)).contains(partBytes),
            partBytes.isMultiple(of: BlockHashes.blockBytes)
        else { throw .malformedResponse(subject: self.subject) }
        (self.id, self.stored) = (document.upload.id, document.file)
        self.plan = PartPlan(sizeBytes: size, partBytes: partBytes)
        // Each pair is the first and last number of a run of missing parts, counted from 1.
        for pair in document.missing {
            // An empty file has one part.
            guard pair.count == 2, let first = pair.first, let last = pair.last,
                first > (self.missing.last ?? -1) + 1, first <= last,
                last <= max(1, self.plan.partCount)
            else { throw .malformedResponse(subject: self.subject) }
            self.missing += first - 1..<last
        }
    }

    mutating func nextPart() async throws(FileClientError) -> Part? {
        guard self.stored == nil else { return nil }
        if self.copies == nil { self.copies = try await self.findCopies() }
        return self.missing.popFirst().map { ($0, self.copies ?? CopyList()) }
    }

    func complete(_ files: [FileDocument?]) async throws(FileClientError) -> FileDocument {
        for case let file? in [self.stored] + files { return file }
        try await self.gate?.check()
        let body = Requests.UploadCompletion(ifMoveKeepsReaders: self.ifMoveKeepsReaders)
        return try await self.client.objects.drives.fetch(
            API.completeUpload(self.id, body: body, about: self.subject))
    }

    /// Returns the ranges of the missing parts that the base has.
    private func findCopies() async throws(FileClientError) -> CopyList {
        guard let base, self.plan.partBytes <= Self.maxBufferedBytes else { return CopyList() }
        let blocks = self.missing.flatMap { BlockHashes.blocks(in: self.plan.range($0)) }
        do {
            let search = DeltaSearch(
                local: self.file, localHashes: self.hashes, remote: base,
                remoteHashes: try await base.hashes())
            return try await search.copiesToUpload(blocks)
        } catch {
            // A user may be able to replace a file without being able to read it, and the edge
            // can't compute the hashes of a damaged one.
            switch error {
            case .refused, .retriesExhausted(_, _, _, .some, _): return CopyList()
            default: throw error
            }
        }
    }

    func abort() async { await self.cancel(self.id) }

    private func cancel(_ id: String) async {
        do {
            try await self.client.objects.drives.send(API.cancelUpload(id, about: self.subject))
        } catch {
            // The cluster deletes uploads that receive no part for a week.
        }
    }

    // MARK: - Parts

    /// Sends a part, as a patch if the base has some of it. Returns the file if it is complete.
    func send(_ part: Part) async throws(FileClientError) -> FileDocument? {
        let (range, copies) = (self.plan.range(part.index), part.copies)
        let expected = BlockHashes(
            sizeBytes: UInt64(range.count),
            blocks: Array(self.hashes.blocks[BlockHashes.blocks(in: range)]))
        var request = API.putPart.request([self.id, "\(part.index + 1)"], about: self.subject)
        request.compressesBody = true
        request.isDivisible = range.count <= Self.maxBufferedBytes
        // The edge can verify a single block. The hash of a longer part isn't known, so its
        // blocks are verified as they are read.
        var check = ContentCheck.none
        if expected.blocks.count == 1 {
            request.query = [("sha256", Hex.encode(expected.blocks[0]))]
        } else {
            check = ContentCheck(
                contentHash: expected.contentHash, blockCount: expected.blocks.count)
        }
        // Otherwise the last part would store the file, without the checks of `complete`.
        if self.gate != nil || self.ifMoveKeepsReaders != nil {
            request.query.append(("complete", "false"))
        }
        if copies.segments(of: range, maxCopies: 1).contains(where: { $0.source != nil }) {
            do throws(FileClientError) {
                return try await self.send(request, inRanges: range, copies, check)
            } catch .refused(let refusal, _)
                where ["base-gone", "wrong-digest"].contains(refusal.code)
            {
                // The part itself needs no base, and shows whether the file has changed.
            }
        }
        let section = FileSection(self.file, range, self.client.environment, self.tally, check)
        do throws(FileClientError) {
            guard
                let stored = try await self.send(
                    request, bodyBytes: range.count, body: section.body)
            else { return try await self.send(request, inRanges: range, nil, check) }
            self.tally.finished(range)
            return stored.file
        } catch { throw section.cause(of: error, path: self.subject) }
    }

    /// Sends a part from memory, in as few ranges as the connection allows: as patches if there
    /// are `copies`.
    private func send(
        _ request: EdgeRequest, inRanges part: Range<UInt64>, _ copies: CopyList?,
        _ check: ContentCheck
    ) async throws(FileClientError) -> FileDocument? {
        let bytes = try await self.client.environment.onDisk { () throws(FileError) -> [UInt8]? in
            let bytes = try self.file.read(part.count, at: part.lowerBound)
            return check.updated(with: bytes).mismatch == nil ? bytes : nil
        }
        guard let bytes, bytes.count == part.count else {
            throw .changedWhileSent(path: self.subject)
        }
        var range = bytes.indices
        self.tally.restart(part)
        while true {
            var (request, body) = (request, Array(bytes[range]))
            request.query += [("offset", "\(range.lowerBound)"), ("length", "\(range.count)")]
            if let copies {
                let start = part.lowerBound + UInt64(range.lowerBound)
                body = Patch(building: body, at: start, from: copies).encoded
                request.headers = [("content-type", Patch.mediaType)]
            }
            let stored = try await self.send(request, bodyBytes: body.count) { .bytes(body) }
            guard let stored else {
                // A patch can be a little larger than its range.
                let limit = min(self.client.edges.maxBodyBytes, Self.maxRangeBytes)
                range = range.prefix(min(range.count * 7 / 8, limit))
                continue
            }
            // After a lost response or an earlier run, the edge has more than was sent.
            guard stored.offset > range.lowerBound, stored.offset <= bytes.count else {
                throw .malformedResponse(subject: self.subject)
            }
            self.tally.moved(min(body.count, Int(stored.offset) - range.lowerBound), of: part)
            range = Int(stored.offset)..<bytes.count
            guard range.isEmpty else { continue }
            self.tally.finished(part)
            return stored.file
        }
    }

    /// Returns `nil` if the body is too large for the connection, or turns out to be.
    private func send(
        _ request: EdgeRequest, bodyBytes: Int, body: () -> RequestBody
    ) async throws(FileClientError) -> StoredPartDocument? {
        var isTooLarge: Bool { request.isDivisible && bodyBytes > self.client.edges.maxBodyBytes }
        if isTooLarge { return nil }
        do throws(FileClientError) {
            let response = try await self.client.edges.fetch(
                request, bodyBytes: UInt64(bodyBytes), body: body)
            return try response.decode(StoredPartDocument.self)
        } catch .retriesExhausted where isTooLarge {
            return nil
        }
    }
}
