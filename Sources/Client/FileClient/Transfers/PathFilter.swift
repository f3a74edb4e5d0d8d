/// Chooses paths. The first rule that matches a path decides. If none matches, the path is chosen,
/// unless there is a rule that includes.
package struct PathFilter: Sendable {
    package struct Rule: Sendable {
        package let pattern: PathPattern
        package let includes: Bool

        package init(_ pattern: PathPattern, includes: Bool) {
            self.pattern = pattern
            self.includes = includes
        }
    }

    /// Chooses every path.
    package static let all = PathFilter([])

    private let rules: [Rule]
    private let hasInclude: Bool

    package init(_ rules: [Rule]) {
        self.rules = rules
        self.hasInclude = rules.contains { $0.includes }
    }

    var choosesAll: Bool { self.rules.isEmpty }

    /// - Parameter path: relative to the folder that was named. The path of a folder ends in `/`.
    package func wants(_ path: String) -> Bool {
        self.rules.first { $0.pattern.matches(path) }?.includes ?? !self.hasInclude
    }

    /// Whether the filter chooses nothing in the folder, so that it need not be read.
    package func leavesOut(folder: String) -> Bool {
        !self.hasInclude && !self.wants(folder)
    }
}
