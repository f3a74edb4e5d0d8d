import Formats
import HTTPSyntax
import Primitives

extension DriveClient {
    /// Returns one page of a folder's children and the cursor for the next page.
    package func children(
        ofFolder id: String, after cursor: String?, about subject: String
    ) async throws(FileClientError) -> (files: [DriveFile], next: String?) {
        let page = try await self.entries(
            ofFolder: id, isDeep: false, after: cursor, about: subject)
        return (page.entries.map(\.file), page.next)
    }

    typealias Entry = (file: DriveFile, parent: String)

    /// Enough for several batches to be in flight.
    private static let treePageEntries = 5_000

    /// Returns one page of a folder's children, or of everything below it in depth-first order.
    func entries(
        ofFolder id: String, isDeep: Bool, after cursor: String?, about subject: String
    ) async throws(FileClientError) -> (entries: [Entry], next: String?) {
        let place = cursor.map { [("cursor", $0)] } ?? []
        let limit = isDeep ? Self.treePageEntries : TransferLimits.pageKeys
        let fields =
            "id,parent_id,path,kind,name,size,files,folders,updated_at,modified_at,content_hash,"
            + "version_id,executable"
        let response = try await self.send(
            .get, isDeep ? ["tree", id] : ["files", id, "children"],
            query: [("limit", "\(limit)"), ("fields", fields)] + place, about: subject)
        guard let page = JSONValue(response.body), case .array(let values)? = page["files"],
            case let files = values.compactMap(DriveFile.init), files.count == values.count
        else { throw .malformedResponse(subject: subject) }
        let next = page["next_cursor"]?.text
        // An empty cursor would start the listing over.
        guard next == nil || (next != cursor && next != "") else {
            throw .malformedResponse(subject: subject)
        }
        return (zip(files, values).map { ($0, $1["parent_id"]?.text ?? id) }, next)
    }

    /// Returns the file or folder at a path, or `nil` if there is none.
    package func file(at path: RemotePath) async throws(FileClientError) -> DriveFile? {
        do throws(FileClientError) {
            return try await self.find(path.description)
        } catch .refused(let refusal, _) where refusal.isMissingFile { return nil }
    }
}

extension EdgeRefusal {
    /// Whether the path doesn't exist, or has a file where it needs a folder.
    var isMissingFile: Bool { ["no-such-file", "wrong-kind"].contains(self.code) }
}
