import APIDocuments
import Primitives

extension FileDocument {
    var isEmptyFolder: Bool { self.isFolder && self.fileCount == 0 && self.folderCount == 0 }

    /// Returns whether the item's name and its folders' are those of a path, byte for byte.
    func isSpelled(as path: RemotePath) -> Bool {
        let stored = self.path.utf8.split(separator: .slash).dropFirst().reversed()
        return zip(stored, path.key.utf8.split(separator: .slash).reversed())
            .allSatisfy { $0.elementsEqual($1) }
    }

    /// The path as a bucket and a key.
    package var remotePath: RemotePath {
        let words = self.path.splitBytes(separator: "/", maxSplits: 1)
        var path = RemotePath(
            bucket: words.first.map(String.init) ?? "",
            key: words.count > 1 ? String(words[1]) : "")
        if path.bucket.contains(":") { path.home = .sharedDrive }
        return path
    }
}

/// A path in a drive as typed by a user: `ada/photos/a.jpg`, or `ada:1k9x/a.jpg` relative to a
/// folder ID.
package struct DrivePath: Sendable {
    private let words: [String]

    package init(_ text: String) { self.words = text.splitBytes(separator: "/").map(String.init) }

    /// Whether the path is just an item ID.
    package var isID: Bool { self.words.count == 1 && self.words[0].contains(":") }

    /// The drive's name, or `nil` for an empty path.
    package var drive: String? {
        self.words.first?.split(separator: ":", omittingEmptySubsequences: false).first.map {
            String($0)
        }
    }

    /// The parent folder's path, which is empty for a drive.
    var parent: String { self.words.dropLast().joined(separator: "/") }

    /// Returns this path's components relative to `folder`, or `nil` if it is not at or below it.
    /// Like drives, the comparison ignores case.
    package func names(below folder: DrivePath) -> [String]? {
        guard folder.words.count <= self.words.count else { return nil }
        let isBelow = zip(folder.words, self.words).allSatisfy {
            FoldedName.of($0) == FoldedName.of($1)
        }
        return isBelow ? Array(self.words[folder.words.count...]) : nil
    }
}
