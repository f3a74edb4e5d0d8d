import HTTPSyntax
import Primitives

/// An operation of the files API, and the function that answers it.
package struct FilesRoute: Sendable {
    typealias Operation = @Sendable (FilesRequest) async throws(Problem) -> Void

    package let method: Method
    /// The path after `/v1/`. `{}` stands for one segment, and `{*}` for all that are left.
    package let pattern: [Substring]
    let audience: Audience
    let operation: Operation

    enum Audience {
        case everybody
        /// People, and sessions that open only some of their files.
        case sessions
        /// People with a session that may do everything.
        case people
    }

    init(
        _ method: Method, _ pattern: String, for audience: Audience = .sessions,
        _ operation: @escaping Operation
    ) {
        self.method = method
        self.pattern = pattern.splitBytes(separator: "/")
        self.audience = audience
        self.operation = operation
    }

    /// What stands for `{}` and `{*}`; nil where the path is another one.
    func captures(of path: [String]) -> [String]? {
        var captures: [String] = []
        for (place, word) in self.pattern.enumerated() {
            if word == "{*}" { return captures + path[min(place, path.count)...] }
            guard place < path.count else { return nil }
            if word == "{}" {
                captures.append(path[place])
            } else if word != path[place] {
                return nil
            }
        }
        return path.count == self.pattern.count ? captures : nil
    }
}
