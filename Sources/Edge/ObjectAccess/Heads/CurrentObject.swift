import Catalog
import Primitives

/// The current version of a key.
enum CurrentObject: Sendable {
    case absent
    /// Indirect, because a copy of a head would have to retain many objects.
    indirect case present(ObjectHead, Content)

    /// What this edge knows of the version's bytes.
    enum Content: Sendable {
        case unknown
        /// The place of the bytes.
        case manifest(Manifest)
        /// The decrypted bytes of a small object.
        case plain([UInt8])
    }

    /// Whether a reader of the bytes needs no more.
    var tellsContent: Bool {
        switch self {
        case .absent, .present(_, .manifest), .present(_, .plain): true
        case .present(_, .unknown): false
        }
    }

    /// The approximate memory that it takes, without its name.
    var sizeBytes: Int {
        switch self {
        case .absent: Self.entryBytes
        case .present(let head, let content):
            Self.entryBytes + Self.sizeBytes(of: head) + Self.sizeBytes(of: content)
        }
    }

    /// The memory of a cache entry and its places in the tables.
    private static let entryBytes = 256
    private static let stringBytes = 32

    private static func sizeBytes(of head: ObjectHead) -> Int {
        let headers = head.attributes.headers + head.attributes.metadata
        return 256 + head.checksums.count * 96 + ObjectHeader.sizeBytes(of: headers)
            + headers.count * 2 * Self.stringBytes
    }

    private static func sizeBytes(of content: Content) -> Int {
        switch content {
        case .unknown: 0
        case .plain(let bytes): bytes.count + Self.stringBytes
        case .manifest(.inline(_, let sealed)): sealed.count + Self.stringBytes
        case .manifest(.chunks(let chunks)):
            chunks.reduce(Self.stringBytes) { $0 + 48 + $1.holders.count * 4 }
        case .manifest(.parts(let table)): Self.stringBytes + table.runs.count * 24
        }
    }
}

/// How old an answer may be.
package enum ReadAge: Sendable {
    /// The answer includes every write that was acknowledged before the read began.
    case current
    /// The answer includes every write that was acknowledged more than some seconds ago
    /// (`ObjectAccessSettings.boundedAge`).
    case bounded
}
