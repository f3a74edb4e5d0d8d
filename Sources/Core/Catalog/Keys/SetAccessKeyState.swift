import OrderedStorage
import Primitives
import Wire

/// Enables or disables an access key.
@Wire package struct SetAccessKeyState: Command {
    package static let rules = CommandRules(
        tag: 144, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    package let id: AccessKeyID
    package let state: AccessKeyState

    package enum Outcome: UInt8, CommandOutcome {
        case accessKeyStateSet = 31
        case noSuchAccessKey = 32
    }

    package var slot: Slot? { self.id.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let key = try entry.view.accessKey(self.id) else { return .noSuchAccessKey }
        entry.put(Tables.accessKeys[self.id], key.with(self.state))
        return .accessKeyStateSet
    }
}
