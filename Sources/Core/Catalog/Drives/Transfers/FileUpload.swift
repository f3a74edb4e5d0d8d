import OrderedStorage
import Primitives
import Wire

/// A resumable upload of a file to a drive, which may take days.
///
/// The parts belong to a multipart `Upload` with the same ID, as in S3. This row adds what a drive
/// needs: whose upload it is, which file it will become, and which parts are missing. It names
/// items by number, so it survives a rename of its folder, and a change of the client's address or
/// session.
///
/// What is known in advance depends on the client's protocol. See `Plan.Mode`:
///
///     mode        declared at the start          ends with            then this row
///     even        destination, size, part size   CompleteFileUpload   stays for a day
///     uneven      destination, size, part count  CompleteFileUpload   stays for a day
///     openEnded   nothing that is enforced       PutFile              is deleted
///
/// For example, Ada plans `a.mp4` of 9 MiB in even parts of 4 MiB. That reserves an item number and
/// 9 MiB of the quota. Parts 3, 1 and 2 arrive at different edges, and the edge that finds none
/// missing completes the upload. If its response is lost, Ada sends part 2 again, and `finished`
/// leads to her file. Nextcloud's clients instead send parts of any size, and only their last
/// request says where the file goes. That is an ordinary `PutFile` whose content is an upload.
///
/// Both commands get their file from `NewFile.stored`, and its manifest from `Uploads.assemble`.
/// Neither accepts the other's uploads: `PutFile` would skip the checks of the plan's size and
/// hashes, and an open-ended upload is never `isComplete`.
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
    /// The parts that are durably stored, numbered from 1.
    public internal(set) var received = PartSet()
    /// The resulting file and the time of completion. Kept for a day, for clients that missed the
    /// response.
    public internal(set) var finished: Finish?
    /// The total size of the stored parts if the plan is uneven, and otherwise 0.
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
        /// The size of every part except the last, if the `mode` is `even`. It is positive.
        @Limit(1...CatalogLimits.objectBytes) public internal(set) var partBytes: UInt64
        public var attributes = ObjectAttributes()
        /// Its `contentHash` is declared by the client, and verified on completion.
        public var details = FileDetails()
        /// A condition on the file to be overwritten, checked on completion.
        public var precondition: ItemPrecondition = .none
        /// Whether to store the file under a new name if the precondition fails.
        public var keepsBoth = false
        /// A client-computed hash of all part hashes, by which the client can find the upload
        /// again.
        @Limit(32...32) public var resumeKey: [UInt8]?
        /// How the `mode` `openEnded` is stored.
        public private(set) var isOpenEnded = false
        /// Whether an open-ended upload may be meant for any drive that its user has mounted.
        public var isForAnyDrive = false
        /// Whether the client has named each part by its hash, and so can't resume an upload with
        /// another part size.
        public var namesParts = false
        /// Hashes of a visitor's link and of where they are, from the widest division
        /// to the narrowest.
        @Limit(8) public var divisions: [UInt64] = []
        /// How the `mode` `uneven` is stored: its number of parts. It is 0 in the other modes.
        public private(set) var unevenPartCount: UInt16 = 0

        /// What a plan fixes about the parts.
        public enum Mode: Equatable, Sendable {
            /// Each part has `partBytes`, except the last, which has the rest of `sizeBytes`.
            case even
            /// Only the number of parts is fixed. Each gets its size when it arrives, and they must
            /// add up to `sizeBytes`. Such a plan names its parts.
            case uneven
            /// The file is described only at the end, by a `PutFile`. Until then the upload takes
            /// parts of any size, which count against the quota as they arrive. Its `item` and
            /// `folder` are the item whose editors may send them.
            case openEnded
        }

        /// The mode.
        public var mode: Mode {
            if self.isOpenEnded { return .openEnded }
            return self.unevenPartCount > 0 ? .uneven : .even
        }

        /// Returns whether the precondition rules out replacing `item`, or creating the file if it
        /// is `nil`, at every step. Only an upload that declares its content hash is that strict.
        func forbids(replacing item: Item?) -> Bool {
            self.details.contentHash != nil && !self.keepsBoth
                && !self.precondition.holds(for: item)
        }

        /// Returns the file that the upload replaces and follows if it moves, given the item that
        /// has its name. An upload that must create its file follows none.
        func target(given item: Item?) -> Item? { self.precondition == .absent ? nil : item }

        /// The number of parts. An empty file has one. For an open-ended plan it is an estimate.
        public var partCount: Int {
            if self.unevenPartCount > 0 { return Int(self.unevenPartCount) }
            return max(1, Int(clamping: (self.sizeBytes + self.partBytes - 1) / self.partBytes))
        }

        /// Returns the size of a part in bytes, or `nil` if the plan doesn't fix it.
        public func size(of part: PartNumber) -> UInt64? {
            self.mode == .even ? self.sizes(of: part)?.lowerBound : nil
        }

        /// Returns the sizes in bytes that a part may have, or `nil` if it isn't planned.
        public func sizes(of part: PartNumber) -> ClosedRange<UInt64>? {
            guard Int(part.rawValue) <= self.partCount else { return nil }
            switch self.mode {
            case .even:
                let start = UInt64(part.rawValue - 1) * self.partBytes
                let size = min(self.partBytes, self.sizeBytes - start)
                return size...size
            case .uneven: return 1...max(1, self.sizeBytes)
            case .openEnded: return nil
            }
        }

        /// The `FileDetails.partListHash` that the client has announced, if the plan has it.
        var announcedListHash: [UInt8]? {
            self.namesParts && self.details.contentHash == nil ? self.resumeKey : nil
        }

        private var isWellFormed: Bool { self.partCount <= Int(CatalogLimits.partsPerUpload) }
    }

    /// Whether all planned parts have arrived. An open-ended upload records none in `received`.
    public var isComplete: Bool {
        self.finished != nil || self.received.count == self.plan.partCount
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
            && self.name == name && self.plan.resumeKey != nil && self.plan.mode != .openEnded
            && self.plan.resumeKey == plan.resumeKey
            && self.plan.sizeBytes == plan.sizeBytes
            && self.plan.unevenPartCount == plan.unevenPartCount
            && (self.plan.partBytes == plan.partBytes
                || (plan.details.contentHash != nil && !plan.namesParts))
    }
}

