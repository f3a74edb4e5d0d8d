import FileClient
import Primitives
import SyncAgent
import SyncPlan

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
        // A new rule replaces those at and below its path, and the nearest one above it decides
        // whether it is needed at all.
        let others = self.excludedPaths.filter { !isAtOrBelow($0, path) }
        let suffix = SyncRules.inclusionSuffix
        let rules = others.map { rule in
            let isInclusion = rule.hasByteSuffix(suffix)
            return (
                path: isInclusion ? String(rule.dropLast(suffix.count)) : rule,
                isExcluded: !isInclusion
            )
        }
        let nearest = rules.filter { isAtOrBelow(path, $0.path) }.max {
            $0.path.count < $1.path.count
        }
        let isNeeded = isExcluded != (nearest?.isExcluded ?? false)
        self.excludedPaths = (others + (isNeeded ? [isExcluded ? path : path + suffix] : []))
            .sorted()
    }
}
