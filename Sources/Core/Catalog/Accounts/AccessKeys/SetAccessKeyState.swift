import OrderedStorage
import Primitives
import Wire

/// Enables or disables an access key.
@Wire public struct SetAccessKeyState: Command {
    public static let rules = CommandRules(
        tag: 144, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    public let id: AccessKeyID
    public let state: AccessKeyState

    public enum Outcome: UInt8, CommandOutcome {
        case accessKeyStateSet = 31
        case noSuchAccessKey = 32
    }

    public var slot: Slot? { self.id.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let key = try entry.view.accessKey(self.id) else { return .noSuchAccessKey }
        entry.put(Tables.accessKeys[self.id], key.with(\.state, self.state))
        key.invalidateURLs(in: entry)
        return .accessKeyStateSet
    }
}
