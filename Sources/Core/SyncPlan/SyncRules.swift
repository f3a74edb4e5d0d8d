import Primitives

/// The top ignore file and selective sync. Paths are relative to the synced folder.
public struct SyncRules: Equatable, Sendable {
    /// The folder that holds the agent's state.
    public static let stateFolder = ".holdfast"
    /// The file that marks a folder as a share's, which belongs to another drive.
    public static let shareMarker = ".holdfast-share"
    /// No item with one of these names is ever synced.
    public static let ownNames = [Self.stateFolder, Self.shareMarker]
    /// Begins the names of the agent's files outside that folder, which are never synced either.
    public static let temporaryPrefix = ".holdfast-tmp-"
    public static let ignoreFile = ".holdfastignore"
    /// What file managers leave in a folder. It doesn't keep the folder from being deleted.
    private static let folderMetadata = [
        ".DS_Store", "._*", ".localized", "Icon[\r]", ".directory", "[Dd]esktop.ini",
        "[Tt]humbs.db",
        "Thumbs.db:encryptable", "ehthumbs.db", "ehthumbs_vista.db",
    ]
    private static let folderMetadataRules = IgnoreRules(
        Array(Self.folderMetadata.joined(separator: "\n").utf8))
    /// Ends a path in `excludedPaths` that is synced although a folder above it is excluded. No
    /// item can have this name.
    public static let inclusionSuffix = "/."
    /// Names that only programs choose, unlike `*.tmp`. The ignore file can negate them.
    private static let defaultPatterns = [
        // Editors
        [".*.sw[pxo]", ".*.kate-swp", ".~lock.*#", "~$*", "~*.tmp", ".#*", ".goutputstream-*"],
        // Unfinished downloads
        ["*.crdownload", "*.opdownload", "*.[A-Za-z7][A-Za-z]*.part", "*.m4?.part"],
        [".org.chromium.Chromium.*", ".com.google.Chrome.*"],
        // Desktops
        Self.folderMetadata, [".Trash/", ".Trash-[0-9]*/", ".Trashes/", "$RECYCLE.BIN/"],
        [".Spotlight-V100/", ".fseventsd/", ".TemporaryItems/", "System Volume Information/"],
        // File systems
        ["lost+found/", ".fuse_hidden*", ".nfs[0-9a-f]???????*", ".zfs/"],
        // Git
        [
            "index.lock", "HEAD.lock", "packed-refs.lock", "gc.pid", "tmp_obj_??????",
            "tmp_pack_??????",
        ],
    ].joined().map { "\($0)\n" }.joined()

    static let defaults = IgnoreRules(Array(Self.defaultPatterns.utf8))

    public let patterns: [UInt8]
    public let excludedPaths: [String]
    let ignored: IgnoreRules
    private let excludedKeys: Set<[UInt8]>
    /// The included paths, and the folders above them.
    private let includedKeys: Set<[UInt8]>
    /// The excluded folders that exist on the disk only to lead to an included one.
    private let passageKeys: Set<[UInt8]>

    /// Creates the rules.
    ///
    /// - Parameters:
    ///   - patterns: The text of the ignore file, in UTF-8.
    ///   - excludedPaths: The paths that selective sync leaves on the server, and the exceptions
    ///     to them, which end with `inclusionSuffix`.
    public init(patterns: [UInt8] = [], excludedPaths: [String] = []) {
        self.patterns = patterns
        self.excludedPaths = excludedPaths
        self.ignored = IgnoreRules(patterns)
        func key(_ names: ArraySlice<Substring>) -> [UInt8] {
            FoldedName.of(names.joined(separator: "/"))
        }
        let paths = excludedPaths.map { $0.splitBytes(separator: "/")[...] }
        let excluded = Set(paths.filter { $0.last != "." }.map(key))
        let included = paths.filter { $0.last == "." }.map { $0.dropLast() }
        let includedEnds = Set(included.map(key))
        var (leading, passages) = (includedEnds, Set<[UInt8]>())
        for names in included {
            var isExcluded = false
            for folder in (0..<names.count).map({ key(names.prefix($0)) }) {
                isExcluded =
                    excluded.contains(folder) || (isExcluded && !includedEnds.contains(folder))
                leading.insert(folder)
                if isExcluded { passages.insert(folder) }
            }
        }
        (self.excludedKeys, self.includedKeys, self.passageKeys) = (excluded, leading, passages)
    }

    /// Whether moving a folder can change which of its contents are synced.
    var dependOnFolders: Bool {
        self.ignored.hasAnchoredPatterns || !self.excludedKeys.isEmpty
    }

    /// Returns whether the last component of `path` is ignored. An ignored item is left alone on
    /// both sides.
    public func ignores(_ path: String, isFolder: Bool) -> Bool {
        var budget = IgnoreRules.maxSteps
        return self.ignores(path, isFolder: isFolder, budget: &budget)
    }

    /// Like `ignores(_:isFolder:)`. The path counts as ignored if `budget` becomes negative.
    public func ignores(_ path: String, isFolder: Bool, budget: inout Int) -> Bool {
        FolderRules([.init(.top, self.ignored)])
            .ignores(Array(path.utf8), isFolder: isFolder, budget: &budget)
    }

    /// Returns whether selective sync excludes a path, given that it doesn't exclude its folder.
    ///
    /// With `Videos` excluded and `Videos/2026` included, `Videos` itself is synced, but nothing in
    /// it except `2026`.
    public func deselects(_ path: String) -> Bool {
        guard !self.excludedKeys.isEmpty else { return false }
        let key = FoldedName.of(path)
        let folder = key[..<(key.lastIndex(of: UInt8(ascii: "/")) ?? 0)]
        return !self.includedKeys.contains(key)
            && (self.excludedKeys.contains(key) || self.passageKeys.contains(Array(folder)))
    }

    /// Returns whether a file is one that file managers leave in the folders that they show.
    public static func isFolderMetadata(_ name: String) -> Bool {
        var budget = IgnoreRules.maxSteps
        return self.folderMetadataRules.matches(Array(name.utf8), isFolder: false, budget: &budget)
    }

    /// Returns whether a drive accepts `name`, which also makes it safe as a path component.
    public static func isValid(name: String) -> Bool {
        (1...ConflictName.maxNameBytes).contains(name.utf8.count) && name != "." && name != ".."
            && !name.utf8.contains { $0 < 0x20 || $0 == 0x7f || $0 == UInt8(ascii: "/") }
    }
}
