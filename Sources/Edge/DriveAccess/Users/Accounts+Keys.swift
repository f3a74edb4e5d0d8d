import Catalog
import ClusterClient
import IORuntime
import Primitives

/// S3 access keys that users create for their own drives and buckets.
extension Accounts {
    private static let maxKeys = CatalogLimits.accessKeysPerUser

    /// Returns the owner's keys, except those that a password change has revoked.
    package func accessKeys(of owner: OwnerID) async throws -> [AccessKey] {
        let (user, keys) = try await self.storedKeys(of: owner)
        return keys.filter { !$0.isRevoked(by: user) }
    }

    private func storedKeys(of owner: OwnerID) async throws -> (user: User?, keys: [AccessKey]) {
        // Read the keys first: a key that is newer than the user's row would look revoked.
        let keys = try await self.index.accessKeys(of: [owner])
        let user = try await self.cluster.user(owner, deadline: self.deadline)
        return (user, keys)
    }

    /// Creates an access key. Its secret can't be retrieved later.
    ///
    /// - Throws: `.tooManyKeys` if the owner already has 100.
    package func createAccessKey(
        for owner: OwnerID, scope: KeyScope? = nil
    ) async throws -> (id: AccessKeyID, secret: String) {
        let (user, keys) = try await self.storedKeys(of: owner)
        // Deleting revoked keys here bounds the rows of one owner.
        for key in keys where key.isRevoked(by: user) {
            _ = try await self.submit(DeleteOwnAccessKey(key.id, of: owner))
        }
        guard keys.count(where: { !$0.isRevoked(by: user) }) < Self.maxKeys else {
            throw AccountError.tooManyKeys(Self.maxKeys)
        }
        let name = "HF" + Hex.encode(self.environment.randomBytes(9)).uppercased()
        guard let id = AccessKeyID(name) else {
            brokenInvariant("\(name) must be a valid access key ID")
        }
        // The owner's keys are found through the global index. Add the entry first, or a listing,
        // such as that of `enforceKeyLimit`, could miss a key that exists.
        try await self.index.preregister([GlobalEntry(id, in: .accessKeys, of: owner)])
        // A secret is stored wrapped by the master key. If that key is rotated in between, the
        // command answers `.wrongMasterKey`, and the secret must be wrapped again.
        for _ in 0..<Self.wrappingAttempts {
            let made = try await self.cluster.generate(.accessKey(id), deadline: self.deadline)
            let key = AccessKey(
                id: id, owner: owner, state: .active, wrappedSecret: made.wrapped,
                epoch: user?.keyEpoch ?? 0, scope: scope)
            let expires = scope?.expires.map { "\($0.milliseconds)" }
            let events = self.events(
                .accessKeyCreated, name: name, [.scope: scope?.summary, .expires: expires])
            let create = CreateAccessKey(key)
            switch try await self.submit(create, recording: events, on: .accessKeyCreated) {
            case .accessKeyCreated:
                try await self.enforceKeyLimit(of: owner, afterCreating: id)
                return (id, String(repairing: made.revealed))
            case .wrongMasterKey: continue
            case .accessKeyTaken, .limitReached: throw AccountError.masterKeyRotating
            }
        }
        throw AccountError.masterKeyRotating
    }

    /// Deletes a new key again if simultaneous requests have exceeded the limit.
    ///
    /// An owner's keys are in different slots, so no command can count them. But of the requests
    /// that pass this check, the last to create its key has counted those of all the others. A
    /// request that fails here may leave its key behind, but never reveals the secret.
    private func enforceKeyLimit(of owner: OwnerID, afterCreating id: AccessKeyID) async throws {
        guard try await self.accessKeys(of: owner).count > Self.maxKeys else { return }
        try await self.deleteAccessKey(id, of: owner)
        throw AccountError.tooManyKeys(Self.maxKeys)
    }

    /// Deletes an access key.
    ///
    /// - Throws: `.noSuchKey` unless it belongs to the owner.
    package func deleteAccessKey(_ id: AccessKeyID, of owner: OwnerID) async throws {
        let delete = DeleteOwnAccessKey(id, of: owner)
        let events = self.events(.accessKeyDeleted, name: id.text)
        let outcome = try await self.submit(delete, recording: events, on: .accessKeyDeleted)
        guard outcome == .accessKeyDeleted else { throw AccountError.noSuchKey }
    }
}
