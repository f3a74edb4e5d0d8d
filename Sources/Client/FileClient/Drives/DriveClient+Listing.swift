import APIDocuments
import HTTPSyntax
import Primitives

extension DriveClient {

    /// Enough for several batches to be in flight.
    private static let treePageEntries = 5_000

    /// Returns one page of a folder's children, or of everything below it in depth-first order.
    package func children(
        ofFolder id: String, isDeep: Bool = false, after cursor: String?, about subject: String
    ) async throws(FileClientError) -> (files: [FileDocument], next: String?) {
        let place = cursor.map { [("cursor", $0)] } ?? []
        let limit = isDeep ? Self.treePageEntries : TransferBounds.pageKeys
        let fields =
            "id,parent_id,path,kind,name,size,files,folders,updated_at,modified_at,content_hash,"
            + "version_id,executable,owner_only"
        let query = [("limit", "\(limit)"), ("fields", fields)] + place
        let (files, next): ([FileDocument]?, String?)
        if isDeep {
            let page: TreeDocument = try await self.get(["tree", id], query, about: subject)
            (files, next) = (page.files, page.nextCursor)
        } else {
            let page: ChildrenDocument = try await self.get(
                ["files", id, "children"], query, about: subject)
            (files, next) = (page.files, page.nextCursor)
        }
        // An empty cursor would start the listing over.
        guard let files, next == nil || (next != cursor && next != "") else {
            throw .malformedResponse(subject: subject)
        }
        return (files, next)
    }

    /// Returns the file or folder at a path, or `nil` if there is none.
    package func file(at path: RemotePath) async throws(FileClientError) -> FileDocument? {
        do throws(FileClientError) {
            return try await self.find(path.description)
        } catch .refused(let refusal, _) where refusal.isMissingFile { return nil }
    }

    /// Lists a drive's audit log for the last 90 days, newest first. Passes each page to `show`,
    /// and stops if that returns `false`.
    ///
    /// - Parameter drive: The drive's name, or `nil` for the user's own.
    package func audit(
        of drive: String?, show: ([AuditDocument.Entry]) async throws(FileClientError) -> Bool
    ) async throws(FileClientError) {
        let subject = "audit log" + (drive.map { " of \($0)" } ?? "")
        var query: [(String, String)] = []
        if let drive { query.append(("drive", drive)) }
        try await self.pages(of: ["audit"], query, about: subject) {
            (page: AuditDocument) async throws(FileClientError) in try await show(page.entries)
        }
    }
}

extension EdgeRefusal {
    /// Whether the path doesn't exist, or has a file where it needs a folder.
    var isMissingFile: Bool { ["no-such-file", "wrong-kind"].contains(self.code) }
}
