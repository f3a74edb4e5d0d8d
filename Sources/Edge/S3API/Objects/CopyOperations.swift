import Catalog
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess

/// CopyObject and UploadPartCopy.
package enum CopyOperations {
    /// Authorizes reading the source, and returns its head.
    private static func open(_ source: CopySource, _ request: S3Request) async throws -> (
        ObjectHead, Permission
    ) {
        let name = source.name
        let permission = try await request.authorizer.authorize(
            request.principal, AccessRequest(.getObject, name.key, version: source.version),
            in: name.bucket, for: request.exchange)
        try permission.checkOwner(
            request.headers.nonEmptyText("x-amz-source-expected-bucket-owner"))
        let head = try await refusingDeleteMarker {
            do {
                return try await request.store(of: name.bucket).head(
                    HashedObject(name.key, in: name.bucket), version: source.version, age: .current,
                    on: request.exchange.loop, deadline: request.deadline)
            } catch { throw permission.concealing(error) }
        }
        return (head, permission)
    }

    static func copyObject(to target: ObjectName, _ request: S3Request) async throws {
        let copy = try CopyRequest(request.headers, to: target)
        let (source, permission) = try await self.open(copy.source, request)
        let store = try await request.store(of: target.bucket)
        var options = copy.options
        options.controls = try ObjectControls(request.headers, at: request.now)
        // Tags are left behind if the requester can't read them, or the target is a drive.
        let copiesTags =
            copy.copiesTags && store is ObjectAccess
            && permission.allows(.getObjectTagging, on: source)
        if copy.copiesTags {
            options.controls.tags = copiesTags ? source.attributes.controls.tags : []
        }
        try await request.authorize(
            .putObject, target.key, in: target.bucket, setting: options.controls, as: .start)
        options.controls = try request.granted.controls
        let copied = try await refusingDeleteMarker {
            try await store.copy(
                copy.source, in: request.store(of: copy.source.name.bucket), to: target, options,
                on: request.exchange.loop, deadline: request.deadline
            ) { head in
                try permission.check(head)
                try copy.conditions.check(copyOf: head)
                if copiesTags, head.attributes.controls.tags != options.controls.tags {
                    throw AccessError.unavailable("the source's tags changed during the copy")
                }
            }
        }
        var headers = request.exchange.makeHeaders()
        headers.add(version: copied.version)
        if let source = copy.source.version {
            headers.addChecked("x-amz-copy-source-version-id", source.text)
        }
        await request.respond(self.document(of: copied), headers)
    }

    static func copyPart(
        _ number: PartNumber, of upload: UploadID, of target: ObjectName, _ request: S3Request
    ) async throws {
        let copy = try PartCopyRequest(request.headers)
        let (_, permission) = try await self.open(copy.source, request)
        let algorithm = try await MultipartOperations.algorithm(of: upload, of: target, request)
        let part = try await refusingDeleteMarker {
            try await request.store(of: target.bucket).copyPart(
                number, of: upload, of: target, from: copy.source,
                in: request.store(of: copy.source.name.bucket), on: request.exchange.loop,
                deadline: request.deadline
            ) { body in
                guard let algorithm else { return body }
                return CopiedPartBody(body, algorithm)
            } choose: { head in
                try permission.check(head)
                return try copy.range(of: head)
            }
        }
        await request.respond("CopyPartResult") {
            $0.element("LastModified", ISOTime.text(part.modified))
            $0.element("ETag", "\"\(part.etag)\"")
            $0.checksums(part.checksums, withType: false)
        }
    }

    package static func document(of copied: StoredObject) -> XMLWriter {
        XMLWriter(s3: "CopyObjectResult") {
            $0.element("LastModified", ISOTime.text(copied.modified))
            $0.element("ETag", "\"\(copied.etag)\"")
            $0.checksums(copied.checksums, withType: true)
        }
    }
}

/// A copied part, with the checksum that its upload requires. Those of the source may cover more
/// bytes, or use another algorithm.
private final class CopiedPartBody: BodySource {
    private let source: any BodySource
    private let algorithm: ChecksumAlgorithm
    private var checksum: BodyChecksum

    init(_ source: any BodySource, _ algorithm: ChecksumAlgorithm) {
        self.source = source
        self.algorithm = algorithm
        self.checksum = BodyChecksum(algorithm)
    }

    func next(upTo limit: Int) async throws -> [UInt8] {
        let bytes = try await self.source.next(upTo: limit)
        self.checksum.update(bytes)
        return bytes
    }

    var verifiedChecksums: [ObjectChecksum] {
        [ObjectChecksum(algorithm: self.algorithm, value: self.checksum.finish())]
    }
}

/// Runs a copy, and reports a delete marker as an invalid source.
private func refusingDeleteMarker<Value>(_ copy: () async throws -> Value) async throws -> Value {
    do { return try await copy() } catch AccessError.isDeleteMarker {
        throw S3Refusal(.invalidRequest, "The copy source is a delete marker")
    }
}
