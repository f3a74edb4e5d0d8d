import APIDocuments
import Primitives

/// Resolves the paths that a signed-in user types.
///
/// `/` holds the user's drives and buckets, and the working directory is their own drive. The
/// leading slash can be omitted before an item's ID and before a name in `/`. If the own drive has
/// an item with that name too, the path is refused. A drive that the user hasn't accepted needs the
/// slash: otherwise, sharing a drive called `taxes` with someone would redirect their uploads.
package struct PathResolver {
    private let drives: DriveClient
    /// The user's drives, their own first.
    private let names: [String]
    private var buckets: [String]?
    /// The other drives that absolute paths have named.
    private var opened: Set<String> = []

    package init(_ drives: DriveClient) async throws(FileClientError) {
        self.drives = drives
        self.names = try await drives.names()
    }

    /// Returns the location of a path, which needn't exist. Its drive or bucket does.
    ///
    /// - Throws: `.noSuchDrive`, `.ambiguousPath`, or `.noSuchFile` for an empty path.
    package mutating func resolve(_ text: String) async throws(FileClientError) -> RemotePath {
        guard !text.isEmpty else { throw .noSuchFile(path: "''") }
        let isAbsolute = text.hasBytePrefix("/")
        let named = RemotePath(isAbsolute ? String(Substring(text.utf8.dropFirst())) : text)
        if let named, named.home == .sharedDrive { return Self.normalized(named) }
        guard let own = self.names.first else {
            // The session is limited to a folder, and sees no drive.
            guard let named else { throw .noSuchDrive(path: text) }
            return named
        }
        var home = RemotePath(bucket: own)
        home.home = .ownDrive
        if let named, named.bucket == own { return Self.normalized(home.with(key: named.key)) }
        guard var named, try await self.exists(named.bucket, isAbsolute: isAbsolute) else {
            guard !isAbsolute else { throw .noSuchDrive(path: text) }
            return Self.normalized(home.with(key: text))
        }
        if !isAbsolute, try await self.drives.file(at: home.with(key: named.bucket)) != nil {
            throw .ambiguousPath(text)
        }
        guard self.names.contains(named.bucket) || self.opened.contains(named.bucket) else {
            return named
        }
        named.home = .sharedDrive
        return Self.normalized(named)
    }

    private mutating func exists(
        _ name: String, isAbsolute: Bool
    ) async throws(FileClientError) -> Bool {
        if self.names.contains(name) { return true }
        if self.buckets == nil {
            do throws(FileClientError) {
                let objects = ObjectClient(edges: self.drives.edges)
                self.buckets = try await objects.buckets().map(\.name)
            } catch .refused { self.buckets = [] }
        }
        if self.buckets?.contains(name) == true { return true }
        guard isAbsolute else { return false }
        if self.opened.contains(name) { return true }
        guard try await self.drives.canOpen(drive: name) else { return false }
        self.opened.insert(name)
        return true
    }

    /// Removes empty and `.` components, which mean nothing in a drive. A folder keeps its slash.
    private static func normalized(_ path: RemotePath) -> RemotePath {
        let key = path.key.splitBytes(separator: "/").filter { $0 != "." }.joined(separator: "/")
        let isFolder = !key.isEmpty && (path.isFolder || path.key.hasByteSuffix("/."))
        return path.with(key: isFolder ? key + "/" : key)
    }
}
