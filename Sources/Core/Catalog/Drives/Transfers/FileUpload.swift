import OrderedStorage
import Primitives
import Wire

/// A resumable upload of a file, which may take days. It is built on a multipart upload, with one
/// part per chunk.
///
/// The upload reserves the file's item number and quota. It survives a closed browser tab, a change
/// of the client's address or session, and a rename of its folder.
@Wire public struct FileUpload: WireMessage, Equatable {
    public let id: UploadID
    public let user: UserName
    /// The file to overwrite, or the number that a new file gets on completion.
    public internal(set) var item: ItemNumber
    public internal(set) var isNewItem: Bool
    public let folder: ItemNumber
    /// The folders between `folder` and the file, which are resolved or created on completion. Only
    /// used for the uploader role.
    @Limit(CatalogLimits.itemDepth) var deferredFolders: [ItemName] = []
    public let name: ItemName
    public internal(set) var plan: Plan
    public internal(set) var base: Base?
    public let opened: Timestamp
    let kind: ClaimKind
    let basis: ClaimBasis
    /// The chunks that are durably stored, numbered from 1.
    public internal(set) var received = PartSet()
    /// The resulting file and the time of completion. Kept for a day, for clients that missed the
    /// response.
    public internal(set) var finished: Finish?
    /// The total size of the stored chunks if the plan is uneven, and otherwise 0.
    var unevenBytes: UInt64 = 0

    /// The file that a completed upload stored, and when.
    @Wire public struct Finish: WireMessage, Equatable {
        public let item: ItemNumber
        public let time: Timestamp
    }

    /// The version of a file in the same drive from which the client takes unchanged data. Naming
    /// it grants nothing: each use checks that the user may read it.
    @Wire public struct Base: WireMessage, Equatable {
        @Label("_") public let item: ItemNumber
        public let version: VersionID
    }

    /// The client's description of the upload.
    @Wire public struct Plan: WireMessage, Equatable {
        @Limit(CatalogLimits.objectBytes) public let sizeBytes: UInt64
        /// The size of every chunk except the last, unless the plan is uneven. It is positive.
        @Limit(1...CatalogLimits.objectBytes) public internal(set) var chunkBytes: UInt64
        public var attributes = ObjectAttributes()
        /// Its `contentHash` is the client's claim, which is verified on completion.
        public var details = FileDetails()
        /// A condition on the file to be overwritten, checked on completion.
        public var precondition: ItemPrecondition = .none
        /// Whether to store the file under a new name if the precondition fails.
        public var keepsBoth = false
        /// A client-computed hash of all chunk hashes, by which the client can find the upload
        /// again.
        @Limit(32...32) public var resumeKey: [UInt8]?
        /// Whether the file is described only at the end, by a `PutFile`. Until then the upload
        /// takes parts of any size, which count against the quota as they arrive. Its `item` and
        /// `folder` are the item whose editors may send them.
        public var isOpenEnded = false
        /// Whether an open-ended upload may be meant for any drive that its user has mounted.
        public var isForAnyDrive = false
        /// Whether the client has named each chunk by its hash, and so can't resume an upload with
        /// another chunk size.
        public var namesChunks = false
        /// Hashes of a visitor's link and of where they are, from the widest division
        /// to the narrowest. It needs `ClusterVersion.secondRelease`.
        @Limit(8) public var divisions: [UInt64] = []
        /// The number of chunks if they have unequal or unknown sizes, and otherwise 0. Each gets
        /// its size when it arrives, and they must add up to `sizeBytes`. Such a plan names its
        /// chunks, and needs `ClusterVersion.thirdRelease`.
        public var unevenChunkCount: UInt16 = 0

        public var isUneven: Bool { self.unevenChunkCount > 0 }

        /// Returns whether the precondition rules out replacing `item`, or creating the file if it
        /// is `nil`, at every step. Only an upload that declares its content hash is that strict.
        func forbids(replacing item: Item?) -> Bool {
            self.details.contentHash != nil && !self.keepsBoth
                && !self.precondition.holds(for: item)
        }

        /// Returns the file that the upload replaces and follows if it moves, given the item that
        /// has its name. An upload that must create its file follows none.
        func target(given item: Item?) -> Item? { self.precondition == .absent ? nil : item }

        /// The number of chunks. An empty file has one.
        public var chunkCount: Int {
            if self.isUneven { return Int(self.unevenChunkCount) }
            return max(1, Int(clamping: (self.sizeBytes + self.chunkBytes - 1) / self.chunkBytes))
        }

        /// Returns the size of a chunk in bytes, or `nil` if the plan doesn't fix it.
        public func size(of chunk: PartNumber) -> UInt64? {
            self.isUneven ? nil : self.sizes(of: chunk)?.lowerBound
        }

        /// Returns the sizes in bytes that a chunk may have, or `nil` if it isn't planned.
        public func sizes(of chunk: PartNumber) -> ClosedRange<UInt64>? {
            guard !self.isOpenEnded, Int(chunk.rawValue) <= self.chunkCount else { return nil }
            if self.isUneven { return 1...max(1, self.sizeBytes) }
            let start = UInt64(chunk.rawValue - 1) * self.chunkBytes
            let size = min(self.chunkBytes, self.sizeBytes - start)
            return size...size
        }

