import Catalog
import DriveAccess
import Gateway

/// A request through a valid link.
struct ShareLinkVisit: DriveRequest {
    let exchange: APIExchange
    let request: ShareLinkRequest
    let drives: DriveAccess
    let link: ShareLink
    let subject: Subject
    let creatorName: String

    /// The drive that the link leads into.
    var drive: DriveHandle { get throws { try self.drive(self.link.item.drive) } }
}
