import Catalog
import DriveAccess
import Gateway
import Primitives

/// A parsed WebDAV URL path.
///
/// The *tree* is a user's drive as sync clients see it below `/remote.php`, with shared items and
/// team drives mounted in its root.
package struct DAVPath: Equatable {
    /// What a path refers to: the list of drives, or an item in one.
    package enum Place: Equatable {
        /// The collection `/dav`, which lists all drives that the user can open.
        case drives
        case item(BucketName, ItemPath)
    }

    package let place: Place
    /// The decoded segments of `base`.
    private let prefix: ArraySlice<String>
    /// Whether the path is in the user's tree.
    package private(set) var isInTree = false
    /// The mount that contains the path, if any.
    package private(set) var mount: MountedItem?
    /// The first name below the tree's root, as spelled in the URL.
    private(set) var treeName: ItemName?

    static let drivesPrefix = "/dav"
    /// The alias of the tree's root that older sync clients and rclone use.
    private static let ownPrefix = ["remote.php", "webdav"]
    private static let filesPrefix = ["remote.php", "dav", "files"]
    private static let typicalSegmentCount = 8

    /// Splits a URL path into segments and decodes them.
    ///
    /// - Throws: Status 400 unless the path is percent-encoded UTF-8.
    package static func segments(of path: ArraySlice<UInt8>) throws -> [String] {
        var (words, rest) = ([String](), path)
        words.reserveCapacity(Self.typicalSegmentCount)
        while !rest.isEmpty {
            let segment = rest.prefix { $0 != UInt8(ascii: "/") }
            rest = rest.dropFirst(segment.count + 1)
            // rclone writes `/dav/./ada:1k9x`, because a relative URL can't begin with `ada:` (RFC
            // 3986 §4.2).
            if segment.isEmpty || segment.elementsEqual(".".utf8) { continue }
            guard let word = PercentCoding.decodeText(segment)
            else { throw DAVProblem.malformed("The URL path is not percent-encoded UTF-8") }
            words.append(word)
        }
        return words
    }

    /// Parses the decoded path of a request by `user`.
    ///
    /// - Throws: Status 404 if the path isn't a WebDAV path that `user` may use, 400 for an invalid
    ///   file name, and 403 if it is too deep.
    package init(segments words: [String], for user: UserName) throws {
        if words.starts(with: Self.ownPrefix) {
            try self.init(user.drive, words.prefix(2), words.dropFirst(2))
            (self.isInTree, self.treeName) = (true, self.names.first)
        } else if words.starts(with: Self.filesPrefix) {
            guard words.count > 3, words[3] == user.text else { throw DAVProblem.otherUser }
            try self.init(user.drive, words.prefix(4), words.dropFirst(4))
            (self.isInTree, self.treeName) = (true, self.names.first)
        } else if words.first == "dav" {
            guard words.count > 1 else {
                self.init(.drives, below: words[...])
                return
            }
            guard let start = DriveItem.start(ofPath: words[1]) else { throw DAVProblem.notFound }
            try self.init(
                start.drive, words.prefix(2), words.dropFirst(2), from: start.number)
        } else {
            throw DAVProblem.unknownEndpoint
        }
    }

    private init(_ place: Place, below prefix: ArraySlice<String>) {
        self.place = place
        self.prefix = prefix
    }

    private init(
        _ drive: BucketName, _ prefix: ArraySlice<String>, _ words: ArraySlice<String>,
        from start: ItemNumber = .root
    ) throws {
        guard words.count <= CatalogLimits.itemDepth else { throw DAVProblem(.tooDeep) }
        var names: [ItemName] = []
        names.reserveCapacity(words.count)
        for word in words {
            guard let name = ItemName(word) else {
                throw DAVProblem.malformed(
                    "\(word) is not a valid file name: use 1 to 255 bytes and no control "
                        + "characters")
            }
            names.append(name)
        }
        self.init(.item(drive, ItemPath(from: start, names)), below: prefix)
    }

    /// Returns the percent-encoded path of the root of a user's tree.
    package static func treePrefix(of user: UserName) -> String {
        self.escaped(self.filesPrefix + [user.text])
    }

    /// The percent-encoded URL path up to the drive or mount, without a trailing slash.
    package var base: String { Self.escaped(self.prefix) }

    /// The names below the drive or mount.
    var names: [ItemName] {
        if case .item(_, let path) = self.place { path.names } else { [] }
    }

    /// Whether the path is the tree's root, which contains the mounts.
    package var isTreeRoot: Bool { self.isInTree && self.mount == nil && self.names.isEmpty }

    /// Whether the path is a mount point itself.
    package var isMount: Bool { self.mount != nil && self.names.isEmpty }

    /// Returns the path resolved into the mount that its first name matches, or else unchanged.
    package func entering(_ mounts: [MountedItem]) -> DAVPath {
        guard self.isInTree, self.mount == nil, let first = self.names.first,
            let mount = mounts.first(where: { $0.name.key == first.key })
        else { return self }
        let rest = ItemPath(from: mount.item.number, Array(self.names.dropFirst()))
        var path = DAVPath(.item(mount.item.drive, rest), below: self.prefix + [first.description])
        path.isInTree = true
        path.mount = mount
        path.treeName = first
        return path
    }

    package static func escaped(_ words: some Sequence<String>) -> String {
        var bytes: [UInt8] = []
        for word in words {
            if bytes.isEmpty { bytes.reserveCapacity(64) }
            bytes.append(UInt8(ascii: "/"))
            bytes += PercentCoding.encode(word.utf8)
        }
        return String(repairing: bytes)
    }

    package static func escaped(_ word: some StringProtocol) -> String {
        String(repairing: PercentCoding.encode(word.utf8))
    }

    /// Splits a header value that is a URL or an absolute path. Returns `nil` if it is neither.
    package static func path(ofURL text: String) -> (host: String?, path: ArraySlice<UInt8>)? {
        if text.hasBytePrefix("/") { return (nil, Array(text.utf8)[...]) }
        // The parts are the scheme, an empty string, the host, and the path.
        let parts = text.splitBytes(separator: "/", maxSplits: 3, omittingEmptySubsequences: false)
        guard parts.count >= 3, parts[0].hasByteSuffix(":"), parts[1].isEmpty else { return nil }
        let path = Array("/\(parts.count > 3 ? parts[3] : "")".utf8)
        return (parts[2].lowercased(), path.prefix { !"?#".utf8.contains($0) })
    }
}