extension Uploads {
    func set(_ upload: FileUpload?, _ name: UploadName) throws(StoreError) {
        func count(_ row: FileUpload?) -> Int { row != nil && row?.finished == nil ? 1 : 0 }
        let before = try self.entry.view.fileUpload(name)
        let growth = count(upload) - count(before)
        if growth < 0, let before {
            for page in ChunkIDs.pages(of: before) {
                self.entry.delete(Tables.partIDs[name.bucket, name.id, page])
            }
        }
        if growth != 0, let tree = try self.entry.tree(of: name.bucket) {
            tree.drive.uploadCount = max(0, tree.drive.uploadCount + growth)
        }
        try self.entry.set(Tables.fileUploads[name.bucket, name.id], to: upload)
    }

    /// Records the arrival of a part, if the upload is a `FileUpload` that plans its parts.
    ///
    /// - Parameter growthBytes: The part's size, less that of the one that it replaces.
    func received(_ part: PartNumber, of name: UploadName, growthBytes: Int64) throws(StoreError) {
        guard var upload = try self.entry.view.fileUpload(name) else { return }
        switch upload.plan.mode {
        case .even:
            // A part that is sent again has the same size, so the row doesn't change.
            guard upload.received.insert(part) else { return }
        case .uneven:
            _ = upload.received.insert(part)
            upload.unevenBytes = upload.unevenBytes.adding(growthBytes)
        case .openEnded: return
        }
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
