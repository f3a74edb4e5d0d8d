import Primitives
import Wire

/// A request for one page of the group's access keys, ordered by slot and ID.
@Wire public struct ListAccessKeys: WireMessage, Equatable {
    /// The page begins after this key.
    public private(set) var after: AccessKeyID?
    @Limit(CatalogLimits.accessKeyPage)
    public private(set) var limit: Int = CatalogLimits.accessKeyPage
}
