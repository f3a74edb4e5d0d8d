import OrderedStorage
import Primitives
import Wire

/// Updates a group's wrapped secrets and their counts per master key.
struct Secrets {
    let entry: OpenEntry

    /// Returns the reason to refuse this secret, or `nil` if it may be added.
    func refusal<Outcome: SecretOutcome>(
        of envelope: [UInt8]
    ) throws(StoreError) -> Outcome? {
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
        let entry = self.entry
        switch secret.place {
        case .bucket(let name):
            guard let bucket = try entry.anyBucket(name), bucket.wrappedKey == secret.old else {
                return false
            }
            entry.setBucket(name, bucket.with(wrappedKey: secret.new))
        case .accessKey(let id):
            guard let key = try entry.view.accessKey(id), key.wrappedSecret == secret.old else {
                return false
            }
            entry.put(Tables.accessKeys[id], key.with(wrappedSecret: secret.new))
        case .urlKey(let id):
            let keys = try entry.view.urlKeys()
            guard let key = keys.first(where: { $0.id == id }), key.wrappedPrivateKey == secret.old
            else { return false }
            entry.put(Tables.urlKeys[Array(id.utf8)], key.with(wrappedPrivateKey: secret.new))
        case .acme:
            var state = try entry.view.acmeState()
            guard state.wrappedKeys == secret.old else { return false }
            state.wrappedKeys = secret.new
            entry.put(Tables.acme.key, state)
        case .firstAccessKey(let id):
            guard let cluster = try entry.view.cluster(), let key = cluster.firstAccessKey,
                key.id == id, key.wrappedSecret == secret.old
            else { return false }
            let row = Cluster(
                id: cluster.id, created: cluster.created,
                firstAccessKey: key.with(wrappedSecret: secret.new))
            entry.put(Tables.cluster.key, row)
        case .webhook(let id):
            guard let webhook = try entry.view.get(id.key), webhook.wrappedSecret == secret.old
            else { return false }
            entry.put(id.key, webhook.with(wrappedSecret: secret.new))
        case .twoFactor(let user):
            guard let factor = try entry.view.users.twoFactor(of: user),
                factor.wrappedSecret == secret.old
            else { return false }
            entry.put(Tables.twoFactors[user], factor.with(wrappedSecret: secret.new))
        case .config(let section):
            let key = Tables.config(section)
            guard let row = try entry.view.get(key), row.wrappedSecret == secret.old else {
                return false
            }
            entry.put(key, row.with(wrappedSecret: secret.new))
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
