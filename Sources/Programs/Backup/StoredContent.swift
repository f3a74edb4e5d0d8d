import Catalog
import Cryptography
import ObjectAccess
import Primitives

/// Where a file's bytes are, for restores, exports and damage reports, which have no edge to ask.
package struct StoredContent: Sendable {
    /// The root of the file's manifest, or `nil` if it is missing.
    private(set) var root: Manifest?
    /// The chunks of all parts, in order.
    package private(set) var chunks: [ChunkReference] = []

    /// Follows a manifest through its parts, and through the manifests of those.
    ///
    /// - Parameter rows: Returns the rows of one manifest, in key order.
    /// - Throws: The error of `rows`.
    package static func read(
        _ id: ManifestID, isNested: Bool = false,
        rows: (ManifestID) async throws -> [ManifestRow]
    ) async throws -> StoredContent {
        var content = StoredContent()
        for row in try await rows(id) {
            guard row.follow(&content.root) else { continue }
            content.chunks += row.chunks
            if let inner = row.nested, !isNested {
                content.chunks += try await Self.read(inner, isNested: true, rows: rows).chunks
            }
        }
        return content
    }

    /// Checks that the manifest covers the whole file. With a part missing, later chunks would be
    /// written at the wrong offsets.
    ///
    /// - Returns: The plaintext of an inline file, or no bytes for a file in `chunks`.
    /// - Throws: `.damaged` if the manifest is incomplete or not authentic.
    package func open(sizeBytes: UInt64, key: SymmetricKey) throws -> [UInt8] {
        if case .inline(let name, let sealed) = self.root, sizeBytes > 0 {
            let codec = FrameCodec(chunk: name, bucketKey: key)
            guard let plain = codec.openWhole(sealed, plainBytes: Int(clamping: sizeBytes)) else {
                throw BackupError.damaged("its content fails authentication")
            }
            return plain
        }
        guard self.chunks.reduce(0, { $0 + UInt64($1.plainLength) }) == sizeBytes else {
            throw BackupError.damaged("its manifest is missing or corrupt")
        }
        return []
    }
}
