import OrderedStorage
import Primitives

/// Which remote folder is synced, and how far the remote tree has followed its change feed.
public struct FolderPosition: Equatable, Sendable {
    /// Identifies the local folder, so that a copy of it is recognized. It is 0 at first.
    public var localIdentity: UInt64 = 0
    /// The random number under which the server fences this agent's requests. It is 0 at first.
    public var writer: UInt64 = 0
    /// The remote folder as the user named it.
    public var remotePath = ""
    /// The user whose view of the folder this is.
    public var user = ""
    public var drive = ""
    /// The remote folder's item number, or 0 before it has been listed.
    public var number: UInt64 = 0
    /// The token that changes when the drive is restored from a backup.
    public var restoreGeneration = ""
    public var cursor = ""
    /// When the remote tree's digest last matched the server's.
    public var digestChecked = Timestamp(milliseconds: 0)
    /// Whether access was revoked, until it is back and the unsent edits have been dealt with.
    public var wasRevoked = false

    public init() {}
}

/// The sums over the remote tree, without its root.
public struct TreeTotals: Equatable, Sendable {
    public var files: UInt64 = 0
    public var folders: UInt64 = 0
    public var bytes: UInt64 = 0

    public init() {}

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
struct StateHeader: Equatable {
    var position = FolderPosition()
    var totals = TreeTotals()
    var rules = SyncRules()
    var nextID = EntryID.root.rawValue + 1
}

/// The keys and values of the agent's state.
enum SyncStateFormat {
    static let family = Family(index: 0, name: "default")
    private static let version: UInt8 = 2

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
        let position = header.position
        writer.write(Self.version)
        for text in [
            position.remotePath, position.user, position.drive, position.restoreGeneration,
            position.cursor,
        ] {
            writer.writeString(text)
        }
        writer.write(position.number)
        writer.write(position.localIdentity)
        writer.write(position.digestChecked.milliseconds)
        writer.write(position.wasRevoked)
        let totals = header.totals
        for number in [totals.files, totals.folders, totals.bytes, header.nextID] {
            writer.write(number)
        }
        writer.writeBytes(header.rules.patterns)
        writer.writeArray(header.rules.excludedPaths) { $0.writeString($1) }
        writer.write(position.writer)
        return writer.bytes
    }

    static func header(_ bytes: [UInt8]) throws(FormatError) -> StateHeader {
        var reader = ByteReader(bytes)
        var header = StateHeader()
        try reader.readVersion(Self.version)
        header.position.remotePath = try reader.readString()
        header.position.user = try reader.readString()
        header.position.drive = try reader.readString()
        header.position.restoreGeneration = try reader.readString()
        header.position.cursor = try reader.readString()
        header.position.number = try reader.read()
        header.position.localIdentity = try reader.read()
        header.position.digestChecked = Timestamp(milliseconds: try reader.read())
        header.position.wasRevoked = try reader.readBool()
        header.totals.files = try reader.read()
        header.totals.folders = try reader.read()
        header.totals.bytes = try reader.read()
        header.nextID = try reader.readCounter(field: "next ID")
        header.rules = SyncRules(
            patterns: Array(try reader.readBytes()),
            excludedPaths: try reader.readArray(field: "paths", limit: bytes.count) {
                (reader) throws(FormatError) in try reader.readString()
            })
        header.position.writer = try reader.read()
        return header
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
        writer.writeOptional(entry.localStamp) { writer, stamp in
            writer.write(stamp.inode)
            writer.write(stamp.created)
            writer.write(stamp.modified)
            writer.write(stamp.changed)
        }
        writer.writeOptional(entry.remoteStamp) { writer, stamp in
            writer.write(stamp.number)
            writer.writeString(stamp.version)
            writer.write(stamp.change.rawValue)
            writer.write(stamp.modified)
            writer.write(stamp.updated.milliseconds)
            writer.writeString(stamp.updatedBy)
        }
        writer.writeArray(entry.sent) { writer, change in
            writer.writeOptional(change.place, self.write)
            writer.writeOptional(change.content, self.write)
            writer.writeOptional(change.isExecutable) { $0.write($1) }
            writer.writeOptional(change.baseVersion) { $0.writeString($1) }
        }
        return writer.bytes
    }

    static func entry(_ bytes: [UInt8]) throws(FormatError) -> SyncEntry {
        var reader = ByteReader(bytes)
        var entry = SyncEntry(
            id: EntryID(rawValue: try reader.read()), isFolder: try reader.readBool())
        entry.isExcluded = try reader.readBool()
        entry.local = try reader.readOptional(self.node)
        entry.synced = try reader.readBool() ? entry.local : reader.readOptional(self.node)
        entry.remote = try reader.readBool() ? entry.local : reader.readOptional(self.node)
        entry.localStamp = try reader.readOptional { (reader) throws(FormatError) in
            try LocalStamp(
                inode: reader.read(), created: reader.read(), modified: reader.read(),
                changed: reader.read())
        }
        entry.remoteStamp = try reader.readOptional { (reader) throws(FormatError) in
            try RemoteStamp(
                number: reader.read(), version: reader.readString(),
                change: ChangeNumber(rawValue: reader.read()),
                modified: reader.read(), updated: Timestamp(milliseconds: reader.read()),
                updatedBy: reader.readString())
        }
        entry.sent = try reader.readArray(field: "sent", limit: SyncTrees.maxSentChanges) {
            (reader) throws(FormatError) in
            try SentChange(
                place: reader.readOptional(self.place), content: reader.readOptional(self.content),
                isExecutable: reader.readOptional { (reader) throws(FormatError) in
                    try reader.readBool()
                },
                baseVersion: reader.readOptional { (reader) throws(FormatError) in
                    try reader.readString()
                })
        }
        guard !entry.isSettled || entry.remoteStamp != nil else {
            throw .invalid(field: "remote stamp", offset: reader.offset)
        }
        return entry
    }

    private static func write(_ writer: inout ByteWriter, _ node: TreeNode) {
        self.write(&writer, node.place)
        writer.writeOptional(node.content, self.write)
        writer.write(node.isExecutable)
    }

    private static func node(_ reader: inout ByteReader) throws(FormatError) -> TreeNode {
        try TreeNode(
            self.place(&reader), content: reader.readOptional(self.content),
            isExecutable: reader.readBool())
    }

    private static func write(_ writer: inout ByteWriter, _ place: Place) {
        writer.write(place.parent.rawValue)
        writer.writeString(place.name)
    }

    private static func place(_ reader: inout ByteReader) throws(FormatError) -> Place {
        try Place(EntryID(rawValue: reader.read()), reader.readString())
    }

    private static func write(_ writer: inout ByteWriter, _ content: Content) {
        writer.writeOptional(content.hash) { $0.writeBytes($1) }
        writer.write(content.sizeBytes)
        writer.write(content.isLink)
    }

    private static func content(_ reader: inout ByteReader) throws(FormatError) -> Content {
        try Content(
            hash: reader.readOptional { (reader) throws(FormatError) in
                Array(try reader.readBytes())
            }, sizeBytes: reader.read(), isLink: reader.readBool())
    }
}
