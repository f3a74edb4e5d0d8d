import Catalog
import ClusterClient
import Cryptography
import Primitives
import Signing
import Synchronization

/// The operations that need the master keys, which only meta nodes have: they unwrap the secrets
/// that the groups store, and use each of them for one purpose.
package final class MetaSecrets: Sendable {
    let signIns = SignInDesk()
    /// The contexts that secrets are wrapped for. This text is in stored envelopes and never
    /// changes.
    package enum Context {
        package static func accessKey(_ id: AccessKeyID) -> String { "secret of access key \(id)" }
        package static func bucket(_ name: BucketName) -> String { "key of bucket \(name)" }
        package static func linkKey(_ id: String) -> String { "private key of link key \(id)" }

        package static func twoFactor(of user: UserName) -> String {
            "second factor of \(user)"
        }

        static func of(_ place: SecretPlace) -> String {
            switch place {
            case .bucket(let name): Self.bucket(name)
            case .accessKey(let id), .firstAccessKey(let id): Self.accessKey(id)
            case .linkKey(let id): Self.linkKey(id)
            case .twoFactor(let user): Self.twoFactor(of: user)
            }
        }
    }

    private let ring: Mutex<MasterKeyRing>
    /// The keys in the last report of each matter that is checked regularly.
    private let reported = Mutex<[Matter: [MasterKeyID]]>([:])

    package init(_ ring: MasterKeyRing) { self.ring = Mutex(ring) }

    /// What a node reports about master keys, once until it changes.
    enum Matter {
        case missing
        case goneFromFile
        case waitsForNodes
        case outdated
    }

    /// Whether the last report of the matter was about other keys. Always false without keys.
    func isNews(_ keys: [MasterKeyID], of matter: Matter) -> Bool {
        self.reported.withLock { reported in
            let before = reported.updateValue(keys, forKey: matter)
            return !keys.isEmpty && before != keys
        }
    }

    /// The keys that this process works with.
    package var masterKeys: MasterKeyRing { self.ring.withLock { $0 } }

    func replace(_ ring: MasterKeyRing) { self.ring.withLock { $0 = ring } }

    func signingKey(of key: AccessKey, scope: SigV4Scope) throws(UnwrapError) -> SigV4SigningKey {
        let secret = try self.masterKeys.unwrap(
            key.wrappedSecret, context: Context.accessKey(key.id))
        return SigV4SigningKey(
            secret: String(decoding: secret, as: UTF8.self), scope: scope,
            using: OpenSSLPrimitives())
    }

    /// Whether a signature of version 2 is that of the key's secret.
    func holds(
        _ signature: [UInt8], over text: [UInt8], by key: AccessKey
    ) throws(UnwrapError) -> Bool {
        let secret = try self.masterKeys.unwrap(
            key.wrappedSecret, context: Context.accessKey(key.id))
        return ConstantTime.equal(HMACSHA1.authenticate(text, key: secret), signature)
    }

    /// What a code proves; nil for a wrong one.
    func proof(
        _ code: String, of user: UserName, by factor: TwoFactor, at time: Timestamp
    ) throws(UnwrapError) -> TwoFactorProof? {
        let secret = try self.masterKeys.unwrap(
            factor.wrappedSecret, context: Context.twoFactor(of: user))
        if let step = TOTP(secret: secret).step(of: code, at: time) {
            return .code(step: step)
        }
        let hash = SessionToken(sha256: SHA256.hash(Array(code.lowercased().utf8)))
        return hash.flatMap { factor.recoveryCodes.contains($0) ? .recoveryCode($0) : nil }
    }

    func key(of bucket: Bucket) throws(UnwrapError) -> [UInt8] {
        try self.masterKeys.unwrap(bucket.wrappedKey, context: Context.bucket(bucket.name))
    }

    /// - Parameter wrapping: the key in force. Nil before the first was chosen; then the oldest key
    ///   wraps.
    func makeBucketKey(
        for name: BucketName, under wrapping: MasterKeyID?, randomness: (Int) -> [UInt8]
    ) throws(UnwrapError) -> WrappedKey {
        WrappedKey(
            bytes: try self.wrap(
                randomness(SymmetricKey.sizeBytes), context: Context.bucket(name),
                under: wrapping, randomness: randomness))
    }

    /// - Parameter wrapping: as for `makeBucketKey`.
    func make(
        _ credential: NewCredential, under wrapping: MasterKeyID?, randomness: (Int) -> [UInt8]
    ) throws(UnwrapError) -> MadeCredential {
        let (secret, told, context): ([UInt8], [UInt8], String)
        switch credential {
        case .accessKey(let id):
            secret = Array(Base64.encodeForURL(randomness(Self.accessSecretEntropyBytes)).utf8)
            (told, context) = (secret, Context.accessKey(id))
        case .linkKey(let id):
            secret = randomness(Ed25519PrivateKey.seedSizeBytes)
            guard let privateKey = Ed25519PrivateKey(seed: secret) else {
                brokenInvariant("a link key's seed has \(Ed25519PrivateKey.seedSizeBytes) bytes")
            }
            (told, context) = (privateKey.publicKeyBytes, Context.linkKey(id))
        case .twoFactor(let user, let known):
            (secret, told, context) = (known, [], Context.twoFactor(of: user))
        }
        return MadeCredential(
            wrapped: try self.wrap(
                secret, context: context, under: wrapping, randomness: randomness),
            told: told)
    }

    /// They make the 40 characters that clients of S3 know of a secret.
    private static let accessSecretEntropyBytes = 30

    private func wrap(
        _ secret: [UInt8], context: String, under wrapping: MasterKeyID?,
        randomness: (Int) -> [UInt8]
    ) throws(UnwrapError) -> [UInt8] {
        let ring = self.masterKeys
        let id = wrapping ?? ring.ids[0]
        guard let master = ring[id] else { throw .keyMissing(id) }
        return master.wrap(
            secret, context: context, nonce: randomness(MasterKey.nonceSizeBytes))
    }

    func sign(_ policy: LinkPolicy, with key: LinkKey) throws(UnwrapError) -> SignLinkAnswer {
        let seed = try self.masterKeys.unwrap(
            key.wrappedPrivateKey, context: Context.linkKey(key.id))
        guard let number = UInt32(key.id), let privateKey = Ed25519PrivateKey(seed: seed) else {
            return .noKey
        }
        var policy = policy
        policy.keyID = LinkKeyID(number)
        let signer = LinkSigner { privateKey.sign($0) }
        return signer.link(for: policy).map { .signed(query: $0.query) } ?? .unsound
    }

    /// The same secret under another key.
    func rewrap(
        _ secret: StoredSecret, under wrapping: MasterKeyID, randomness: (Int) -> [UInt8]
    ) throws(UnwrapError) -> RewrappedSecret {
        let ring = self.masterKeys
        let context = Context.of(secret.place)
        let plain = try ring.unwrap(secret.envelope, context: context)
        guard let master = ring[wrapping] else { throw .keyMissing(wrapping) }
        let nonce = randomness(MasterKey.nonceSizeBytes)
        return RewrappedSecret(
            place: secret.place, old: secret.envelope,
            new: master.wrap(plain, context: context, nonce: nonce))
    }
}
