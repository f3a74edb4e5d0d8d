import Primitives
import Wire

/// The origin of a request, for the audit log.
@Wire public struct RequestOrigin: WireMessage, Equatable {
    /// The client's network address.
    @Limit(CatalogLimits.addressBytes) public let address: String
    /// The label of the session or link.
    @Limit(CatalogLimits.userLabelBytes) public let label: String

    static let maxDeviceBytes = 80

    /// The label, shortened for lists and notifications.
    var device: String { self.label.prefix(bytes: Self.maxDeviceBytes) }
}
