import Cryptography
import IORuntime
import Primitives

/// The settings of a folder that this device syncs.
@Memberwise package struct SyncedFolder: Codable, Equatable, Sendable {
    /// The local folder's absolute path, without symbolic links.
    package let path: String
    package let remotePath: String
    /// The edges with which the folder was set up. They keep it from being uploaded to another
    /// server that the user signs in to later.
    package var edges: [String] = []
    /// The relative paths that stay only on the server, sorted.
    package var excludedPaths: [String] = []
    package var maxUploadBytesPerSecond: UInt64?
    package var maxDownloadBytesPerSecond: UInt64?
    package var isPaused = false
    package var includesShares = false

    private static let maxNameBytes = 32

    /// A unique name for the folder's files and its service, such as `Documents-5f3a09c1`.
    package var id: String {
        let name = (self.path.splitBytes(separator: "/").last ?? "").filter {
            $0.isASCII && ($0.isLetter || $0.isNumber)
        }
        let hash = Hex.encode(SHA256.hash(Array(self.path.utf8))).prefix(8)
        return "\(name.prefix(Self.maxNameBytes))-\(hash)"
    }

    /// The directory in which the agent keeps its state. Without it, the folder isn't mounted.
    package var statePath: String { self.path + "/.holdfast" }

    /// Returns whether an agent has run in the folder. Blocks.
    package func hasState(_ files: any FileSystem) throws(FileError) -> Bool {
        try files.status("\(self.path)/\(StatePath.store)") != nil
    }

    /// Deletes the agent's state, except for the trash and the former rules if they protect any
    /// files. Returns whether the trash does. Blocks.
    package func removeState(_ files: any FileSystem) throws(FileError) -> Bool {
        let trash = "\(self.path)/\(StatePath.trash)"
        let rules = "\(self.path)/\(String(repairing: StatePath.formerRules))"
        let names = try files.status(trash) == nil ? [] : files.list(trash)
        let hasTrash = names.contains { !$0.containsByte(".") }
        let isNeeded = try files.status(rules) != nil || hasTrash
        try files.removeTree(isNeeded ? "\(self.path)/\(StatePath.store)" : self.statePath)
        return hasTrash
    }

    /// Returns whether an absolute path is this folder or inside it.
    package func contains(_ path: String) -> Bool { Self.isPath(path, within: self.path) }

    /// Returns what follows this folder in an absolute path that it contains.
    package func relativePath(_ path: String) -> String {
        String(repairing: path.utf8.dropFirst(self.path.utf8.count + 1))
    }

    package static func isPath(_ path: String, within folder: String) -> Bool {
        (path + "/").hasBytePrefix(folder.withoutTrailingSlash + "/")
    }
}
