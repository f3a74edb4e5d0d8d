import Catalog
import ClusterClient
import Cryptography
import IORuntime
import Primitives

/// Keys that come and go while the cluster runs: those that users sign requests with, and those that
/// sign links.
extension ClusterOperator {
    package struct Keys: Equatable, Sendable {
        /// By owner, then by identity; without their secrets.
        package let accessKeys: [AccessKey]
        package let linkKeys: [LinkKey]
    }

    package func keys() async throws(OperatorError) -> Keys {
        try await self.ask { () async throws(ClusterError) in
            try await self.cluster.refreshTables(by: self.deadline)
            let users = try await self.cluster.users(deadline: self.deadline)
            let owners = Dictionary(users.map { ($0.name.owner, $0) }) { first, _ in first }
            return Keys(
                accessKeys: try await self.cluster.accessKeys(deadline: self.deadline)
                    .filter { !$0.isRevoked(by: owners[$0.owner]) },
                linkKeys: try await self.cluster.linkKeys(deadline: self.deadline))
        }
    }

    // MARK: - Access keys

    /// Makes an access key for an owner, who need not have been heard of before. Its secret is told
    /// this once.
    package func createAccessKey(
        for owner: OwnerID
    ) async throws(OperatorError) -> (id: AccessKeyID, secret: String) {
        let name =
            AccessKeyID.operatorPrefix + Hex.encode(self.environment.randomBytes(8)).uppercased()
        guard let id = AccessKeyID(name) else { brokenInvariant("\(name) names an access key") }
        let secret = try await self.createAccessKey(id, for: owner)
        return (id, secret)
    }

    /// Makes an access key with this identity. Returns its secret.
    func createAccessKey(
        _ id: AccessKeyID, for owner: OwnerID
    ) async throws(OperatorError) -> String {
        let epoch = try await self.ask { () async throws(ClusterError) in
            try await self.cluster.user(owner, deadline: self.deadline)?.keyEpoch ?? 0
        }
        let made = try await self.enter(.accessKey(id)) { made async throws(OperatorError) in
            let key = AccessKey(
                id: id, owner: owner, state: .active, wrappedSecret: made.wrapped, epoch: epoch)
            return KeyEntry(try await self.decide(CreateAccessKey(key)))
        }
        return String(decoding: made.told, as: UTF8.self)
    }

    /// Lets a key open nothing for a while, or lets it again.
    package func set(
        _ state: AccessKeyState, of id: AccessKeyID
    ) async throws(OperatorError) {
        switch try await self.decide(SetAccessKeyState(id: id, state: state)) {
        case .accessKeyStateSet: return
        case .noSuchAccessKey: throw .refused("there is no access key \(id)")
        }
    }

    // MARK: - Keys of links

    /// Makes the key pair that signs links from now on. Older ones go on being honoured.
    package func rotateLinkKey() async throws(OperatorError) -> LinkKey {
        let keys = try await self.keys().linkKeys
        let greatest = keys.compactMap { UInt32($0.id) }.max() ?? 0
        let id = String(greatest + 1)
        func key(_ made: MadeCredential) -> LinkKey {
            LinkKey(
                id: id, algorithm: .ed25519, publicKey: made.told, wrappedPrivateKey: made.wrapped)
        }
        return key(
            try await self.enter(.linkKey(id: id)) { made async throws(OperatorError) in
                KeyEntry(try await self.decide(AddLinkKey(key(made))))
            })
    }

    /// Has links honoured that are signed by somebody's own key, for CloudFront.
    ///
    /// - Parameter id: what signers call the key pair; nil: one is thought of.
    package func addSigner(
        _ publicKey: SignerPublicKey, id: String?, grant: LinkKeyGrant
    ) async throws(OperatorError) -> LinkKey {
        let id = id ?? "K" + Hex.encode(self.environment.randomBytes(7)).uppercased()
        guard Self.isSignerID(id) else {
            throw .refused(
                "\(id) names no key pair: 3 to 64 letters, digits, - and _, one letter at least")
        }
        guard !(try await self.keys().accessKeys.contains { $0.id.text == id }) else {
            throw .refused("\(id) is an access key already")
        }
        let key = LinkKey(
            id: id, algorithm: publicKey.kind == .rsa ? .rsa : .ecdsaP256,
            publicKey: publicKey.bytes, wrappedPrivateKey: [], grant: grant)
        switch try await self.decide(AddLinkKey(key)) {
        case .linkKeyAdded: return key
        case .linkKeyTaken: throw .refused("\(id) is another key already; revoke it first")
        case .limitReached:
            throw .refused("the cluster has \(CatalogLimits.linkKeys) keys of links; revoke one")
        // It brings no secret.
        case .wrongMasterKey: throw .refused("the master key is being replaced; try again")
        }
    }

