import Primitives
import Wire

/// A group's record of the master keys that wrap its secrets. The keys themselves are files on the
/// meta nodes, and never part of a group's state.
///
/// Rotation has four steps, and is safe against a crash at any point:
///
/// 1. Every meta node receives the new key. Group 0 records it as the wrapping key.
/// 2. Every other group does the same. It then refuses secrets wrapped by the old key, so their
///    number can only fall.
/// 3. Each group's leader rewraps its secrets, a few per command.
/// 4. Once no group has a secret under the old key, group 0 retires the key, which may then be
///    deleted.
@Wire public struct MasterKeys: WireMessage, Equatable {
    /// The number of times `wrapping` has changed.
    public var generation: UInt64 = 0
    /// The current key, which wraps new and rewrapped secrets, or `nil` if none is set yet.
    public var wrapping: MasterKeyID?
    /// The number of secrets under each key, in key order.
    @Limit(CatalogLimits.masterKeys) public var secrets: [SecretCount] = []
    /// The previous wrapping keys, oldest first. Commands can't add secrets under them. Group 0
    /// lists only those that may still be needed.
    @Limit(CatalogLimits.masterKeys) public var former: [MasterKeyID] = []
    /// The last `CatalogLimits.masterKeys` keys that the cluster no longer needs, in order of
    /// retirement. Only group 0 keeps this list.
    @Limit(CatalogLimits.masterKeys) public var retired: [MasterKeyID] = []

    /// The number of secrets wrapped by one master key.
    @Wire public struct SecretCount: WireMessage, Equatable {
        public let key: MasterKeyID
        public var count: UInt64
    }

    /// Returns the command that makes `key` the wrapping key of group 0, whose state this must be.
    /// Other groups follow with `rotation(for:)`.
    ///
    /// - Parameter unused: Keys that were never current, and now never will be.
    public func rotation(to key: MasterKeyID, skipping unused: [MasterKeyID] = []) -> SetWrappingKey
    {
        var former = self.retired + unused + self.former
        if let wrapping = self.wrapping { former.append(wrapping) }
        return SetWrappingKey(
            generation: self.generation &+ 1, key: key,
            former: former.suffix(CatalogLimits.masterKeys))
    }

    /// Returns the command that brings another group in line with group 0, whose state this must
    /// be. Returns `nil` if no key is set or the other group is up to date.
    public func rotation(for other: MasterKeys) -> SetWrappingKey? {
        guard let wrapping = self.wrapping, self.generation > other.generation else { return nil }
        return SetWrappingKey(
            generation: self.generation, key: wrapping,
            former: (self.retired + self.former).suffix(CatalogLimits.masterKeys))
    }

    /// Returns whether a node whose newest key is `other` should adopt the newest key of `ring`.
    ///
    /// A *ring* is the list of keys in one node's key file, oldest first. If two nodes each add a
    /// key at the same time, all must agree on which one spreads, because the files can't hold
    /// every node's key. The greater ID wins, unless group 0 has already chosen one of them.
    public func prefersNewest(of ring: [MasterKeyID], to other: MasterKeyID) -> Bool {
        let replaced = self.former + self.retired
        // A file without the current key is probably another cluster's.
        guard let newest = ring.last, let wrapping = self.wrapping, ring.contains(wrapping),
            !replaced.contains(newest)
        else { return false }
        // Nothing here is newer than the current key, so the other node needs it only if it has
        // missed a rotation. If no key was ever replaced, there was none to miss, and a file that
        // lacks the current key is probably another cluster's too.
        if newest == wrapping { return !replaced.isEmpty }
        return newest > other || replaced.contains(other)
    }

    /// Returns the keys that nodes have added since the current one, and that `key` overtakes.
    ///
    /// For example, the current key is A, one node's ring is [A, B], and another's is [A, C]. If C
    /// wins, B is skipped: it never becomes current, and is retired when C is activated.
    public func skipped(by key: MasterKeyID, in rings: [[MasterKeyID]]) -> [MasterKeyID] {
        var added: Set<MasterKeyID> = []
        for ring in rings {
            let earlier = ring.prefix { $0 != key }
            added.formUnion(earlier.drop { $0 != self.wrapping }.dropFirst())
        }
        return added.subtracting(self.former + self.retired).sorted()
    }

    /// Returns the retired keys, including those of a node's ring that the current key overtook
    /// while that node was down. They never became current, so they wrap nothing.
    public func retired(among ring: [MasterKeyID]) -> [MasterKeyID] {
        let known = self.former + self.retired
        guard let current = ring.firstIndex(where: { $0 == self.wrapping }) else {
            return self.retired
        }
        return self.retired
            + ring[..<current].drop { !known.contains($0) }
            .filter { !known.contains($0) && self.secretCount(under: $0) == 0 }
    }

    public func secretCount(under key: MasterKeyID) -> UInt64 {
        self.secrets.first { $0.key == key }?.count ?? 0
    }

    /// The number of secrets that have yet to be rewrapped with the current key.
    public var secretsUnderOlderKeys: UInt64 {
        guard let wrapping = self.wrapping else { return 0 }
        return self.secrets.reduce(0) { $0 + ($1.key == wrapping ? 0 : $1.count) }
    }

    /// Counts a secret that was added or removed.
    ///
    /// The `envelope` is the wrapped secret, which names the master key that wraps it.
    mutating func count(_ envelope: [UInt8], isAdded: Bool) {
        guard let key = WrappedSecret.masterKey(of: envelope) else { return }
        let place = self.secrets.firstIndex { $0.key >= key } ?? self.secrets.count
        if place == self.secrets.count || self.secrets[place].key != key {
            self.secrets.insert(SecretCount(key: key, count: 0), at: place)
        }
        let count = self.secrets[place].count
        self.secrets[place].count = isAdded ? count + 1 : count - min(count, 1)
        if self.secrets[place].count == 0 { self.secrets.remove(at: place) }
    }
}

/// Identifies the row that holds a wrapped secret.
@Wire public enum SecretLocation: WireMessage, Hashable {
    @Tag(1) case bucket(BucketName)
    @Tag(2) case accessKey(AccessKeyID)
    @Tag(3) @Limit(CatalogLimits.urlKeyIDBytes) case urlKey(String)
    /// The cluster row of group 0, which holds the key until its data group has stored it.
    @Tag(4) case firstAccessKey(AccessKeyID)
    @Tag(17) case acme
    @Tag(5) case twoFactor(UserName)
    @Tag(6) @Limit(ConfigSection.maxNameBytes) case config(String)
    @Tag(15) case webhook(WebhookID)
}

/// A wrapped secret and its location.
@Memberwise public struct StoredSecret: Equatable, Sendable {
    public let place: SecretLocation
    public let envelope: [UInt8]
}

/// A secret rewrapped with the current key. It is ignored unless the stored secret is still
/// identical to `old`.
@Wire public struct RewrappedSecret: WireMessage, Equatable {
    public let place: SecretLocation
    @Limit(CatalogLimits.wrappedBytes) public let old: [UInt8]
    @Limit(CatalogLimits.wrappedBytes) public let new: [UInt8]
}

extension SecretLocation: CustomStringConvertible {
    public var description: String {
        switch self {
        case .bucket(let name): "key of bucket \(name)"
        case .accessKey(let id), .firstAccessKey(let id): "access key \(id)"
        case .acme: "ACME keys"
        case .urlKey(let id): "URL signing key \(id)"
        case .twoFactor(let user): "two-factor secret of \(user)"
        case .config(let section): "secret of the \(section) settings"
        case .webhook(let id): "secret of webhook \(id)"
        }
    }
}
