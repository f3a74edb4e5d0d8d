import Primitives

/// Selects paths by include and exclude rules. The first matching rule wins. A path that matches no
/// rule is selected only if there are no include rules.
package struct PathFilter: Sendable {
    /// A pattern that includes or excludes paths.
    @Memberwise package struct Rule: Sendable {
        @Label("_") package let pattern: PathPattern
        package let includes: Bool
    }

    /// The filter that selects every path.
    package static let all = PathFilter([])

    private let rules: [Rule]
    private let hasInclude: Bool

    package init(_ rules: [Rule]) {
        self.rules = rules
        self.hasInclude = rules.contains { $0.includes }
    }

    package var choosesAll: Bool { self.rules.isEmpty }

    /// Returns whether a path is selected.
    ///
    /// - Parameter path: The path relative to the source folder, with a trailing `/` for a folder.
    package func wants(_ path: String) -> Bool {
        self.rules.first { $0.pattern.matches(path) }?.includes ?? !self.hasInclude
    }

    /// Returns whether nothing in the folder can be selected, so that it need not be read.
    package func leavesOut(folder: String) -> Bool {
        !self.hasInclude && !self.wants(folder)
    }
}
