import APIDocuments
import Primitives

extension DriveClient {

    /// Enough for several batches to be in flight.
    private static let treePageEntries = 5_000
    private static let listedFields =
        "id,parent_id,path,kind,name,size,files,folders,updated_at,modified_at,content_hash,"
        + "version_id,executable,owner_only"

    /// Returns one page of a folder's children, or of everything below it in depth-first order.
    ///
    /// - Parameters:
    ///   - snapshot: That of the previous page's `tree`, if the listing is deep.
    ///   - fields: The members of each entry, separated by commas, or `nil` for the usual ones.
    package func children(
        ofFolder id: String, isDeep: Bool = false, after cursor: String?, snapshot: String? = nil,
        onlyFolders: Bool = false, fields: String? = nil, about subject: String
    ) async throws(FileClientError) -> (files: [FileDocument], next: String?, tree: TreeDocument?) {
        let place = cursor.map { [("cursor", $0)] } ?? []
        let limit = isDeep ? Self.treePageEntries : TransferBounds.pageKeys
        let query = [("limit", "\(limit)"), ("fields", fields ?? Self.listedFields)] + place
        let (files, next): ([FileDocument]?, String?)
        var tree: TreeDocument?
        if isDeep {
            let query = query + [("snapshot", snapshot ?? "0")]
            tree = try await self.fetch(API.listTree(id, query: query, about: subject))
            (files, next) = (tree?.files, tree?.nextCursor)
        } else {
            let query = query + (onlyFolders ? [("only_folders", "true")] : [])
            let page = try await self.fetch(API.listChildren(id, query: query, about: subject))
            (files, next) = (page.files, page.nextCursor)
        }
        // An empty cursor would start the listing over.
        guard let files, next == nil || (next != cursor && next != "") else {
            throw .malformedResponse(subject: subject)
        }
        return (files, next, tree)
    }

    /// Returns one page of a folder's subfolders. It may be empty although more follow.
    func subfolders(
        of id: String, after cursor: String?, about subject: String
    ) async throws(FileClientError) -> (folders: [FileDocument], next: String?) {
        do throws(FileClientError) {
            let page = try await self.children(
                ofFolder: id, after: cursor, onlyFolders: true, about: subject)
            return (page.files, page.next)
        } catch .refused(let refusal, _) where refusal.isUnknownParameter {
            // An edge of release 0.3.0 can only list all children.
            let page = try await self.children(ofFolder: id, after: cursor, about: subject)
            return (page.files.filter(\.isFolder), page.next)
        }
    }

    /// Returns the file or folder at a path, or `nil` if there is none.
    package func file(at path: RemotePath) async throws(FileClientError) -> FileDocument? {
        do throws(FileClientError) {
            return try await self.find(path.description)
        } catch .refused(let refusal, _) where refusal.isMissingFile { return nil }
    }
}

extension EdgeRefusal {
    /// Whether the path doesn't exist, or has a file where it needs a folder.
    var isMissingFile: Bool { ["no-such-file", "wrong-kind"].contains(self.code) }

    fileprivate var isUnknownParameter: Bool {
        self.message.containsBytes(" is not a parameter of this request")
    }
}
