import OrderedStorage
import Primitives
import Wire

/// Which remote folder is synced, and how far the remote tree has followed its change feed.
@Wire public struct FolderPosition: Equatable, Sendable {
    /// Identifies the local folder, so that a copy of it is recognized. It is 0 at first.
    public var localIdentity: UInt64 = 0
    /// Whether the folder is a copy that lacks files, until the user says if they were deleted.
    public var mayBeIncomplete = false
    /// The random number under which the server fences this agent's requests. It is 0 at first.
    public var writer: UInt64 = 0
    /// The suffix of the device's name when this agent last noticed a clone.
    @Limit(Int.max) public var cloneTag = ""
    /// The remote folder as the user named it.
    @Limit(Int.max) public var remotePath = ""
    /// The user whose view of the folder this is.
    @Limit(Int.max) public var user = ""
    @Limit(Int.max) public var drive = ""
    /// The remote folder's item number, or 0 before it has been listed.
    public var number: UInt64 = 0
    /// The token that changes when the drive is restored from a backup.
    @Limit(Int.max) public var restoreGeneration = ""
    @Limit(Int.max) public var cursor = ""
    /// When the remote tree's digest last matched the server's.
    public var digestChecked = Timestamp(milliseconds: 0)
    /// Whether access was revoked, until it is back and the unsent edits have been dealt with.
    public var wasRevoked = false
    /// The rules from before another user changed the ignore file, until this one accepts that.
    /// Only release 0.3.0 has set them.
    public var acceptedRules: SyncRules?
}

/// The sums over the remote tree, without its root.
@Wire public struct TreeTotals: Equatable, Sendable {
    public var files: UInt64 = 0
    public var folders: UInt64 = 0
    public var bytes: UInt64 = 0

    /// Adds `node` if `sign` is 1, and subtracts it if `sign` is -1.
    mutating func add(_ node: TreeNode?, sign: Int64) {
        guard let node else { return }
        let factor = UInt64(bitPattern: sign)
        if let content = node.content {
            self.files &+= factor
            self.bytes &+= factor &* content.sizeBytes
        } else {
            self.folders &+= factor
        }
    }
}

/// The one row that describes a whole state.
@Wire struct StateHeader: Equatable {
    var position = FolderPosition()
    var totals = TreeTotals()
    var rules = SyncRules()
    @Limit(ByteReader.counterLimit) var nextID: UInt64 = EntryID.root.rawValue + 1
}

/// The keys and values of the agent's state.
enum SyncStateFormat {
    static let family = Family(index: 0, name: "default")
    /// Bounds a name, a hash or a version ID.
    static let maxFieldBytes = 64 << 10
    private static let version: UInt8 = 1

    /// The first byte of a key. Raw values are stored, and never change.
    enum Kind: UInt8 {
        case header = 0
        /// An entry that is not settled, by ID. These rows are the durable queue of changes.
        case pending = 1
        /// A settled entry, by parent and folded name.
        case settled = 2
        // Indexes of settled entries. Their values are keys of the kind `settled`.
        case byID = 3
        case byInode = 4
        case byNumber = 5
        case byHash = 6
        /// The ID of a local conflict copy, without a value.
        case conflict = 7
        /// The ID of the file from which this device last removed a content, by that one's hash.
        case displaced = 8
        /// A `MovedContents.Move`, by the ID of its target.
        case moved = 9
        /// The `DeletionGuard`.
        case deletionGuard = 10
        /// The ID of one of `UnfinishedMoves.folders`, without a value.
        case movedFolder = 11
        /// One of `UnfinishedMoves.origins`, by the item's ID.
        case origin = 12
        /// The `Agenda`.
        case agenda = 13
        /// One of the `IgnoreFiles`, by the ID of its folder.
        case ignoreFile = 14
    }

    /// Smaller files are cheaper to send again than to index.
    private static let minIndexedBytes: UInt64 = 1_024

    static func key(_ kind: Kind, _ number: UInt64? = nil, _ rest: [UInt8] = []) -> [UInt8] {
        var writer = ByteWriter(capacity: 9 + rest.count)
        writer.write(kind.rawValue)
        if let number { writer.writeBigEndian(number) }
        writer.writeRaw(rest)
        return writer.bytes
    }

