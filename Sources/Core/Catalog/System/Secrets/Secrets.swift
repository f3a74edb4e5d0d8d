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

    /// Returns whether adding these secrets stays within `CatalogLimits.masterKeys`.
    func canCount(_ secrets: [[UInt8]]) throws(StoreError) -> Bool {
        guard !secrets.isEmpty else { return true }
        var keys = Set(try self.entry.view.masterKeys().secrets.map(\.key))
        for secret in secrets {
            if let key = WrappedSecret.masterKey(of: secret) { keys.insert(key) }
        }
        return keys.count <= CatalogLimits.masterKeys
    }

    /// Updates the counts. Call it whenever a secret is added to or removed from a row.
    func count(_ envelope: [UInt8], isAdded: Bool) throws(StoreError) {
        guard WrappedSecret.masterKey(of: envelope) != nil else { return }
        var keys = try self.entry.view.masterKeys()
        keys.count(envelope, isAdded: isAdded)
        self.setMasterKeys(keys)
    }

    func setMasterKeys(_ keys: MasterKeys) { self.entry.put(Tables.masterKeys.key, keys) }
}

/// The outcomes of a command that adds a wrapped secret.
protocol SecretOutcome {
    /// The secret is wrapped by a former master key. Wrap it again and retry.
    static var wrongMasterKey: Self { get }
    /// The group would have secrets under more than `CatalogLimits.masterKeys` keys.
    static var limitReached: Self { get }
}

extension StoredSecret: RowTally {
    func count(in entry: OpenEntry, isAdded: Bool) throws(StoreError) {
        try entry.secrets.count(self.envelope, isAdded: isAdded)
    }
}

extension IndexEntries {
    /// The row's wrapped secret, if it has one.
    var secret: StoredSecret? { self.tally as? StoredSecret }
}
