import OrderedStorage
import Primitives
import Wire

/// Deletes an access key, if it exists.
@Wire public struct DeleteAccessKey: Command {
    public static let rules = CommandRules(
        tag: 9, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    @Label("_") public let id: AccessKeyID

    public enum Outcome: UInt8, CommandOutcome {
        case accessKeyDeleted = 29
    }

    public var slot: Slot? { self.id.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        if let key = try entry.view.accessKey(self.id) { key.invalidateURLs(in: entry) }
        try entry.set(Tables.accessKeys[self.id], to: nil)
        return .accessKeyDeleted
    }
}

extension AccessKey {
    /// The name that the key's revocation invalidates, or `nil` if its owner has none.
    public var invalidationName: BucketName? { BucketName(self.owner.text) }

    /// Drops the leases of the URLs that the key has presigned.
    func invalidateURLs(in entry: OpenEntry) {
        if let name = self.invalidationName { entry.invalidateAccess(to: name) }
    }
}
