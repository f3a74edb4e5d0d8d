import OrderedStorage
import Primitives
import Wire

/// Returns one page of a folder's children together with the manifests of the files, so that
/// thousands of small files can be read with a few queries.
@Wire public struct FilesQuery: SubjectQuery {
    public static let rules = QueryRules(tag: 78, mayAnswerFromMemory: false)

    @Label("in") public let folder: ItemNumber
    @Label("of") public let drive: BucketName
    @Label("for") @Convertible public let subject: Subject
    /// The `ItemName.key` of the previous page's last child, or `nil` for the first page.
    @Limit(CatalogLimits.itemKeyBytes.upperBound) public private(set) var after: [UInt8]?

    /// Smaller than other pages, since an edge holds one for as long as a download takes.
    private static let pageBytes = 512 << 10

    public func answer(in drive: DriveView, from view: CatalogView) throws -> FilesPage {
        let folder = try drive.require(ItemPath(from: self.folder), for: self.subject).item
        guard folder.isFolder else { throw DriveRefusal.noSuchItem }
        let prefix = Tables.children(of: folder.number, in: self.drive)
        let budget = PageBudget(CatalogLimits.listPage, bytes: Self.pageBytes, in: view)
        return try budget.page(at: prefix, after: self.after) {
            (row) throws(StoreError) in
            let item = try row.value()
            let object = try item.file.map { (file) throws(StoreError) in
                try drive.content(of: file)
            }
            return ListedFile(item: item, object: object)
        }
    }
}

public typealias FilesPage = Page<ListedFile, KeySuffix>

/// An item and its content.
@Wire public struct ListedFile: WireMessage, Equatable {
    public let item: Item
    /// The file's content, or `nil` for a folder.
    public let object: FoundObject?
}