    /// Needs no escaping in a URL, and is no number: those name the cluster's own keys.
    private static func isSignerID(_ text: String) -> Bool {
        let isPlain = text.utf8.allSatisfy { byte in
            switch byte {
            case 0x30...0x39, 0x41...0x5a, 0x61...0x7a, UInt8(ascii: "-"), UInt8(ascii: "_"): true
            default: false
            }
        }
        return isPlain && (3...64).contains(text.utf8.count)
            && text.utf8.contains { $0 >= UInt8(ascii: "A") }
    }

    // MARK: - Both

    package enum Revoked: Equatable, Sendable {
        case accessKey(owner: OwnerID)
        /// With every link that it has signed.
        case linkKey
        case signer(owner: OwnerID)
    }

    /// Takes a key away for ever, by the identity that `keys` tells.
    package func revokeKey(_ id: String) async throws(OperatorError) -> Revoked {
        let keys = try await self.keys()
        if let key = keys.linkKeys.first(where: { $0.id == id }) {
            let own = keys.linkKeys.filter { $0.grant == nil }
            guard key.grant != nil || own.count > 1 else {
                throw .refused(
                    "\(id) is the only key that signs links: `holdfast key rotate-links` first")
            }
            _ = try await self.decide(RemoveLinkKey(id: id))
            return key.grant.map { .signer(owner: $0.owner) } ?? .linkKey
        }
        guard let key = keys.accessKeys.first(where: { $0.id.text == id }) else {
            throw .refused("there is no key \(id); see `holdfast key list`")
        }
        _ = try await self.decide(DeleteAccessKey(key.id))
        return .accessKey(owner: key.owner)
    }

    /// How often a credential is made anew whose master key was replaced meanwhile.
    static let wrappingAttempts = 5

    private func enter(
        _ credential: NewCredential,
        _ add: (MadeCredential) async throws(OperatorError) -> KeyEntry
    ) async throws(OperatorError) -> MadeCredential {
        for _ in 0..<Self.wrappingAttempts {
            let made = try await self.ask { () async throws(ClusterError) in
                try await self.cluster.make(credential, deadline: self.deadline)
            }
            switch try await add(made) {
            case .added: return made
            case .wrongMasterKey: continue
            case .taken:
                throw .refused("somebody else made a key of that name; try again")
            case .limitReached:
                throw .refused(
                    "the cluster has \(CatalogLimits.linkKeys) keys of links; revoke one")
            }
        }
        throw .refused("the master key is being replaced; try again")
    }

    /// What became of a new key.
    private enum KeyEntry {
        case added
        case taken
        case wrongMasterKey
        case limitReached

        init(_ outcome: CreateAccessKey.Outcome) {
            self =
                switch outcome {
                case .accessKeyCreated: .added
                case .accessKeyTaken: .taken
                case .wrongMasterKey: .wrongMasterKey
                case .limitReached: .limitReached
                }
        }

        init(_ outcome: AddLinkKey.Outcome) {
            self =
                switch outcome {
                case .linkKeyAdded: .added
                case .linkKeyTaken: .taken
                case .wrongMasterKey: .wrongMasterKey
                case .limitReached: .limitReached
                }
        }
    }

    /// Has a command decided that may be repeated.
    func decide<Asked: Command>(
        _ command: Asked
    ) async throws(OperatorError) -> Asked.Outcome {
        let deadline = self.deadline
        return try await self.ask { () async throws(ClusterError) in
            try await self.cluster.submitWithoutSession(command, deadline: deadline)
        }
    }
}
