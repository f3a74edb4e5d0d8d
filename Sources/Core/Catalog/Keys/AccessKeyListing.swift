import Primitives
import Wire

/// A request for one page of the group's access keys, ordered by slot and ID.
@Wire package struct ListAccessKeys: WireMessage, Equatable {
    /// The page begins after this key.
    package private(set) var after: AccessKeyID?
    @Limit(CatalogLimits.accessKeyPage)
    package private(set) var limit: Int = CatalogLimits.accessKeyPage
}
