import OrderedStorage
import Primitives
import Wire

/// Replaces secrets with copies wrapped by the current master key.
@Wire public struct RewrapSecrets: Command {
    public static let rules = CommandRules(
        tag: 193, scope: .anyGroup, proposer: .leader, isIdempotent: true)

    @Label("_") @Limit(CatalogLimits.secretsPerCommand) public let secrets: [RewrappedSecret]

    @Wire public enum Outcome: CommandOutcome {
        /// `count` secrets were replaced. The others had changed since they were read.
        @Tag(195) case secretsRewrapped(count: UInt32)
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        var keys = try entry.view.masterKeys()
        var count: UInt32 = 0
        for secret in self.secrets {
            // The key may have been rotated again since the leader wrapped the secret. Nothing may
            // be added under a former key, or the number of its secrets could rise again.
            guard let wrapping = keys.wrapping,
                WrappedSecret.masterKey(of: secret.new) == wrapping,
                try entry.secrets.replace(secret)
            else { continue }
            keys.count(secret.old, isAdded: false)
            keys.count(secret.new, isAdded: true)
            count += 1
        }
        if count > 0 { entry.secrets.setMasterKeys(keys) }
        return .secretsRewrapped(count: count)
    }
}

extension Secrets {
    /// Stores a rewrapped secret. Returns false if the row no longer holds the old one.
    fileprivate func replace(_ secret: RewrappedSecret) throws(StoreError) -> Bool {
        func replace<Row: WireMessage>(
            _ field: WritableKeyPath<Row, [UInt8]>, at key: RowKey<Row>
        ) throws(StoreError) -> Bool {
            guard var row = try self.entry.view.get(key), row[keyPath: field] == secret.old else {
                return false
            }
            row[keyPath: field] = secret.new
            self.entry.put(key, row)
            return true
        }
        switch secret.place {
        case .bucket(let name):
            // A later command of this entry could otherwise write the cached, old secret back.
            self.entry.forgetCachedBuckets()
            return try replace(\.wrappedKey, at: Tables.buckets[name])
        case .accessKey(let id): return try replace(\.wrappedSecret, at: Tables.accessKeys[id])
        case .urlKey(let id):
            return try replace(\.wrappedPrivateKey, at: Tables.urlKeys[Array(id.utf8)])
        case .acme: return try replace(\.wrappedKeys, at: Tables.acme.key)
        case .webhook(let id): return try replace(\.wrappedSecret, at: id.key)
        case .twoFactor(let user): return try replace(\.wrappedSecret, at: Tables.twoFactors[user])
        case .config(let section):
            let key = Tables.config(section)
            guard let row = try self.entry.view.get(key), row.wrappedSecret == secret.old else {
                return false
            }
            self.entry.put(key, row.with(\.wrappedSecret, secret.new))
        case .firstAccessKey(let id):
            guard var cluster = try self.entry.view.cluster(), let key = cluster.firstAccessKey,
                key.id == id, key.wrappedSecret == secret.old
            else { return false }
            cluster.firstAccessKey?.wrappedSecret = secret.new
            self.entry.put(Tables.cluster.key, cluster)
        }
        return true
    }
}
