import Backup
import Catalog
import ChunkProtocol
import Cryptography
import IORuntime
import ObjectAccess
import OrderedStorage
import Placement
import Primitives

/// Decrypts the files of one drive or bucket. Each frame comes from the first copy of its chunk in
/// which it is authentic, or else from the fragments.
@Memberwise struct FileDecryptor: Sendable {
    private enum Pieces: Sendable {
        case plain([UInt8])
        case chunks([ChunkReference])
    }

    @Label("_") private let bucket: BucketName
    private let key: SymmetricKey
    @Label("in") private let view: CatalogView
    @Label("for") private let export: FileExport

    /// Writes a version's content, leaving holes where it is unreadable.
    ///
    /// - Returns: What is missing, or `nil` if the file is complete.
    func write(_ head: ObjectHead, to file: any File) async throws(ExportError) -> String? {
        guard head.size > 0 else { return nil }
        let pieces: Pieces
        do throws(StoreError) {
            pieces = try await self.export.environment.blocking(.disk) { () throws(StoreError) in
                try self.pieces(of: head)
            }
        } catch { return "\(error)" }
        switch pieces {
        case .plain(let bytes):
            try await self.export.onTarget { () throws(FileError) in try file.write(bytes, at: 0) }
            self.export.report(.wrote(bytes: bytes.count))
            return nil
        case .chunks(let chunks):
            var (offset, written): (UInt64, UInt64) = (0, 0)
            for chunk in chunks {
                let bytes = try await self.write(chunk, to: file, at: offset)
                self.export.report(.wrote(bytes: bytes))
                written += UInt64(bytes)
                offset += UInt64(chunk.plainLength)
            }
            if written == head.size { return nil }
            return "\(head.size - written) of \(head.size) bytes have no intact copy"
        }
    }

    private func pieces(of head: ObjectHead) throws(StoreError) -> Pieces {
        let manifest = try self.manifest(head.manifest)
        if case .inline(let name, let sealed) = manifest {
            let codec = FrameCodec(chunk: name, bucketKey: self.key)
            guard let plain = codec.openWhole(sealed, plainBytes: Int(clamping: head.size)) else {
                throw .corrupt("its content fails authentication")
            }
            return .plain(plain)
        }
        let chunks = try self.chunks(of: manifest, head.manifest, isNested: false)
        guard chunks.reduce(0, { $0 + UInt64($1.plainLength) }) == head.size else {
            throw .corrupt("its manifest has the wrong size")
        }
        return .chunks(chunks)
    }

    private func manifest(_ id: ManifestID) throws(StoreError) -> Manifest {
        guard let manifest = try self.view.manifest(id, in: self.bucket) else {
            throw .corrupt("its manifest is missing")
        }
        return manifest
    }

    /// - Parameter isNested: Whether the manifest is that of a part.
    private func chunks(
        of manifest: Manifest, _ id: ManifestID, isNested: Bool
    ) throws(StoreError) -> [ChunkReference] {
        guard case .parts(let table) = manifest else { return ManifestRow.root(manifest).chunks }
        var chunks: [ChunkReference] = []
        for run in table.runs {
            for number in (run.first.rawValue...run.last.rawValue).compactMap({
                PartNumber(Int($0))
            }) {
                let query = ManifestPartsQuery(id, in: self.bucket, from: number, limit: 1)
                guard let part = try query.answer(from: self.view).found?.first,
                    part.number == number
                else { throw .corrupt("part \(number) of its manifest is missing") }
                switch part.content {
                case .chunks(let listed): chunks += listed
                case .manifest where isNested: throw .corrupt("its manifest is nested too deeply")
                case .manifest(let inner):
                    chunks += try self.chunks(of: self.manifest(inner), inner, isNested: true)
                }
            }
        }
        return chunks
    }

    /// Writes the authentic frames of a chunk, and returns their size.
    private func write(
        _ chunk: ChunkReference, to file: any File, at offset: UInt64
    ) async throws(ExportError) -> Int {
        guard let layout = SealedLayout(plainBytes: Int(chunk.plainLength)) else { return 0 }
        var missing = Array(0..<layout.frameCount)
        var number = 0
        var reassembly = ChunkReassembly(chunk.name, checksum: chunk.checksum)
        while !missing.isEmpty, let copy = try await self.export.source.copy(number, of: chunk) {
            number += 1
            reassembly.add(copy)
            missing = try await self.export.onTarget { [missing, reassembly] () throws(FileError) in
                var reassembly = reassembly
                let codec = FrameCodec(chunk: chunk.name, bucketKey: self.key)
                var rest: [Int] = []
                for index in missing {
                    let frame =
                        copy.name.fragment == nil ? copy.body[index] : reassembly.frame(index)
                    guard let plain = codec.open(index, frame, layout) else {
                        rest.append(index)
                        continue
                    }
                    try file.write(plain, at: offset + UInt64(index * SealedLayout.frameBytes))
                }
                return rest
            }
        }
        return missing.reduce(layout.plainBytes) { $0 - layout.plainRange(ofFrame: $1).count }
    }
}
