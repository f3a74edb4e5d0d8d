public import Primitives

/// The encoding of a policy, little-endian: version u8, ID u64, key ID u32, methods u8, path
/// kind u8 (0 exact, 1 prefix), path, not-before i64, expiry i64, bucket epoch u64, creator epoch
/// u64, then the optional network (4 or 6, prefix bits, address), body limit u64 and object
/// version. That is all of version 1. A policy with a user has version 2, which appends the user's
/// name, and the optional session and body hash of 32 bytes each. Version 3 appends a link's hash.
///
/// The encoding is canonical: decoding and re-encoding yields the same bytes. There is no checksum,
/// because the signature covers every byte.
extension SignedURLPolicy {
    private static let hashBytes = 32

    public func encoded() -> [UInt8] {
        var writer = ByteWriter(capacity: 96 + self.path.bytes.count)
        writer.write(UInt8(self.user.map { $0.link == nil ? 2 : 3 } ?? 1))
        writer.write(self.id.rawValue)
        writer.write(self.keyID.rawValue)
        writer.write(self.methods.rawValue)
        switch self.path {
        case .exact: writer.write(UInt8(0))
        case .prefix: writer.write(UInt8(1))
        }
        writer.writeBytes(self.path.bytes)
        writer.write(self.notBeforeSeconds)
        writer.write(self.expirySeconds)
        writer.write(self.epochs.bucket.rawValue)
        writer.write(self.epochs.creator.rawValue)
        writer.writeOptional(self.network) { $1.write(to: &$0) }
        writer.writeOptional(self.bodyLimitBytes) { $0.write($1) }
        writer.writeOptional(self.version) { $0.writeBytes($1) }
        if let user {
            writer.writeString(user.name)
            writer.writeOptional(user.session) { $0.writeRaw($1) }
            writer.writeOptional(self.bodySHA256) { $0.writeRaw($1) }
            if let link = user.link { writer.writeRaw(link) }
        }
        return writer.bytes
    }

    /// Decodes a policy.
    ///
    /// - Throws: `FormatError` if it is malformed, allows no method or has an invalid path.
    public init(decoding bytes: [UInt8]) throws(FormatError) {
        var reader = ByteReader(bytes)
        let version = min(max(bytes.first ?? 1, 1), 3)
        try reader.readVersion(version)
        let id = SignedURLID(try reader.read(UInt64.self))
        let keyID = URLKeyID(try reader.read(UInt32.self))
        let methodsAt = reader.offset
        let methods = SignedURLMethods(rawValue: try reader.read(UInt8.self))
        guard !methods.isEmpty, methods.isSubset(of: .known) else {
            throw .invalid(field: "methods", offset: methodsAt)
        }
        let path = try Self.readPath(&reader)
        self.init(
            id: id, keyID: keyID, methods: methods, path: path,
            notBeforeSeconds: try reader.read(), expirySeconds: try reader.read(),
            epochs: URLEpochs(
                bucket: Epoch(try reader.read(UInt64.self)),
                creator: Epoch(try reader.read(UInt64.self))),
            network: try reader.readOptional(IPNetwork.read),
            bodyLimitBytes: try reader.readOptional { reader throws(FormatError) in
                try reader.read(UInt64.self)
            },
            version: try reader.readOptional { reader throws(FormatError) in
                Array(try reader.readBytes(field: "version", limit: Self.versionLimitBytes))
            })
        if version >= 2 {
            self.user = SignedURLUser(
                name: try reader.readString(field: "user", limit: SignedURLUser.nameLimitBytes),
                session: try reader.readOptional(Self.readHash))
            self.bodySHA256 = try reader.readOptional(Self.readHash)
            if version == 3 { self.user?.link = try Self.readHash(&reader) }
        }
        try reader.finish()
    }

    private static func readHash(_ reader: inout ByteReader) throws(FormatError) -> [UInt8] {
        Array(try reader.readRaw(Self.hashBytes))
    }

    private static func readPath(_ reader: inout ByteReader) throws(FormatError) -> SignedURLPath {
        let at = reader.offset
        let isPrefix = try reader.readBool(field: "path kind")
        let bytes = Array(try reader.readBytes(field: "path", limit: Self.pathLimitBytes))
        let path = isPrefix ? SignedURLPath.prefix(bytes) : .exact(bytes)
        guard path.isValid else { throw .invalid(field: "path", offset: at) }
        return path
    }
}

extension SignedURLPath {
    /// Whether a signed URL may be created for this path. It must start with a bucket and a slash,
    /// must not be ambiguous to a proxy or file system, and must end with a slash if it is a
    /// prefix.
    public var isValid: Bool {
        guard let slash = self.bytes.firstIndex(of: UInt8(ascii: "/")), slash > 0,
            !SignedURLTarget.isAmbiguous(self.bytes)
        else { return false }
        switch self {
        case .exact: return slash + 1 < self.bytes.count
        case .prefix: return self.bytes.last == UInt8(ascii: "/")
        }
    }
}
