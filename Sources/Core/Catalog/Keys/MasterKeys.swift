package import Primitives
internal import Wire

/// What a group knows about the master keys that wrap its secrets. The keys themselves are in files
/// on the meta nodes, never in a group's state.
///
/// A rotation has these steps. A crash between or during them does no harm:
///
/// 1. Every meta node gets a new key. Group 0 logs that this key wraps secrets from now on.
/// 2. Each other group logs the same. From then on it refuses commands with a secret that the old
///    key wraps, so the number of such secrets can only fall.
/// 3. The leader of each group wraps the group's secrets again, a few per command.
/// 4. When no group has a secret under the old key, group 0 logs that the key is retired. It may
///    then be deleted.
package struct MasterKeys: Equatable, Sendable {
    /// Counts the changes of `wrapping`; 0 before the first.
    package var generation: UInt64
    /// The key in force. It wraps new secrets, and older ones are wrapped again. Nil: none was
    /// chosen yet.
    package var wrapping: MasterKeyID?
    /// How many of the group's secrets each key wraps, by ascending key.
    package var secrets: [SecretCount]
    /// Keys that were in force earlier, oldest first. Commands can't add secrets under them. In
    /// group 0, only those that may still be needed.
    package var former: [MasterKeyID]
    /// In group 0: keys that nothing in the cluster needs any more; the last
    /// `CatalogLimits.masterKeys` of them, in the order they were retired.
    package var retired: [MasterKeyID]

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

    /// The command that makes `key` the key in force, for group 0 in this state. The other groups
    /// follow with `choice(for:)`.
    package func choosing(_ key: MasterKeyID) -> SetWrappingKey {
        let former = self.retired + self.former + (self.wrapping.map { [$0] } ?? [])
        return SetWrappingKey(
            generation: self.generation &+ 1, key: key,
            former: former.suffix(CatalogLimits.masterKeys))
    }

    /// The command that makes the choice of group 0, whose state this is, in another group. Nil if
    /// no key was chosen, or if the other group has made this choice already.
    package func choice(for other: MasterKeys) -> SetWrappingKey? {
        guard let wrapping = self.wrapping, self.generation > other.generation else { return nil }
        return SetWrappingKey(
            generation: self.generation, key: wrapping,
            former: (self.retired + self.former).suffix(CatalogLimits.masterKeys))
    }

    package func secretCount(under key: MasterKeyID) -> UInt64 {
        self.secrets.first { $0.key == key }?.count ?? 0
    }

    /// Secrets that still wait to be wrapped by the key in force.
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

/// The row of a group that contains a wrapped secret.
package enum SecretPlace: Hashable, Sendable {
    case bucket(BucketName)
    case accessKey(AccessKeyID)
    case linkKey(String)
    /// In the cluster's row of group 0, until the data group has the key.
    case firstAccessKey(AccessKeyID)
    case twoFactor(UserName)
}

/// A wrapped secret and its place.
package struct StoredSecret: Equatable, Sendable {
    package let place: SecretPlace
    package let envelope: [UInt8]

    package init(place: SecretPlace, envelope: [UInt8]) {
        self.place = place
        self.envelope = envelope
    }
}

/// A secret that was wrapped again by the key in force. It is ignored if the stored secret no
/// longer equals `old`, byte for byte.
package struct RewrappedSecret: Equatable, Sendable {
    package let place: SecretPlace
    package let old: [UInt8]
    package let new: [UInt8]

    package init(place: SecretPlace, old: [UInt8], new: [UInt8]) {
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

/// A tag, and what names the row. Tags never change.
extension SecretPlace: WireMessage {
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
        default: throw .invalid(field: "place of a secret", offset: at)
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
            place: try SecretPlace(from: &reader),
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
