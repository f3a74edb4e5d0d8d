import Catalog
import Cryptography
import IORuntime
import ObjectAccess
import Primitives
import Telemetry
import Wire

/// The parts of a `FileUpload` that are to become its file.
package struct UploadParts {
    let name: UploadName
    /// The upload's revision before the parts were listed.
    var revision: UInt64 = 0
    /// The parts, in ascending order.
    package internal(set) var kept: [ListedPart] = []
    /// The parts that were uploaded but don't belong to the file. The sweep releases them.
    var leftOut = PartSet()

    package mutating func keep(only numbers: [PartNumber]) {
        let numbers = Set(numbers)
        for part in self.kept where !numbers.contains(part.number) {
            _ = self.leftOut.insert(part.number)
        }
        self.kept.removeAll { !numbers.contains($0.number) }
    }

    private var checksums: [ObjectChecksum] {
        ObjectChecksum.crc32(ofParts: self.kept).map { [$0] } ?? []
    }

    func table() throws -> PartTable {
        try self.kept.reduce(into: PartTable()) { table, part in
            guard table.append(part.number, sizeBytes: part.size) else {
                throw AccessError.bodyTooLarge(limitBytes: CatalogLimits.objectBytes)
            }
        }
    }

    /// Describes the file that the parts add up to, for either command that ends an upload.
    ///
    /// - Parameters:
    ///   - verified: Checksums of the whole file that the caller has verified.
    ///   - namesParts: Whether to record the `FileDetails.partListHash` even if it equals the
    ///     content hash. A small file is indexed only if it has that hash.
    /// - Returns: The file, with the hashes that edges have computed in place of any declared ones,
    ///   and the digests of the blocks that span parts.
    func describe(
        attributes: ObjectAttributes, details: FileDetails, verified: [ObjectChecksum] = [],
        namesParts: Bool = false, _ drives: DriveAccess, on loop: any EventLoop
    ) async throws -> (file: NewFile, blocks: SpanningBlocks) {
        let hashes = try await self.hashes(from: drives, on: loop)
        var details = details
        details.contentHash = hashes.content
        details.partListHash = try self.partListHash(unless: namesParts ? nil : hashes.content)
        let hasCRC = verified.contains { $0.algorithm == .crc32 }
        let file = NewFile(
            size: try self.table().sizeBytes, etag: .combining(self.kept), sha256: hashes.sha256,
            checksums: verified + (hasCRC ? [] : self.checksums), attributes: attributes,
            details: details)
        return (file, hashes.spanning)
    }

    struct Hashes: Sendable {
        var content: [UInt8]?
        /// The fingerprint, if the file is one block or one part, so that it needs no reading.
        var sha256: [UInt8]?
        var spanning = SpanningBlocks()
    }

    /// Returns the file's hashes. That can take reading 4 GiB, so concurrent and repeated
    /// completions share the work, also if the first client has timed out. It still runs under that
    /// request's authorization, which the reader validates, so it ends when its user loses access.
    func hashes(from drives: DriveAccess, on loop: any EventLoop) async throws -> Hashes {
        let version = "\(self.revision) \(ObjectETag.combining(self.kept))"
        let key = SHA256.hash(try self.name.encoded + self.table().encoded + Array(version.utf8))
        let hashes = try await drives.uploadHashes.value(
            key, in: drives.environment, deadline: drives.stepDeadline
        ) {
            try await TenantContext.current.detached.run { () -> Hashes in
                let reader = try await self.read(from: drives.objects, on: loop)
                let blocks = FileBlocks(reader)
                let list = try await blocks.allHashes(maxReads: SpanningBlocks.maxCount)
                drives.objects.counters.writes.bytesHashed.add(blocks.readBytes)
                var sha256 = self.kept.count == 1 ? self.kept[0].sha256 : nil
                if blocks.count <= 1 { sha256 = blocks.count == 1 ? list : SHA256.hash([UInt8]()) }
                return Hashes(
                    content: list.map { SHA256.hash($0) }, sha256: sha256, spanning: blocks.spanning
                )
            }
        }
        // Only blocks that span parts had to be read. A result without any is cheap to compute
        // again, and would take the place of an expensive one in the small cache.
        drives.uploadHashes.forget(key) { $0.spanning.all.isEmpty }
        return hashes ?? Hashes()
    }

    /// Returns the `FileDetails.partListHash` to record, or `nil` if the file is small, a part
    /// wasn't hashed, or the result equals `known`.
    func partListHash(unless known: [UInt8]?) throws -> [UInt8]? {
        let hashes: [[UInt8]] = self.kept.compactMap(\.sha256)
        let hash = SHA256.hash(hashes.flatMap { $0 })
        guard hashes.count == self.kept.count, hash != known,
            try self.table().sizeBytes >= FileUploads.minPartBytes
        else { return nil }
        return hash
    }

    /// Opens the concatenated parts.
    package func read(from objects: ObjectAccess, on loop: any EventLoop) async throws
        -> ObjectReader
    {
        try await objects.read(
            self.table(), of: self.name, on: loop, deadline: objects.callDeadline)
    }
}
