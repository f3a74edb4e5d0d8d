import OrderedStorage
import Primitives
import Wire

/// Enables or disables an access key.
package struct SetAccessKeyState: Command {
    package static let rules = CommandRules(
        tag: 144, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    package let id: AccessKeyID
    package let state: AccessKeyState

    package init(id: AccessKeyID, state: AccessKeyState) {
        self.id = id
        self.state = state
    }

    package enum Outcome: UInt8, CommandOutcome {
        case accessKeyStateSet = 31
        case noSuchAccessKey = 32
    }

    package var slot: Slot? { self.id.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let key = try entry.view.accessKey(self.id) else { return .noSuchAccessKey }
        entry.put(
            CatalogFamilies.rows, CatalogKeys.accessKey(self.id), key.with(self.state).row)
        return .accessKeyStateSet
    }
}

extension SetAccessKeyState: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.id)
        writer.write(self.state.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(id: try AccessKeyID(from: &reader), state: try AccessKeyState(from: &reader))
    }
}
