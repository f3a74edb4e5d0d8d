import Catalog
import HTTPSyntax
import Primitives

/// An operation of the files API, and the function that answers it.
package struct FilesRoute: Sendable {
    typealias Operation = @Sendable (FilesRequest) async throws(Problem) -> Void

    package let method: Method
    /// The path after `/v1/`. `{}` stands for one segment, and `{*}` for all that are left.
    package let pattern: [Substring]
    let audience: Audience
    /// Nil: the operation takes no signed URLs.
    private let signingDrive: SigningDrive?
    let operation: Operation

    /// Which drive an operation addresses, and so whose key must have signed its URL.
    enum SigningDrive {
        /// The one in the first capture, `DRIVE:ID`.
        case driveInPath
        case ownDrive
    }

    /// Who may call a route. `FilesAPI` checks it before the operation runs.
    enum Audience {
        case everybody
        /// Any session, and signed URLs. Drives enforce the scope.
        case sessions
        /// Sessions that may use all of their user's files, as those of sync clients may.
        case allFiles
        /// Sessions that may manage the account: not those of sync clients, nor app passwords.
        case users
        /// Like `users`, if the user gave the password in the last ten minutes. For sensitive actions.
        case recentSignIn
    }

    init(
        _ method: Method, _ pattern: String, for audience: Audience = .sessions,
        signedBy signingDrive: SigningDrive? = nil,
        _ operation: @escaping Operation
    ) {
        self.method = method
        self.pattern = pattern.splitBytes(separator: "/")
        self.audience = audience
        self.signingDrive = signingDrive
        self.operation = operation
    }

    /// The only drive whose key may sign a URL with these captures for a user; `nil` if none may.
    func signingDrive(for captures: [String], user: UserName) -> BucketName? {
        switch self.signingDrive {
        case .driveInPath:
            captures.first.flatMap { BucketName(String($0.prefix { $0 != ":" })) }
        case .ownDrive: user.drive
        case nil: nil
        }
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
