import Primitives

/// Decides which paths are not synced. Paths are relative to the synced folder.
public struct SyncRules: Equatable, Sendable {
    /// The folder that holds the agent's state. No item with this name is ever synced.
    public static let stateFolder = ".holdfast"
    public static let ignoreFile = ".holdfastignore"
    /// The swap and lock files of editors. The ignore file can negate these patterns.
    private static let defaultPatterns = """
        .*.sw[px]
        .~lock.*#
        ~$*
        .#*
        .goutputstream-*

        """

    public let patterns: [UInt8]
    let excludedPaths: [String]
    let ignored: IgnoreRules
    private let excludedKeys: Set<[UInt8]>

    /// Creates the rules.
    ///
    /// - Parameters:
    ///   - patterns: The content of the ignore file.
    ///   - excludedPaths: The paths that selective sync leaves on the server.
    public init(patterns: [UInt8] = [], excludedPaths: [String] = []) {
        self.patterns = patterns
        self.excludedPaths = excludedPaths
        self.ignored = IgnoreRules(Array(Self.defaultPatterns.utf8) + patterns)
        self.excludedKeys = Set(
            excludedPaths.map {
                FoldedName.of($0.splitBytes(separator: "/").joined(separator: "/"))
            })
    }

    /// Whether moving a folder can change which of its contents are synced.
    public var dependOnFolders: Bool {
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
        let name =
            path.lastByteIndex(of: "/").map { path.utf8[$0...].dropFirst() } ?? path[...].utf8
        if name.first == UInt8(ascii: "."),
            FoldedName.of(String(decoding: name, as: UTF8.self)) == Array(Self.stateFolder.utf8)
        {
            return true
        }
        return path != Self.ignoreFile
            && self.ignored.matches(Array(path.utf8), isFolder: isFolder, budget: &budget)
    }

    /// Returns whether selective sync excludes exactly this path.
    public func deselects(_ path: String) -> Bool {
        !self.excludedKeys.isEmpty && self.excludedKeys.contains(FoldedName.of(path))
    }

    /// Returns whether a drive accepts `name`, which also makes it safe as a path component.
    public static func isValid(name: String) -> Bool {
        (1...ConflictName.maxNameBytes).contains(name.utf8.count) && name != "." && name != ".."
            && !name.utf8.contains { $0 < 0x20 || $0 == 0x7f || $0 == UInt8(ascii: "/") }
    }
}
