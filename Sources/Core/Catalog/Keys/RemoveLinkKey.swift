import OrderedStorage
import Primitives
import Wire

/// Removes a key for signing links, if it exists.
package struct RemoveLinkKey: Command {
    package static let rules = CommandRules(
        tag: 39, scope: .systemGroup, proposer: .operator, isIdempotent: true)

    package let id: String
    package init(id: String) { self.id = id }

    package enum Outcome: UInt8, CommandOutcome {
        case linkKeyRemoved = 76
    }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        if let present = try entry.view.linkKeys().first(where: { $0.id == self.id }) {
            try entry.secrets.count(present.wrappedPrivateKey, isAdded: false)
        }
        entry.delete(CatalogFamilies.rows, CatalogKeys.linkKey(self.id))
        entry.invalidate(.linkKeys)
        return .linkKeyRemoved
    }
}

extension RemoveLinkKey: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.writeString(self.id) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            id: try reader.readString(field: "link key", bounds: CatalogLimits.linkKeyIDBytes))
    }
}
