import OrderedStorage
import Primitives
import Wire

/// Updates a group's wrapped secrets and their counts per master key.
struct Secrets {
    let entry: OpenEntry

    /// Returns the reason to refuse this secret, or `nil` if it may be added.
    func refusal<Outcome: SecretOutcome>(of envelope: [UInt8]) throws(StoreError) -> Outcome? {
        guard let key = WrappedSecret.masterKey(of: envelope) else { return nil }
        let keys = try self.entry.view.masterKeys()
        if (keys.former + keys.retired).contains(key) { return .wrongMasterKey }
        let isKnown = keys.secretCount(under: key) > 0
        return isKnown || keys.secrets.count < CatalogLimits.masterKeys ? nil : .limitReached
    }

    /// Updates the counts. Call it whenever a secret is added to or removed from a row.
    func count(_ envelope: [UInt8], isAdded: Bool) throws(StoreError) {
        guard WrappedSecret.masterKey(of: envelope) != nil else { return }
        var keys = try self.entry.view.masterKeys()
        keys.count(envelope, isAdded: isAdded)
        self.setMasterKeys(keys)
    }

    func setMasterKeys(_ keys: MasterKeys) { self.entry.put(Tables.masterKeys.key, keys) }

    /// Stores a rewrapped secret. Returns false if the row no longer holds the old one.
    func replace(_ secret: RewrappedSecret) throws(StoreError) -> Bool {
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

/// The outcomes of a command that adds a wrapped secret.
protocol SecretOutcome {
    /// The secret is wrapped by a former master key. Wrap it again and retry.
    static var wrongMasterKey: Self { get }
    /// The group would have secrets under more than `CatalogLimits.masterKeys` keys.
    static var limitReached: Self { get }
}