        /// The `FileDetails.chunkListHash` that the client has announced, if the plan has it.
        var announcedListHash: [UInt8]? {
            self.namesChunks && self.details.contentHash == nil ? self.resumeKey : nil
        }

        private var isWellFormed: Bool { self.chunkCount <= Int(CatalogLimits.partsPerUpload) }
    }

    public var isComplete: Bool {
        self.finished != nil || self.received.count == self.plan.chunkCount
    }

    func indexKeys(in drive: BucketName) -> [RowKey<Void>] {
        guard self.finished == nil else { return [] }
        let claim = (self.kind, self.plan.resumeKey ?? [], self.id.rawValue)
        return [
            Tables.claims[drive, self.user, claim],
            Tables.uploadsByBasis[drive, (self.basis.principal, self.basis.grantedOn), self.id],
        ] + FingerprintIndex.keys(of: self, in: drive)
    }

    /// Returns whether a request to open an upload matches this unfinished one.
    func isSame(as plan: Plan, to name: ItemName, in folder: ItemNumber, by user: UserName)
        -> Bool
    {
        self.finished == nil && self.user == user && self.folder == folder
            && self.name == name && self.plan.resumeKey != nil && !self.plan.isOpenEnded
            && self.plan.resumeKey == plan.resumeKey
            && self.plan.sizeBytes == plan.sizeBytes
            && self.plan.unevenChunkCount == plan.unevenChunkCount
            && (self.plan.chunkBytes == plan.chunkBytes
                || (plan.details.contentHash != nil && !plan.namesChunks))
    }
}

extension Uploads {
    func set(_ upload: FileUpload?, _ name: UploadName) throws(StoreError) {
        func count(_ row: FileUpload?) -> Int { row != nil && row?.finished == nil ? 1 : 0 }
        let before = try self.entry.view.fileUpload(name)
        let growth = count(upload) - count(before)
        if growth < 0, let before {
            for page in ChunkIDs.pages(of: before) {
                self.entry.delete(Tables.chunkIDs[name.bucket, name.id, page])
            }
        }
        if growth != 0, let tree = try self.entry.tree(of: name.bucket) {
            tree.drive.uploadCount = max(0, tree.drive.uploadCount + growth)
        }
        try self.entry.set(Tables.fileUploads[name.bucket, name.id], to: upload)
    }

    /// Records the arrival of a chunk, if the upload is a `FileUpload` that plans its chunks.
    ///
    /// - Parameter growthBytes: The chunk's size, less that of the one that it replaces.
    func received(_ chunk: PartNumber, of name: UploadName, growthBytes: Int64) throws(StoreError) {
        guard var upload = try self.entry.view.fileUpload(name), !upload.plan.isOpenEnded,
            upload.received.insert(chunk) || upload.plan.isUneven
        else { return }
        if upload.plan.isUneven { upload.unevenBytes = upload.unevenBytes.adding(growthBytes) }
        try self.set(upload, name)
    }

    /// Stores the content of a `FileUpload` as a file, and marks the upload as finished. The caller
    /// has checked permission and quota, and holds a reference to the head's manifest.
    func finish(
        _ upload: inout FileUpload, as file: StoredFile, at place: FoundPath, in tree: DriveTree,
        by subject: Subject, sharedBytes: UInt64
    ) throws(StoreError) -> DriveOutcome {
        let name = UploadName(bucket: tree.name, id: upload.id)
        try self.deleteRows(of: name)
        let outcome = try tree.store(
            file, at: place, .refused, by: subject, number: upload.isNewItem ? upload.item : nil,
            sharedBytes: sharedBytes)
        if case .itemChanged(let stored) = outcome {
            upload.finished = .init(item: stored.item.number, time: self.entry.now)
            // The row stays for a day, and one change doesn't pay for up to 16 KB of names.
            upload.deferredFolders = []
            try self.set(upload, name)
        }
        return outcome
    }

    /// Writes the manifest of a file that consists of an upload's parts, and adds the digests of
    /// the blocks that were read.
    func assemble(_ parts: PartTable, _ blocks: SpanningBlocks, of name: UploadName)
        throws(StoreError)
    {
        let manifest = name.id.manifest
        self.entry.put(Tables.manifests[name.bucket, manifest], Manifest.parts(parts))
        let byPart = Dictionary(grouping: blocks.all, by: \.lastPart)
        for (number, ending) in byPart.sorted(by: { $0.key < $1.key }) {
            let key = Tables.parts[name.bucket, manifest, number.rawValue]
            guard var part = try self.entry.view.get(key), case .chunks(var chunks) = part.content
            else { continue }
            var end: UInt64 = 0
            for index in chunks.indices {
                let start = end
                end += UInt64(chunks[index].plainLength)
                // If a short last block ends in the same chunk as a whole one, it gets no digest.
                guard let block = ending.first(where: { start < $0.end && $0.end <= end })
                else { continue }
                var digest = block.digest
                digest.trailingBytes = UInt32(end - block.end)
                chunks[index].block = digest
            }
            part.content = .chunks(chunks)
            self.entry.put(key, part)
        }
    }

    /// Deletes the row of an unfinished `FileUpload`.
    func discardFileUpload(_ name: UploadName) throws(StoreError) {
        guard let upload = try self.entry.view.fileUpload(name), upload.finished == nil else {
            return
        }
        try self.set(nil, name)
    }
}
