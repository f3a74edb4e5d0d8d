import Catalog
import Gateway
import WebDAV

/// A virtual WebDAV collection at `/remote.php/dav/KIND/USER`, next to the user's files.
package struct UserCollection {
    enum Kind: String, CaseIterable {
        case uploads, trashbin, versions
    }

    private let kind: Kind
    /// The percent-encoded path up to the user's name, without a trailing slash.
    private let base: String
    /// The segments after `base`.
    private let names: [String]

    /// Parses a decoded path. Returns `nil` if it is outside these collections.
    ///
    /// - Throws: Status 404 if it names another user, or nothing that the collection can contain.
    package init?(segments: [String], for user: UserName) throws {
        guard segments.count > 2, segments.starts(with: ["remote.php", "dav"]),
            let kind = Kind(rawValue: segments[2])
        else { return nil }
        let names = Array(segments.dropFirst(4))
        let exists =
            switch kind {
            case .uploads: names.count <= 2
            case .trashbin: names.first == "trash" && names.count - 2 <= CatalogLimits.itemDepth
            case .versions: names.first == "versions" && names.count <= 3
            }
        guard exists else { throw DAVProblem.notFound }
        guard segments.dropFirst(3).first == user.text else { throw DAVProblem.otherUser }
        self.kind = kind
        self.base = DAVPath.escaped(segments.prefix(4))
        self.names = names
    }

    func respond(to request: DAVRequest) async throws -> Download? {
        switch self.kind {
        case .uploads:
            try await ChunkedUploads(request, base: self.base)
                .respond(self.names.first, self.names.dropFirst().first)
        case .trashbin:
            try await TrashCollection(request: request, base: self.base).respond(self.names)
        case .versions:
            let versions = VersionCollection(request: request, base: self.base)
            return try await versions.respond(self.names)
        }
        return nil
    }
}
