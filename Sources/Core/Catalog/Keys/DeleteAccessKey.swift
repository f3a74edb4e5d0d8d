import OrderedStorage
import Primitives
import Wire

/// Deletes an access key, if it exists.
package struct DeleteAccessKey: Command {
    package static let rules = CommandRules(
        tag: 9, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    package let id: AccessKeyID
    package init(_ id: AccessKeyID) { self.id = id }

    package enum Outcome: UInt8, CommandOutcome {
        case accessKeyDeleted = 29
    }

    package var slot: Slot? { self.id.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        if let present = try entry.view.accessKey(self.id) {
            try entry.secrets.count(present.wrappedSecret, isAdded: false)
        }
        entry.delete(CatalogFamilies.rows, CatalogKeys.accessKey(self.id))
        return .accessKeyDeleted
    }
}

extension DeleteAccessKey: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.write(self.id) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(try AccessKeyID(from: &reader))
    }
}
