import Primitives
import Wire

/// A row in transit between groups.
@Wire public struct ImportedRow: WireMessage, Equatable {
    public let name: SlotRowName
    /// The row's value, or `nil` if it was deleted after an earlier batch included it.
    @Limit(CatalogLimits.rowValueBytes) public let value: [UInt8]?

    /// The maximum encoding overhead of a row, beyond its key and value.
    static let frameBytes = 16

    /// An upper bound on the row's encoded size.
    public var sizeBytes: Int {
        Self.frameBytes + self.name.key.count + (self.value?.count ?? 0)
    }
}
