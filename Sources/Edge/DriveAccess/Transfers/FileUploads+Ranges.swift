import Catalog
import IORuntime
import ObjectAccess
import Primitives

extension FileUploads {
    /// Stores a range of a part, if it begins where the stored bytes end.
    ///
    /// Ranges are appended to the part. The last one rewrites it, so that it is hashed and
    /// laid out like a part that arrived at once.
    ///
    /// - Parameter sha256: The expected hash of the whole part.
    /// - Returns: The number of the part's bytes that are stored, and the file if it is complete.
    package func append(
        _ range: Range<UInt64>, to number: PartNumber, of upload: FileUpload, _ name: UploadName,
        _ source: any BodySource, sha256: [UInt8]?, by subject: Subject, on loop: any EventLoop,
        deadline: Instant
    ) async throws -> (offset: UInt64, file: LocatedItem?) {
        let (objects, size) = (self.drives.objects, upload.plan.size(of: number) ?? 0)
        let query = ManifestPartsQuery(name.id.manifest, in: name.bucket, from: number, limit: 1)
        let part = try await self.drives.query(query, deadline: deadline)
            .first { $0.number == number }
        let offset = upload.isComplete ? size : part?.size ?? 0
        guard offset == range.lowerBound else {
            // An unread body would cost the connection, and maybe the response.
            _ = try await Self.sha256(of: source, maxBytes: UInt64(range.count))
            return (offset, nil)
        }
        var (source, range, declared) = (source, range, DeclaredBody())
        if let part, range.upperBound == size || !part.isAppendable {
            let stored = UploadParts(name: name, kept: [ListedPart(part)])
            source = JoinedBody(ObjectBody(try await stored.read(from: objects, on: loop)), source)
            range = 0..<range.upperBound
        }
        if range.upperBound == size {
            (declared.sha256, declared.wantsMD5) = (sha256, false)
            let stored = try await self.store(
                number, of: upload, name, source, declared: declared, by: subject, on: loop,
                deadline: deadline)
            return (size, stored?.file)
        }
        self.requirePermission(for: name, of: subject)
        declared.sizeBytes = UInt64(range.count)
        _ = try await objects.putPart(
            number, of: name.id, of: OpenFileUpload.key, in: name.bucket, source,
            declared: declared,
            offset: range.lowerBound, on: loop, deadline: deadline)
        return (range.upperBound, nil)
    }
}

extension ManifestPart {
    /// Whether the row has ample space for the chunks of another range.
    fileprivate var isAppendable: Bool {
        (1..<CatalogLimits.chunksPerRow / 2).contains(ManifestRow.part(self).chunks.count)
    }
}

/// One body after another.
private final class JoinedBody: BodySource {
    private var rest: ArraySlice<any BodySource>

    init(_ sources: any BodySource...) { self.rest = sources[...] }

    func next(upTo limit: Int) async throws -> [UInt8] {
        while let bytes = try await self.rest.first?.next(upTo: limit) {
            if !bytes.isEmpty { return bytes }
            self.rest.removeFirst()
        }
        return []
    }
}
