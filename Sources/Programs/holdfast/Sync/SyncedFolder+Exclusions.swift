import FileClient
import Primitives
import SyncAgent

extension SyncedFolder {
    /// Applies `--exclude`, or else `--include`, to a path that is absolute or relative to the
    /// folder.
    mutating func setExcluded(_ isExcluded: Bool, _ text: String) throws {
        let absolute = text.hasBytePrefix("/") ? text : self.path + "/" + text
        let names = absolute.splitBytes(separator: "/").filter { $0 != "." }
            .dropFirst(self.path.splitBytes(separator: "/").count)
        guard self.contains(absolute), !names.isEmpty, !names.contains("..") else {
            throw CommandError.usage("invalid path '\(text)': expected a path inside \(self.path)")
        }
        let path = names.joined(separator: "/")
        // Like drives, the comparisons ignore case.
        func isAtOrBelow(_ inner: String, _ outer: String) -> Bool {
            DrivePath(inner).names(below: DrivePath(outer)) != nil
        }
        let others = self.excludedPaths.filter { !isAtOrBelow($0, path) }
        if let parent = others.first(where: { isAtOrBelow(path, $0) }) {
            if isExcluded { return }
            throw CommandError.usage("cannot include \(path) while \(parent) is excluded")
        }
        self.excludedPaths = (others + (isExcluded ? [path] : [])).sorted()
    }
}
