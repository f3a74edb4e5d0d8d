import Backup
import Catalog
import ChunkProtocol
import Cryptography
import IORuntime
import OrderedStorage
import Primitives

/// Writes the plaintext of the files of one drive or bucket.
@Memberwise struct FileDecryptor: Sendable {
    @Label("_") private let bucket: BucketName
    private let key: SymmetricKey
    @Label("in") private let state: any OrderedReader
    @Label("for") private let export: FileExport

    /// Writes a version's content, leaving holes where it is unreadable.
    ///
    /// - Returns: What is missing, or `nil` if the file is complete.
    func write(_ head: ObjectHead, to file: any File) async throws -> String? {
        guard head.size > 0 else { return nil }
        let content: StoredContent
        let inline: [UInt8]
        do {
            content = try await StoredContent.read(head.manifest) { id in
                await self.export.environment.blocking(.disk) { self.rows(of: id) }
            }
            inline = try content.open(sizeBytes: head.size, key: self.key)
        } catch BackupError.damaged(let reason) { return reason }
        if !inline.isEmpty {
            try await self.export.onTarget { try file.write(inline, at: 0) }
            self.export.report(.wrote(bytes: inline.count))
        }
        var offset: UInt64 = 0
        var missing = 0
        for chunk in content.chunks {
            let bytes = try await self.write(chunk, to: file, at: offset)
            self.export.report(.wrote(bytes: bytes))
            missing += Int(chunk.plainLength) - bytes
            offset += UInt64(chunk.plainLength)
        }
        return missing == 0 ? nil : "\(missing) of \(head.size) bytes have no intact copy"
    }

    /// Returns the readable rows of a manifest. `StoredContent` notices if it needs others.
    private func rows(of id: ManifestID) -> [ManifestRow] {
        let span = FileRows.manifest(id, in: self.bucket)
        let cursor = self.state.scan(span.family, span.keys)
        var rows: [ManifestRow] = []
        do {
            while let pair = try cursor.next() { rows.append(try span.decode(pair).row) }
        } catch {
            // The corrupt block may begin after the manifest's last row, leaving the file intact.
        }
        return rows
    }

    /// Writes the authentic frames of a chunk, and returns their size.
    private func write(
        _ chunk: ChunkReference, to file: any File, at offset: UInt64
    ) async throws -> Int {
        guard var decryptor = ChunkDecryptor(chunk, key: self.key) else { return 0 }
        var number = 0
        while decryptor.missingBytes > 0,
            let copy = try await self.export.source.copy(number, of: chunk)
        {
            number += 1
            decryptor = try await self.export.onTarget { [decryptor] in
                var next = decryptor
                try next.add(copy) { plain, start in
                    try file.write(plain, at: offset + UInt64(start))
                }
                return next
            }
        }
        return Int(chunk.plainLength) - decryptor.missingBytes
    }
}
