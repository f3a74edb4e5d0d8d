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
package struct MasterKeys: Equatable, Sendable {
    /// The number of times `wrapping` has changed.
    package var generation: UInt64
    /// The current key, which wraps new and rewrapped secrets, or `nil` if none is set yet.
    package var wrapping: MasterKeyID?
    /// The number of secrets under each key, in key order.
    package var secrets: [SecretCount]
    /// The previous wrapping keys, oldest first. Commands can't add secrets under them. Group 0
    /// lists only those that may still be needed.
    package var former: [MasterKeyID]
    /// The last `CatalogLimits.masterKeys` keys that the cluster no longer needs, in order of
    /// retirement. Only group 0 keeps this list.
    package var retired: [MasterKeyID]

    /// The number of secrets wrapped by one master key.
    package struct SecretCount: Equatable, Sendable {
        package let key: MasterKeyID
        package var count: UInt64
        package init(key: MasterKeyID, count: UInt64) {
            self.key = key
            self.count = count
        }
    }

    package init(
        generation: UInt64 = 0, wrapping: MasterKeyID? = nil, secrets: [SecretCount] = [],
        former: [MasterKeyID] = [], retired: [MasterKeyID] = []
    ) {
        self.generation = generation
        self.wrapping = wrapping
        self.secrets = secrets
        self.former = former
        self.retired = retired
    }

    /// Returns the command that makes `key` the wrapping key of group 0, whose state this must be.
    /// Other groups follow with `rotation(for:)`.
    package func rotation(to key: MasterKeyID) -> SetWrappingKey {
        let former = self.retired + self.former + (self.wrapping.map { [$0] } ?? [])
        return SetWrappingKey(
            generation: self.generation &+ 1, key: key,
            former: former.suffix(CatalogLimits.masterKeys))
    }

    /// Returns the command that brings another group in line with group 0, whose state this must
    /// be. Returns `nil` if no key is set or the other group is up to date.
    package func rotation(for other: MasterKeys) -> SetWrappingKey? {
        guard let wrapping = self.wrapping, self.generation > other.generation else { return nil }
        return SetWrappingKey(
            generation: self.generation, key: wrapping,
            former: (self.retired + self.former).suffix(CatalogLimits.masterKeys))
    }

    package func secretCount(under key: MasterKeyID) -> UInt64 {
        self.secrets.first { $0.key == key }?.count ?? 0
    }

    /// The number of secrets that have yet to be rewrapped with the current key.
    package var secretsUnderOlderKeys: UInt64 {
        guard let wrapping = self.wrapping else { return 0 }
        return self.secrets.reduce(0) { $0 + ($1.key == wrapping ? 0 : $1.count) }
    }

    /// Counts a secret that was added or removed.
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
package enum SecretLocation: Hashable, Sendable {
    case bucket(BucketName)
    case accessKey(AccessKeyID)
    case linkKey(String)
    /// The cluster row of group 0, which holds the key until its data group has stored it.
    case firstAccessKey(AccessKeyID)
    case twoFactor(UserName)
}

/// A wrapped secret and its location.
package struct StoredSecret: Equatable, Sendable {
    package let place: SecretLocation
    package let envelope: [UInt8]

    package init(place: SecretLocation, envelope: [UInt8]) {
        self.place = place
        self.envelope = envelope
    }
}

/// A secret rewrapped with the current key. It is ignored unless the stored secret is still
/// identical to `old`.
package struct RewrappedSecret: Equatable, Sendable {
    package let place: SecretLocation
    package let old: [UInt8]
    package let new: [UInt8]

    package init(place: SecretLocation, old: [UInt8], new: [UInt8]) {
        self.place = place
        self.old = old
        self.new = new
    }
}

extension MasterKeys: WireMessage {
    private static let formatVersion: UInt8 = 1

    package func encode(into writer: inout ByteWriter) {
        writer.write(Self.formatVersion)
        writer.write(self.generation)
        writer.writeOptional(self.wrapping) { $0.writeRaw($1.bytes) }
        writer.writeArray(self.secrets) {
            $0.writeRaw($1.key.bytes)
            $0.write($1.count)
        }
        writer.writeArray(self.former) { $0.writeRaw($1.bytes) }
        writer.writeArray(self.retired) { $0.writeRaw($1.bytes) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(Self.formatVersion)
        self.init(
            generation: try reader.read(),
            wrapping: try reader.readOptional { (reader) throws(FormatError) in
                try reader.readMasterKeyID()
            },
            secrets: try reader.readArray(
                field: "secret counts", limit: CatalogLimits.masterKeys
            ) { (reader) throws(FormatError) in
                SecretCount(key: try reader.readMasterKeyID(), count: try reader.read())
            },
            former: try reader.readArray(
                field: "former keys", limit: CatalogLimits.masterKeys
            ) { (reader) throws(FormatError) in try reader.readMasterKeyID() },
            retired: try reader.readArray(
                field: "retired keys", limit: CatalogLimits.masterKeys
            ) { (reader) throws(FormatError) in try reader.readMasterKeyID() })
    }
}

/// A location is encoded as a tag followed by the row's identifier. Tags never change.
extension SecretLocation: CustomStringConvertible {
    package var description: String {
        switch self {
        case .bucket(let name): "key of bucket \(name)"
        case .accessKey(let id), .firstAccessKey(let id): "access key \(id)"
        case .linkKey(let id): "link key \(id)"
        case .twoFactor(let user): "two-factor secret of \(user)"
        }
    }
}

extension SecretLocation: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .bucket(let name): writer.write(tag: 1) { $0.write(name) }
        case .accessKey(let id): writer.write(tag: 2) { $0.write(id) }
        case .linkKey(let id): writer.write(tag: 3) { $0.writeString(id) }
        case .firstAccessKey(let id): writer.write(tag: 4) { $0.write(id) }
        case .twoFactor(let user): writer.write(tag: 5) { $0.write(user) }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        switch try reader.read(UInt8.self) {
        case 1: self = .bucket(try BucketName(from: &reader))
        case 2: self = .accessKey(try AccessKeyID(from: &reader))
        case 3:
            self = .linkKey(
                try reader.readString(field: "link key", bounds: CatalogLimits.linkKeyIDBytes))
        case 4: self = .firstAccessKey(try AccessKeyID(from: &reader))
        case 5: self = .twoFactor(try UserName(from: &reader))
        default: throw .invalid(field: "secret location", offset: at)
        }
    }
}

extension RewrappedSecret: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.place)
        writer.writeBytes(self.old)
        writer.writeBytes(self.new)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let limit = CatalogLimits.wrappedBytes
        self.init(
            place: try SecretLocation(from: &reader),
            old: Array(try reader.readBytes(field: "old envelope", limit: limit)),
            new: Array(try reader.readBytes(field: "new envelope", limit: limit)))
    }
}

extension ByteReader {
    mutating func readMasterKeyID() throws(FormatError) -> MasterKeyID {
        let at = self.offset
        let bytes = Array(try self.readRaw(MasterKeyID.sizeBytes))
        guard let id = MasterKeyID(bytes: bytes) else {
            throw .invalid(field: "master key", offset: at)
        }
        return id
    }
}
