import Cryptography
import FileClient
import Primitives

/// The settings of a folder that this device syncs.
struct SyncedFolder: Codable, Equatable, Sendable {
    /// The local folder's absolute path, without symbolic links.
    let path: String
    let remotePath: String
    /// The edges with which the folder was set up. They keep it from being uploaded to another
    /// server that the user signs in to later.
    var edges: [String] = []
    /// The relative paths that stay only on the server, sorted.
    var excludedPaths: [String] = []
    var maxUploadBytesPerSecond: UInt64?
    var maxDownloadBytesPerSecond: UInt64?
    var isPaused = false

    private static let maxNameBytes = 32

    /// A unique name for the folder's files and its service, such as `Documents-5f3a09c1`.
    var id: String {
        let name = (self.path.splitBytes(separator: "/").last ?? "").filter {
            $0.isASCII && ($0.isLetter || $0.isNumber)
        }
        let hash = Hex.encode(SHA256.hash(Array(self.path.utf8))).prefix(8)
        return "\(name.prefix(Self.maxNameBytes))-\(hash)"
    }

    /// The directory in which the agent keeps its state. Without it, the folder isn't mounted.
    var statePath: String { self.path + "/.holdfast" }

    /// Returns whether an absolute path is this folder or inside it.
    func contains(_ path: String) -> Bool { Self.isPath(path, within: self.path) }

    static func isPath(_ path: String, within folder: String) -> Bool {
        (path + "/").hasBytePrefix(folder.withoutTrailingSlash + "/")
    }

    /// Applies `--exclude`, or else `--include`, to a path that is absolute or relative to the
    /// folder.
    mutating func setExcluded(_ isExcluded: Bool, _ text: String) throws(CommandError) {
        let absolute = text.hasBytePrefix("/") ? text : self.path + "/" + text
        let names = absolute.splitBytes(separator: "/").filter { $0 != "." }
            .dropFirst(self.path.splitBytes(separator: "/").count)
        guard self.contains(absolute), !names.isEmpty, !names.contains("..") else {
            throw .usage("invalid path '\(text)': expected a path inside \(self.path)")
        }
        let path = names.joined(separator: "/")
        // Like drives, the comparisons ignore case.
        func isAtOrBelow(_ inner: String, _ outer: String) -> Bool {
            DrivePath(inner).names(below: DrivePath(outer)) != nil
        }
        let others = self.excludedPaths.filter { !isAtOrBelow($0, path) }
        if let parent = others.first(where: { isAtOrBelow(path, $0) }) {
            if isExcluded { return }
            throw .usage("cannot include \(path) while \(parent) is excluded")
        }
        self.excludedPaths = (others + (isExcluded ? [path] : [])).sorted()
    }
}
