import Catalog
import ClusterClient
import IORuntime
import Primitives

/// The S3 keys that users make for themselves. They open the user's drives and buckets.
extension Accounts {
    private static let maxKeys = 100

    /// The owner's keys, without those that a new password has revoked.
    package func accessKeys(
        of owner: OwnerID, deadline: Instant
    ) async throws(AccountError) -> [AccessKey] {
        let (user, keys) = try await self.storedKeys(of: owner, deadline: deadline)
        return keys.filter { !$0.isRevoked(by: user) }
    }

    private func storedKeys(
        of owner: OwnerID, deadline: Instant
    ) async throws(AccountError) -> (user: User?, keys: [AccessKey]) {
        try await self.ask { () async throws(ClusterError) -> (user: User?, keys: [AccessKey]) in
            // Keys first: one that is newer than the user's row would look revoked.
            let keys = try await self.cluster.accessKeys(deadline: deadline)
            let user = try await self.cluster.user(owner, deadline: deadline)
            return (user, keys.filter { $0.owner == owner })
        }
    }

    /// Makes a key. Its secret is shown this once.
    package func createAccessKey(
        for owner: OwnerID, by right: Right, deadline: Instant
    ) async throws(AccountError) -> (id: AccessKeyID, secret: String) {
        let (user, keys) = try await self.storedKeys(of: owner, deadline: deadline)
        // Deleting revoked keys here bounds the rows of one owner.
        for key in keys where key.isRevoked(by: user) {
            _ = try await self.decide(
                DeleteOwnAccessKey(key.id, of: owner), by: right, deadline: deadline)
        }
        guard keys.count(where: { !$0.isRevoked(by: user) }) < Self.maxKeys else {
            throw .tooManyKeys(Self.maxKeys)
        }
        let name = "HF" + Hex.encode(self.environment.randomBytes(9)).uppercased()
        guard let id = AccessKeyID(name) else { brokenInvariant("\(name) names an access key") }
        for _ in 0..<Self.wrappingAttempts {
            let made = try await self.ask { () async throws(ClusterError) in
                try await self.cluster.make(.accessKey(id), deadline: deadline)
            }
            let key = AccessKey(
                id: id, owner: owner, state: .active, wrappedSecret: made.wrapped,
                epoch: user?.keyEpoch ?? 0)
            switch try await self.decide(CreateAccessKey(key), by: right, deadline: deadline) {
            case .accessKeyCreated:
                let drives = self.user.map { [$0.drive] } ?? []
                try await self.audit(.accessKeyCreated, name: name, in: drives, deadline: deadline)
                return (id, String(decoding: made.told, as: UTF8.self))
            case .wrongMasterKey: continue
            case .accessKeyTaken, .limitReached: throw .masterKeyChanges
            }
        }
        throw .masterKeyChanges
    }

    package func deleteAccessKey(
        _ id: AccessKeyID, of owner: OwnerID, by right: Right, deadline: Instant
    ) async throws(AccountError) {
        let delete = DeleteOwnAccessKey(id, of: owner)
        guard try await self.decide(delete, by: right, deadline: deadline) == .accessKeyDeleted
        else { throw .noSuchKey }
    }
}
