import Catalog
import ClusterClient
import Cryptography
import Primitives
import Signing
import Synchronization

/// The operations that need the master keys, which only meta nodes have. Each unwraps a stored
/// secret and uses it for a single purpose.
package final class MetaSecrets: Sendable {
    let signIns = SignInCalls()
    /// The associated data of wrapped secrets. **Never change these strings**, or stored secrets
    /// can no longer be unwrapped.
    package enum Context {
        package static func accessKey(_ id: AccessKeyID) -> String { "secret of access key \(id)" }
        package static func bucket(_ name: BucketName) -> String { "key of bucket \(name)" }
        package static func urlKey(_ id: String) -> String {
            "private key of URL signing key \(id)"
        }

        package static func twoFactor(of user: UserName) -> String {
            "two-factor secret of \(user)"
        }

        package static func of(_ place: SecretLocation) -> String {
            switch place {
            case .bucket(let name): Self.bucket(name)
            case .accessKey(let id), .firstAccessKey(let id): Self.accessKey(id)
            case .acme: "ACME keys"
            case .urlKey(let id): Self.urlKey(id)
            case .twoFactor(let user): Self.twoFactor(of: user)
            case .config(let section): "secret of configuration \(section)"
            case .webhook(let id): "secret of webhook \(id)"
            }
        }
    }

    private let ring: Mutex<MasterKeyRing>
    /// The keys in the last log line on each topic.
    private let reported = Mutex<[Topic: [MasterKeyID]]>([:])

    package init(_ ring: MasterKeyRing) { self.ring = Mutex(ring) }

    /// The recurring conditions that are logged only when they change.
    enum Topic {
        case missing
        case goneFromFile
        case waitsForNodes
        case outdated
    }

    /// Returns whether `keys` is nonempty and differs from the last report on the topic.
    func shouldReport(_ keys: [MasterKeyID], of topic: Topic) -> Bool {
        self.reported.withLock { reported in
            let before = reported.updateValue(keys, forKey: topic)
            return !keys.isEmpty && before != keys
        }
    }

    /// Whether the last check found that the cluster needs a key that this process lacks.
    var lacksKeys: Bool { self.reported.withLock { $0[.missing]?.isEmpty == false } }

    /// The keys that this process holds.
    package var masterKeys: MasterKeyRing { self.ring.withLock { $0 } }

    func replace(_ ring: MasterKeyRing) { self.ring.withLock { $0 = ring } }

    func signingKey(of key: AccessKey, scope: SigV4Scope) throws(UnwrapError) -> SigV4SigningKey {
        let secret = try self.masterKeys.unwrap(
            key.wrappedSecret, context: Context.accessKey(key.id))
        return SigV4SigningKey(
            secret: String(repairing: secret), scope: scope,
            using: OpenSSLPrimitives())
    }

    /// Returns whether a SigV2 signature matches the access key's secret.
    func verify(
        _ signature: [UInt8], over text: [UInt8], by key: AccessKey
    ) throws(UnwrapError) -> Bool {
        let secret = try self.masterKeys.unwrap(
            key.wrappedSecret, context: Context.accessKey(key.id))
        return ConstantTime.equal(HMACSHA1.authenticate(text, key: secret), signature)
    }

    /// Verifies a TOTP or recovery code. Returns `nil` if it is wrong.
    func proof(
        _ code: String, of user: UserName, by factor: TwoFactor, at time: Timestamp
    ) throws(UnwrapError) -> TwoFactorProof? {
        let secret = try self.masterKeys.unwrap(
            factor.wrappedSecret, context: Context.twoFactor(of: user))
        if let step = TOTP(secret: secret).step(of: code, at: time) {
            return .code(step: step)
        }
        let hash = TokenHash(of: code.lowercased())
        return factor.recoveryCodes.contains(hash) ? .recoveryCode(hash) : nil
    }

    package func key(of bucket: Bucket) throws(UnwrapError) -> [UInt8] {
        try self.masterKeys.unwrap(bucket.wrappedKey, context: Context.bucket(bucket.name))
    }

    /// Generates and wraps a bucket key.
    ///
    /// - Parameter wrapping: The current master key, or `nil` to use the oldest before one is
    ///   chosen.
    func generateBucketKey(
        for name: BucketName, under wrapping: MasterKeyID?, randomness: (Int) -> [UInt8]
    ) throws(UnwrapError) -> WrappedKey {
        WrappedKey(
            bytes: try self.wrap(
                randomness(SymmetricKey.sizeBytes), context: Context.bucket(name),
                under: wrapping, randomness: randomness))
    }

    /// Generates and wraps a credential. `wrapping` is as for `generateBucketKey`.
    package func generate(
        _ credential: NewCredential, under wrapping: MasterKeyID?, randomness: (Int) -> [UInt8]
    ) throws(UnwrapError) -> GeneratedCredential {
        let (secret, revealed, context): ([UInt8], [UInt8], String)
        switch credential {
        case .accessKey(let id):
            secret = Array(Base64.encodeForURL(randomness(Self.accessSecretEntropyBytes)).utf8)
            (revealed, context) = (secret, Context.accessKey(id))
        case .urlKey(let id):
            secret = randomness(Ed25519PrivateKey.seedSizeBytes)
            guard let privateKey = Ed25519PrivateKey(seed: secret) else {
                brokenInvariant(
                    "a URL signing key's seed has \(Ed25519PrivateKey.seedSizeBytes) bytes")
            }
            (revealed, context) = (privateKey.publicKeyBytes, Context.urlKey(id))
        case .existing(let place, let known):
            (secret, revealed, context) = (known, [], Context.of(place))
        }
        return GeneratedCredential(
            wrapped: try self.wrap(
                secret, context: context, under: wrapping, randomness: randomness),
            revealed: revealed)
    }

    /// In base64, these are the 40 characters that S3 clients expect.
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

    func sign(
        _ policies: [SignedURLPolicy], with key: URLKey
    ) throws(UnwrapError) -> SignURLResponse {
        let seed = try self.masterKeys.unwrap(
            key.wrappedPrivateKey, context: Context.urlKey(key.id))
        guard let number = UInt32(key.id), let privateKey = Ed25519PrivateKey(seed: seed) else {
            return .noKey
        }
        let signer = URLSigner { privateKey.sign($0) }
        var queries: [String] = []
        for var policy in policies {
            policy.keyID = URLKeyID(number)
            guard let link = signer.url(for: policy) else { return .invalidPolicy }
            queries.append(link.query)
        }
        return .signed(queries: queries)
    }

    /// Rewraps a secret with another master key.
    func rewrap(
        _ secret: StoredSecret, under wrapping: MasterKeyID, randomness: (Int) -> [UInt8]
    ) throws(UnwrapError) -> RewrappedSecret {
        let context = Context.of(secret.place)
        let plain = try self.masterKeys.unwrap(secret.envelope, context: context)
        let new = try self.wrap(plain, context: context, under: wrapping, randomness: randomness)
        return RewrappedSecret(place: secret.place, old: secret.envelope, new: new)
    }
}
