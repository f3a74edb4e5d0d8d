import Catalog
import ObjectAccess
import Primitives
import SimulatedRuntime

extension SimulatedClient {
    package func copy(
        _ source: ObjectKey, to target: ObjectKey, through machine: SimulatedNode
    ) async -> Reply<StoredObject> {
        await self.withAccess(on: machine) { access, loop, deadline in
            try await access.copy(
                CopySource(ObjectName(bucket: self.bucket, key: source)),
                to: ObjectName(bucket: self.bucket, key: target), CopyOptions(), on: loop,
                deadline: deadline
            ) { _ in }
        }
    }
}

/// Multipart uploads. Each request may go through a different node.
extension SimulatedClient {
    package func openUpload(
        of key: ObjectKey, through machine: SimulatedNode
    ) async -> Reply<UploadID> {
        await self.withAccess(on: machine) { access, _, deadline in
            try await access.openUpload(
                of: key, in: self.bucket, attributes: ObjectAttributes(), deadline: deadline)
        }
    }

    package func putPart(
        _ number: PartNumber, of upload: UploadID, of key: ObjectKey, _ body: [UInt8],
        through machine: SimulatedNode
    ) async -> Reply<StoredPart> {
        await self.withAccess(on: machine) { access, loop, deadline in
            var declared = DeclaredBody()
            declared.sizeBytes = UInt64(body.count)
            return try await access.putPart(
                number, of: upload, of: key, in: self.bucket, BytesSource(body), declared: declared,
                on: loop, deadline: deadline)
        }
    }

    /// Completes an upload with all of its stored parts.
    package func completeUpload(
        _ upload: UploadID, of key: ObjectKey, etag: ObjectETag, through machine: SimulatedNode
    ) async -> Reply<StoredObject> {
        await self.withAccess(on: machine) { access, loop, deadline in
            try await access.completeUpload(
                upload, of: key, in: self.bucket, on: loop, deadline: deadline
            ) { contents in
                UploadCompletion(parts: contents.parts.map(\.number), etag: etag)
            }
        }
    }
}
