import Catalog
import Primitives
import Wire

/// The current version of a key.
enum CurrentObject: Sendable {
    case absent
    /// Indirect, because copying a head would retain many references.
    indirect case present(ObjectHead, Content)

    /// The cached form of the version's content.
    enum Content: Sendable {
        case unknown
        /// The location of the content.
        case manifest(Manifest)
        /// The decrypted content of a small object.
        case plain([UInt8])
    }

    /// Whether this value is enough to serve a read of the content.
    var hasContent: Bool {
        switch self {
        case .absent, .present(_, .manifest), .present(_, .plain): true
        case .present(_, .unknown): false
        }
    }

    /// The approximate memory footprint, excluding the name.
    var sizeBytes: Int {
        switch self {
        case .absent: Self.entryBytes
        case .present(let head, let content):
            Self.entryBytes + Self.sizeBytes(of: head) + Self.sizeBytes(of: content)
        }
    }

    /// The overhead of a cache entry and its places in hash tables.
    private static let entryBytes = 256
    private static let stringBytes = 32

    private static func sizeBytes(of head: ObjectHead) -> Int {
        let headers = head.attributes.headers + head.attributes.metadata
        return 256 + head.checksums.count * 96 + ObjectHeader.sizeBytes(of: headers)
            + headers.count * 2 * Self.stringBytes + 2 * head.attributes.controls.tagBytes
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

/// The staleness that a read tolerates.
@Wire package enum ReadAge: WireMessage {
    /// The result includes every write that was acknowledged before the read began.
    @Tag(0) case current
    /// The result includes every write that was acknowledged more than
    /// `ObjectAccessSettings.boundedAge` ago.
    @Tag(1) case bounded
}
