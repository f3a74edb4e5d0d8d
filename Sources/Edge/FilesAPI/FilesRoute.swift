import DriveAccess
import Gateway
import HTTPSyntax
import Primitives

/// An endpoint of the files API, and the function that serves it.
package struct FilesRoute: Sendable {
    typealias Operation = @Sendable (FilesRequest) async throws -> Void

    package let method: Method
    /// The path after `/v1/`. `{}` matches one segment, and `{*}` all remaining ones.
    package let pattern: [Substring]
    let audience: Audience
    /// Whether the body may be compressed with zstd or gzip.
    let acceptsCompressedBody: Bool
    /// Whether users may call it before they have set up two-factor authentication, if that is
    /// required.
    let isForSetup: Bool
    /// Set if the path may have a fingerprint in place of the ID.
    let lookup: Fingerprints.Purpose?
    let operation: Operation

    /// Who may call a route. `FilesAPI` checks it before the operation runs.
    enum Audience {
        case anyone
        /// Any session, and signed URLs. Drives enforce the scope.
        case sessions
        /// Sessions with access to all of their user's files, such as those of sync clients.
        case allFiles
        /// Sessions that may manage the account, which excludes sync clients and app passwords.
        case users
        /// Like `users`, but the password must have been entered in the last ten minutes.
        case recentSignIn
        /// Like `recentSignIn`, for administrators. A group's leader checks their commands again.
        case administrators
    }

    init(
        _ method: Method, _ pattern: String, for audience: Audience = .sessions,
        compressed acceptsCompressedBody: Bool = false, setup isForSetup: Bool = false,
        lookup: Fingerprints.Purpose? = nil, _ operation: @escaping Operation
    ) {
        self.method = method
        self.pattern = pattern.splitBytes(separator: "/")
        self.audience = audience
        self.acceptsCompressedBody = acceptsCompressedBody
        self.isForSetup = isForSetup || audience == .anyone
        self.lookup = lookup
        self.operation = operation
    }

    /// Returns the segments that match `{}` and `{*}`, or `nil` if the path doesn't match.
    func captures(of path: [String]) -> [String]? {
        var captures: [String] = []
        for (place, word) in self.pattern.enumerated() {
            if word == "{*}" {
                // Generated clients send a path as one parameter, with `%2F` for its slashes. No
                // name contains a slash, so this isn't ambiguous.
                let names = path.dropFirst(place).flatMap { $0.splitBytes(separator: "/") }
                return captures + names.map { String($0) }
            }
            guard place < path.count else { return nil }
            if word == "{}" {
                captures.append(path[place])
            } else if !word.utf8.elementsEqual(path[place].utf8) {
                return nil
            }
        }
        return path.count == self.pattern.count ? captures : nil
    }
}