    /// Returns the key of a settled entry, and the keys of the index rows that point to it.
    static func keys(of entry: SyncEntry) -> (row: [UInt8], indexes: [[UInt8]]) {
        guard let node = entry.remote, let stamp = entry.remoteStamp else {
            brokenInvariant("a settled entry exists on the server")
        }
        var indexes = [self.key(.byID, entry.id.rawValue), self.key(.byNumber, stamp.number)]
        if let local = entry.localStamp { indexes.append(self.key(.byInode, local.inode)) }
        if let content = node.content, let hash = content.hash,
            content.sizeBytes >= Self.minIndexedBytes
        {
            indexes.append(self.key(.byHash, nil, hash))
        }
        return (
            self.key(.settled, node.place.parent.rawValue, FoldedName.of(node.place.name)), indexes
        )
    }

    // MARK: Header

    static func encode(_ header: StateHeader) -> [UInt8] {
        var writer = ByteWriter()
        writer.write(Self.version)
        header.encode(into: &writer)
        return writer.bytes
    }

    static func header(_ bytes: [UInt8]) throws(FormatError) -> StateHeader {
        var reader = ByteReader(bytes)
        try reader.readVersion(Self.version)
        return try StateHeader(from: &reader)
    }

    // MARK: Entries

    static func encode(_ entry: SyncEntry) -> [UInt8] {
        var writer = ByteWriter(capacity: 192)
        writer.write(entry.id.rawValue)
        writer.write(entry.isFolder)
        writer.write(entry.isExcluded)
        writer.writeOptional(entry.local, self.write)
        for node in [entry.synced, entry.remote] {
            // Equal names can be spelled differently, and each side knows only its own spelling.
            let isSame =
                node == entry.local
                && node?.place.name.utf8.elementsEqual(entry.local?.place.name.utf8 ?? "".utf8)
                    != false
            writer.write(isSame)
            if !isSame { writer.writeOptional(node, self.write) }
        }
        writer.writeOptional(entry.localStamp, self.write)
        writer.writeOptional(entry.remoteStamp, self.write)
        writer.writeOptional(entry.incoming, self.write)
        writer.writeArray(entry.sent, self.write)
        entry.recheck?.encode(into: &writer)
        return writer.bytes
    }

    static func entry(_ bytes: [UInt8]) throws(FormatError) -> SyncEntry {
        var reader = ByteReader(bytes)
        var entry = SyncEntry(
            id: EntryID(rawValue: try reader.read()), isFolder: try reader.readBool())
        entry.isExcluded = try reader.readBool()
        entry.local = try reader.readOptional(self.read)
        entry.synced = try reader.readBool() ? entry.local : reader.readOptional(self.read)
        entry.remote = try reader.readBool() ? entry.local : reader.readOptional(self.read)
        entry.localStamp = try reader.readOptional(self.read)
        entry.remoteStamp = try reader.readOptional(self.read)
        entry.incoming = try reader.readOptional(self.read)
        entry.sent = try reader.readArray(field: "sent", limit: SyncTrees.maxSentChanges, self.read)
        if reader.remaining > 0 { entry.recheck = try Recheck(from: &reader) }
        guard !entry.isSettled || entry.remoteStamp != nil else {
            throw .invalid(field: "remote stamp", offset: reader.offset)
        }
        return entry
    }

    private static func write(_ writer: inout ByteWriter, _ value: some WireMessage) {
        value.encode(into: &writer)
    }

    private static func read<T: WireMessage>(_ reader: inout ByteReader) throws(FormatError) -> T {
        try T(from: &reader)
    }
}

extension SyncRules {
    fileprivate func encode(into writer: inout ByteWriter) {
        writer.writeBytes(self.patterns)
        writer.writeArray(self.excludedPaths) { $0.writeString($1) }
    }

    fileprivate func measure(into tally: inout WireTally) {
        tally.add(encoding: self.encode, decoding: Self.init(from:))
    }

    fileprivate init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            patterns: Array(try reader.readBytes()),
            excludedPaths: try reader.readArray(field: "paths") { (reader) throws(FormatError) in
                try reader.readString()
            })
    }
}

extension ChangeNumber: WireMessage {}
