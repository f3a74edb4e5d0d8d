import APIDocuments
import Primitives

/// Looks up the many paths of one command, as in `holdfast rm logs/*`, with few requests.
///
/// It lists a folder in which many names are wanted, and answers from that listing. Each name is
/// answered that way only once, since the command then changes what it has found.
package struct DriveLookup: Sendable {
    private struct Listing {
        /// The children, by their folded names.
        var files: [[UInt8]: FileDocument] = [:]
        var isComplete = true
        var answered: Set<[UInt8]> = []
    }

    /// The number of wanted names that are worth a page. A few names in a huge folder thus never
    /// list all of it.
    private static let namesPerPage = 32

    private let drives: DriveClient
    /// The listings, by the folded paths of their folders.
    private var listings: [[UInt8]: Listing] = [:]

    /// Prepares to look up a command's operands.
    package init(_ paths: [RemotePath], _ drives: DriveClient) async throws(FileClientError) {
        self.drives = drives
        let operands = Set(paths.map { Self.key(of: $0.withoutTrailingSlash) })
        var counts: [[UInt8]: Int] = [:]
        let folders = paths.compactMap { Self.split($0.withoutTrailingSlash)?.folder }
        for folder in folders { counts[Self.key(of: folder), default: 0] += 1 }
        for folder in folders {
            guard let count = counts.removeValue(forKey: Self.key(of: folder)) else { continue }
            // The command may move the folder itself before it comes to the names in it.
            let above = sequence(first: folder) { Self.split($0)?.folder }
            if above.contains(where: { operands.contains(Self.key(of: $0)) }) { continue }
            try await self.list(folder, forNames: count)
        }
    }

    /// Prepares to look up a number of names in one folder, which may be missing.
    init(
        _ count: Int, namesIn folder: RemotePath, _ drives: DriveClient
    ) async throws(FileClientError) {
        self.drives = drives
        try await self.list(folder, forNames: count)
    }

    /// Looks up an operand. See `DriveOperand.init`.
    package mutating func operand(
        _ path: RemotePath, typedAs text: String
    ) async throws(FileClientError) -> DriveOperand {
        let bare = path.withoutTrailingSlash
        // If the listing lacks the name, the server says why.
        guard case let file?? = self.takeListed(bare) else {
            return try await DriveOperand(path, typedAs: text, self.drives)
        }
        return try DriveOperand(path, typedAs: text, found: file)
    }

    /// Drops the listings. After a long wait, a name may belong to another file.
    package mutating func forget() { self.listings = [:] }

    /// Returns the file or folder at a path, or `nil` if there is none.
    mutating func file(at path: RemotePath) async throws(FileClientError) -> FileDocument? {
        if let known = self.takeListed(path) { return known }
        return try await self.drives.file(at: path)
    }

    /// Returns `nil` if no listing can say whether the path exists.
    private mutating func takeListed(_ path: RemotePath) -> FileDocument?? {
        guard let (parent, text) = Self.split(path) else { return nil }
        let (folder, name) = (Self.key(of: parent), FoldedName.of(text))
        guard self.listings[folder]?.answered.insert(name).inserted == true,
            let listing = self.listings[folder], listing.isComplete || listing.files[name] != nil
        else { return nil }
        return .some(listing.files[name])
    }

    private mutating func list(
        _ path: RemotePath, forNames count: Int
    ) async throws(FileClientError) {
        guard count >= Self.namesPerPage else { return }
        var listing = Listing()
        do throws(FileClientError) {
            if let folder = try await self.drives.file(at: path) {
                guard folder.isFolder, !folder.isDeleted else { return }
                var (cursor, pagesLeft) = (String?.none, count / Self.namesPerPage)
                repeat {
                    let page = try await self.drives.children(
                        ofFolder: folder.id, after: cursor, about: path.description)
                    for file in page.files { listing.files[FoldedName.of(file.name)] = file }
                    (cursor, pagesLeft) = (page.next, pagesLeft - 1)
                } while cursor != nil && pagesLeft > 0
                listing.isComplete = cursor == nil
            }
        } catch .refused {
            // The user may be unable to list the folder. Each lookup then gets its own answer.
            return
        }
        self.listings[Self.key(of: path)] = listing
    }

    private static func key(of path: RemotePath) -> [UInt8] { FoldedName.of(path.description) }

    /// Returns a path's folder and last component, or `nil` for a drive or an ID.
    private static func split(_ path: RemotePath) -> (folder: RemotePath, name: String)? {
        let words = path.key.splitBytes(separator: "/")
        return words.last.map { (path.with(key: words.dropLast().joined(separator: "/")), "\($0)") }
    }
}
