import OrderedStorage
import Primitives
import Wire

/// The cluster-wide ID of an item.
@Wire public struct DriveItem: WireMessage, Hashable {
    @Label("_") public let number: ItemNumber
    @Label("in") public let drive: BucketName
}
