import Primitives
import Wire

/// A stored S3 credential. Its secret is wrapped by the master key, which only meta nodes have.
package struct AccessKey: Equatable, Sendable {
    package let id: AccessKeyID
    package let owner: OwnerID
    package private(set) var state: AccessKeyState
    package private(set) var wrappedSecret: [UInt8]
    /// The owner's `User.keyEpoch` when the key was created, or 0 if the owner wasn't a user.
    package let epoch: UInt32

    package init(
        id: AccessKeyID, owner: OwnerID, state: AccessKeyState, wrappedSecret: [UInt8],
        epoch: UInt32 = 0
    ) {
        self.id = id
        self.owner = owner
        self.state = state
        self.wrappedSecret = wrappedSecret
        self.epoch = epoch
    }
}

extension AccessKey {
    package var withoutSecret: AccessKey { self.with(wrappedSecret: []) }

    /// Returns whether a password change has revoked the key.
    ///
    /// - Parameter user: The key's owner, or `nil` if the owner isn't a user.
    package func isRevoked(by user: User?) -> Bool {
        self.epoch != user?.keyEpoch ?? 0
    }

    func with(wrappedSecret: [UInt8]) -> AccessKey {
        var key = self
        key.wrappedSecret = wrappedSecret
        return key
    }

    func with(_ state: AccessKeyState) -> AccessKey {
        var key = self
        key.state = state
        return key
    }
}

/// Whether an access key can be used. Raw values never change.
package enum AccessKeyState: UInt8, Sendable {
    case active = 1
    /// Requests signed with the key are refused.
    case disabled = 2
}

/// A key pair that signs links. Edges get only the public key.
package struct LinkKey: Equatable, Sendable {
    /// The ID by which links refer to the key: 1 to 64 visible characters.
    package let id: String
    package let algorithm: LinkKeyAlgorithm
    package let publicKey: [UInt8]
    /// The private key, wrapped by the master key. It is empty if it was omitted from an answer, or
    /// if an owner supplied the key.
    package let wrappedPrivateKey: [UInt8]
    /// The scope of an owner-supplied key. It is `nil` for the cluster's keys, whose links carry a
    /// policy issued by the cluster.
    package let grant: LinkKeyGrant?

    package init(
        id: String, algorithm: LinkKeyAlgorithm, publicKey: [UInt8], wrappedPrivateKey: [UInt8],
        grant: LinkKeyGrant? = nil
    ) {
        self.id = id
        self.algorithm = algorithm
        self.publicKey = publicKey
        self.wrappedPrivateKey = wrappedPrivateKey
        self.grant = grant
    }

    package var withoutPrivateKey: LinkKey { self.with(wrappedPrivateKey: []) }

    func with(wrappedPrivateKey: [UInt8]) -> LinkKey {
        LinkKey(
            id: self.id, algorithm: self.algorithm, publicKey: self.publicKey,
            wrappedPrivateKey: wrappedPrivateKey, grant: self.grant)
    }
}

/// The signature algorithm of a link key. Raw values never change.
package enum LinkKeyAlgorithm: UInt8, Sendable {
    /// The public key is 32 raw bytes (RFC 8032).
    case ed25519 = 1
    /// PKCS #1 v1.5. The public key is a DER SubjectPublicKeyInfo (RFC 5280 §4.1.2.7).
    case rsa = 2
    /// The public key is encoded as for `rsa`.
    case ecdsaP256 = 3
}

extension AccessKey: WireMessage {
    /// Version 2 appends the epoch, and is used only if that is nonzero.
    private static let versionWithEpoch: UInt8 = 2

    package func encode(into writer: inout ByteWriter) {
        writer.write(self.epoch == 0 ? 1 : Self.versionWithEpoch)
        writer.write(self.id)
        writer.write(self.owner)
        writer.write(self.state.rawValue)
        writer.writeBytes(self.wrappedSecret)
        if self.epoch != 0 { writer.write(self.epoch) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let version = try reader.readVersion(upTo: Self.versionWithEpoch)
        let id = try AccessKeyID(from: &reader)
        let owner = try OwnerID(from: &reader)
        let state = try AccessKeyState(from: &reader)
        let secret = try reader.readBytes(
            field: "wrapped secret", limit: CatalogLimits.wrappedBytes)
        self.init(
            id: id, owner: owner, state: state, wrappedSecret: Array(secret),
            epoch: version >= Self.versionWithEpoch ? try reader.read() : 0)
    }
}

extension AccessKeyState {
    init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        guard let state = Self(rawValue: try reader.read()) else {
            throw .invalid(field: "access key state", offset: at)
        }
        self = state
    }
}

extension LinkKey: WireMessage {
    private static let formatVersion: UInt8 = 1
    /// Version 2 appends the grant.
    private static let grantedFormatVersion: UInt8 = 2

    package func encode(into writer: inout ByteWriter) {
        writer.write(self.grant == nil ? Self.formatVersion : Self.grantedFormatVersion)
        writer.writeString(self.id)
        writer.write(self.algorithm.rawValue)
        writer.writeBytes(self.publicKey)
        writer.writeBytes(self.wrappedPrivateKey)
        if let grant = self.grant { writer.write(grant) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let version = try reader.read(UInt8.self)
        guard version == Self.formatVersion || version == Self.grantedFormatVersion else {
            throw .unknownVersion(Int(version))
        }
        let id = try reader.readString(field: "link key", bounds: CatalogLimits.linkKeyIDBytes)
        let at = reader.offset
        guard let algorithm = LinkKeyAlgorithm(rawValue: try reader.read()) else {
            throw .invalid(field: "link key algorithm", offset: at)
        }
        let publicKey = try reader.readBytes(
            field: "public key", limit: CatalogLimits.publicKeyBytes)
        let wrapped = try reader.readBytes(
            field: "wrapped private key", limit: CatalogLimits.wrappedBytes)
        self.init(
            id: id, algorithm: algorithm, publicKey: Array(publicKey),
            wrappedPrivateKey: Array(wrapped),
            grant: version == Self.formatVersion ? nil : try LinkKeyGrant(from: &reader))
    }
}
