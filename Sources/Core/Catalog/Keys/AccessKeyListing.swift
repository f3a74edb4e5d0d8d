import Primitives
import Wire

/// A request for one page of the group's access keys, ordered by slot and ID.
package struct ListAccessKeys: Equatable, Sendable {
    /// The page begins after this key.
    package let after: AccessKeyID?
    /// At most `CatalogLimits.accessKeyPage`.
    package let limit: Int

    package init(after: AccessKeyID? = nil, limit: Int = CatalogLimits.accessKeyPage) {
        self.after = after
        self.limit = limit
    }
}

extension ListAccessKeys: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeOptionalMessage(self.after)
        writer.write(UInt32(self.limit))
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            after: try reader.readOptionalMessage(),
            limit: try reader.readPageLimit(CatalogLimits.accessKeyPage))
    }
}
