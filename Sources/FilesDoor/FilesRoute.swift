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

    /// Who may call a route. `FilesDoor` checks it before the operation runs.
    enum Audience {
        case everybody
        /// Any session, and signed URLs. Drives enforce the scope.
        case sessions
        /// Sessions that may use all of their user's files, as those of sync clients may.
        case allFiles
        /// Sessions that may manage the account: not those of sync clients, nor app passwords.
        case people
        /// Like `people`, if the user gave the password in the last ten minutes. For sensitive actions.
        case recentSignIn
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
