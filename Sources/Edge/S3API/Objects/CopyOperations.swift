import Catalog
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess

/// CopyObject and UploadPartCopy.
package enum CopyOperations {
    private static func authorizeSource(_ source: CopySource, _ request: S3Request) async throws {
        try await request.authorize(
            "GetObject", .object(source.name), expectation: "x-amz-source-expected-bucket-owner")
    }

    static func copyObject(to target: ObjectName, _ request: S3Request) async throws {
        let copy = try CopyRequest(request.headers, to: target)
        try await self.authorizeSource(copy.source, request)
        let copied = try await refusingDeleteMarker {
            try await request.store(of: target.bucket).copy(
                copy.source, in: request.store(of: copy.source.name.bucket), to: target,
                copy.options, on: request.exchange.loop,
                deadline: request.deadline
            ) { if let refusal = copy.refusal(of: $0) { throw refusal } }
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
        try await self.authorizeSource(copy.source, request)
        let part = try await refusingDeleteMarker {
            try await request.store(of: target.bucket).copyPart(
                number, of: upload, of: target, from: copy.source,
                in: request.store(of: copy.source.name.bucket), on: request.exchange.loop,
                deadline: request.deadline
            ) { try copy.range(of: $0).get() }
        }
        var xml = XMLWriter()
        xml.element("CopyPartResult", namespace: XMLWriter.s3Namespace) {
            $0.element("LastModified", ISOTime.text(part.modified))
            $0.element("ETag", "\"\(part.etag)\"")
            $0.checksums(part.checksums, withType: false)
        }
        await request.respond(xml)
    }

    package static func document(of copied: CompletedObject) -> XMLWriter {
        var xml = XMLWriter()
        xml.element("CopyObjectResult", namespace: XMLWriter.s3Namespace) {
            $0.element("LastModified", ISOTime.text(copied.modified))
            $0.element("ETag", "\"\(copied.etag)\"")
            $0.checksums(copied.checksums, withType: true)
        }
        return xml
    }
}

/// Runs a copy, and reports a delete marker as an invalid source.
private func refusingDeleteMarker<Value>(_ copy: () async throws -> Value) async throws -> Value {
    do { return try await copy() } catch AccessError.isDeleteMarker {
        throw S3Refusal(.invalidRequest, "The copy source is a delete marker")
    }
}
