import OrderedStorage
import Primitives
import Wire

/// Deletes an access key if it belongs to `owner`, which lets users revoke their own keys.
package struct DeleteOwnAccessKey: Command {
    package static let rules = CommandRules(
        tag: 10, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    package let id: AccessKeyID
    package let owner: OwnerID

    package init(_ id: AccessKeyID, of owner: OwnerID) {
        self.id = id
        self.owner = owner
    }

    package enum Outcome: UInt8, CommandOutcome {
        case accessKeyDeleted = 29
        case noSuchAccessKey = 32
    }

    package var slot: Slot? { self.id.slot }

    package func isAllowed(to proof: VerifiedCredential) -> Bool { proof.isUser(self.owner) }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let key = try entry.view.accessKey(self.id), key.owner == self.owner else {
            return .noSuchAccessKey
        }
        _ = try DeleteAccessKey(self.id).apply(to: entry)
        return .accessKeyDeleted
    }
}

extension DeleteOwnAccessKey: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.id)
        writer.write(self.owner)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let id = try AccessKeyID(from: &reader)
        self.init(id, of: try OwnerID(from: &reader))
    }
}
