import Catalog
import DriveAccess
import Primitives

/// What the path of a URL names.
package struct DAVPath: Equatable {
    package enum Place: Equatable {
        /// The folder of all drives that a user may open.
        case drives
        case item(BucketName, ItemPath)
        /// A folder of chunks that sync clients send, and a chunk in it. Without a name: the folder of these folders.
        case upload(String?, chunk: String?)
        /// What was deleted: `trash`, and then names.
        case trash([String])
        /// Former bytes of files: `versions`, the number of a file, and that of a version.
        case versions([String])
    }

    package let place: Place
    /// The URL's path up to the drive or the mount, percent-encoded, without a slash at its end.
    package let base: String
    /// Whether it is in the drive of the user as sync clients see it, with what others share.
    package private(set) var isInTree = false
    /// What the path leads into, if that is no item of the own drive.
    package private(set) var mount: MountedItem?
    /// The first name below the root of the user's own drive, as the URL has it.
    private(set) var treeName: ItemName?

    static let drivesPrefix = "/dav"
    /// The drive of the user, as sync clients and rclone ask for it.
    private static let ownPrefix = ["remote.php", "webdav"]
    private static let clientPrefix = ["remote.php", "dav"]
    /// Each has a folder for each user.
    private static let clientFolders = ["files", "uploads", "trashbin", "versions"]

    /// - Parameters:
    ///   - path: as it was sent.
    ///   - user: who asks.
    package init(_ path: ArraySlice<UInt8>, for user: UserName) throws(DAVProblem) {
        var words: [String] = []
        // rclone writes `/dav/./ada:1k9x`, since a relative URL can't begin with `ada:` (RFC 3986 §4.2).
        for segment in path.split(separator: UInt8(ascii: "/"))
        where !segment.elementsEqual([UInt8(ascii: ".")]) {
            guard let bytes = PercentCoding.decode(segment),
                let word = String(validating: bytes, as: UTF8.self)
            else { throw .malformed("The path of the URL is not percent-encoded UTF-8") }
            words.append(word)
        }
        if words.starts(with: Self.ownPrefix) {
            try self.init(user.drive, Self.ownPrefix, words.dropFirst(2))
            (self.isInTree, self.treeName) = (true, self.names.first)
        } else if words.starts(with: Self.clientPrefix) {
            guard words.count > 2, Self.clientFolders.contains(words[2]) else {
                throw .noSuchCall
            }
            guard words.count > 3, words[3] == user.text else { throw .notFound }
            let (base, rest) = (words.prefix(4), words.dropFirst(4))
            if words[2] == "files" {
                try self.init(user.drive, Array(base), rest)
                (self.isInTree, self.treeName) = (true, self.names.first)
                return
            }
            guard let place = Self.place(of: Array(rest), in: words[2]) else { throw .notFound }
            self.init(place, base: Self.escaped(base))
        } else if words.first == "dav" {
            guard words.count > 1 else {
                self.init(.drives, base: Self.drivesPrefix)
                return
            }
            guard let start = Self.start(words[1]) else { throw .notFound }
            try self.init(
                start.drive, Array(words.prefix(2)), words.dropFirst(2), from: start.number)
        } else {
            throw .noSuchCall
        }
    }

    private static func place(of names: [String], in folder: String) -> Place? {
        switch folder {
        case "uploads" where names.count <= 2:
            .upload(names.first, chunk: names.count > 1 ? names[1] : nil)
        case "trashbin" where names.first == "trash": .trash(names)
        case "versions" where names.first == "versions" && names.count <= 3: .versions(names)
        default: nil
        }
    }

    private init(_ place: Place, base: String) {
        self.place = place
        self.base = base
    }

    private init(
        _ drive: BucketName, _ prefix: [String], _ words: ArraySlice<String>,
        from start: ItemNumber = .root
    ) throws(DAVProblem) {
        var names: [ItemName] = []
        for word in words {
            guard let name = ItemName(word) else {
                throw .malformed(
                    "\(word) is no name of a file: names have 1 to 255 bytes, and no control "
                        + "characters")
            }
            names.append(name)
        }
        guard names.count <= CatalogLimits.itemDepth else { throw DAVProblem(.tooDeep) }
        self.init(.item(drive, ItemPath(from: start, names)), base: Self.escaped(prefix))
    }

    /// The root of the tree that sync clients see.
    static func treePrefix(of user: UserName) -> String {
        self.escaped(self.clientPrefix + ["files", user.text])
    }

    /// The names from the drive or the mount on.
    var names: [ItemName] {
        if case .item(_, let path) = self.place { path.names } else { [] }
    }

    /// Whether it is the folder that mounts are in.
    var isTreeRoot: Bool { self.isInTree && self.mount == nil && self.names.isEmpty }

    /// Whether it is the mount itself, and nothing in it.
    var isMount: Bool { self.mount != nil && self.names.isEmpty }

    /// The same path if its first name is that of a mount.
    package func entering(_ mounts: [MountedItem]) -> DAVPath {
        guard self.isInTree, self.mount == nil, let first = self.names.first,
            let mount = mounts.first(where: { $0.name.key == first.key })
        else { return self }
        let rest = ItemPath(from: mount.item.number, Array(self.names.dropFirst()))
        var path = DAVPath(
            .item(mount.item.drive, rest), base: self.base + "/" + Self.escaped(first.description))
        path.isInTree = true
        path.mount = mount
        path.treeName = first
        return path
    }

    /// A drive by its name, or an item that is shared with the user by its id, `ada:1k9x`.
    private static func start(_ word: String) -> DriveItem? {
        let parts = word.split(separator: ":", omittingEmptySubsequences: false)
        if parts.count == 1 { return BucketName(word).map { DriveItem(.root, in: $0) } }
        guard parts.count == 2, let drive = BucketName(String(parts[0])),
            let number = ItemNumber(text: parts[1])
        else { return nil }
        return DriveItem(number, in: drive)
    }

    static func escaped(_ words: some Sequence<String>) -> String {
        words.map { "/" + Self.escaped($0) }.joined()
    }

    static func escaped(_ word: some StringProtocol) -> String {
        String(decoding: PercentCoding.encode(word.utf8), as: UTF8.self)
    }

    /// The path of a URL or of an absolute path, as fields have it.
    package static func path(ofURL text: String) -> (host: String?, path: ArraySlice<UInt8>)? {
        if text.hasBytePrefix("/") { return (nil, Array(text.utf8)[...]) }
        // "https:", an empty part, the host, and the rest.
        let parts = text.splitBytes(separator: "/", maxSplits: 3, omittingEmptySubsequences: false)
        guard parts.count >= 3, parts[0].hasByteSuffix(":"), parts[1].isEmpty else { return nil }
        let path = Array("/\(parts.count > 3 ? parts[3] : "")".utf8)
        return (parts[2].lowercased(), path.prefix { !"?#".utf8.contains($0) })
    }
}
