import Catalog
import Formats
import Foundation
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives
import S3API
import Signing
import TestSupport
import Testing
import Wire

/// No limit of ours is below one that Amazon S3 documents: a client would find out at the end of an
/// upload. The table in `ops/reference/s3-compatibility.md` has both, and these tests check it
/// against the code.
@Suite(.short) struct LimitTests {
    private static let here: [String: Int] = [
        "bytes of a bucket's name": CatalogLimits.bucketNameBytes.upperBound,
        "bytes of a key": CatalogLimits.objectKeyBytes.upperBound,
        "bytes of an object": Int(CatalogLimits.objectBytes),
        "bytes of one PUT": Int(ObjectAccessSettings().maxBodyBytes),
        "parts of an upload": Int(CatalogLimits.partsPerUpload),
        "bytes of a part": Int(ObjectAccessSettings().maxBodyBytes),
        "bytes of user metadata": CatalogLimits.userMetadataBytes,
        "bytes of a request's headers": HeadLimits().headBytes,
        "bytes of the headers that are stored": CatalogLimits.storedHeadersBytes,
        "bytes of a content type": CatalogLimits.contentTypeBytes,
        "keys of one DeleteObjects": DeleteDocument.maxKeys,
        "entries of a page": CatalogLimits.listPage,
        "buckets of a page": BucketListRequest.pageLimit,
        "CORS rules of a bucket": CatalogLimits.crossOriginRules,
        "bytes of a CORS document": CORSDocument.limitBytes,
        "bytes of CORS rules": CatalogLimits.crossOriginBytes,
        "tags of a bucket": TagSet.limit,
        "bytes of a form before its file": MultipartDecoder.maxFieldsBytes,
        "seconds of a presigned URL": Int(ParsedSigV4.expiresLimitSeconds),
        "seconds that a clock may be off": Int(ParsedSigV4.allowedSkew.components.seconds),
    ]

    @Test func `every limit is at least what Amazon S3 documents`() throws {
        let text = try Checkout.text("ops/reference/s3-compatibility.md")
        var told: Set<String> = []
        for line in text.split(separator: "\n") {
            let cells = line.split(separator: "|").map {
                $0.trimmingCharacters(in: .whitespaces)
            }
            guard cells.count >= 3, let limit = Self.here[cells[0]],
                let documented = Int(cells[1].replacing(",", with: "")),
                let ours = Int(cells[2].replacing(",", with: ""))
            else { continue }
            told.insert(cells[0])
            #expect(ours == limit, "\(cells[0])")
            #expect(ours >= documented, "\(cells[0])")
        }
        #expect(told == Set(Self.here.keys))
    }

    /// 16 elements per part: number, ETag, and more checksums than there are algorithms today.
    @Test func `10,000 parts are completed, each with every checksum`() throws {
        let checksums = ChecksumAlgorithm.allCases.map { algorithm in
            let value = Base64.encode([UInt8](repeating: 7, count: algorithm.sizeBytes))
            let name = "Checksum\(algorithm.name.uppercased())"
            return "    <\(name)>\(value)</\(name)>\n"
        }.joined()
        let parts = (1...10_000).map {
            "  <Part>\n    <PartNumber>\($0)</PartNumber>\n    <ETag>&quot;"
                + "\(String(repeating: "a", count: 32))&quot;</ETag>\n\(checksums)  </Part>\n"
        }.joined()
        let body = Array("<CompleteMultipartUpload>\n\(parts)</CompleteMultipartUpload>".utf8)
        #expect(body.count <= CompleteDocument.limitBytes)
        #expect(try CompleteDocument(body).parts.count == 10_000)
    }

    @Test func `a thousand of the longest keys are deleted, however they are escaped`() throws {
        let key = String(repeating: "&#x1;", count: 1_024)
        let object = "<Object><Key>\(key)</Key><VersionId>1f000000000</VersionId></Object>"
        let body = Array("<Delete>\(String(repeating: object, count: 1_000))</Delete>".utf8)
        #expect(body.count <= DeleteDocument.limitBytes)
        #expect(try DeleteDocument(body).items.allSatisfy { $0.object != nil })
    }

    /// What fits into the 8 KB of headers that Amazon S3 takes: 481 two-character names without a
    /// value, all signed.
    @Test func `metadata may have as many headers as fit`() throws {
        let alphabet = "abcdefghijklmnopqrstuvwxyz0123456789"
        let names = alphabet.flatMap { first in alphabet.map { "x-amz-meta-\(first)\($0)" } }
            .prefix(481).sorted()
        let head = try #require(
            parsedHead(
                "PUT", "/photos/a",
                [
                    ("content-length", "0"), ("x-amz-date", "20130524T000000Z"),
                    ("x-amz-content-sha256", "UNSIGNED-PAYLOAD"),
                    (
                        "authorization",
                        "AWS4-HMAC-SHA256 Credential=a/20130524/r/s3/aws4_request, SignedHeaders=host;"
                            + "x-amz-content-sha256;x-amz-date;\(names.joined(separator: ";")), "
                            + "Signature=\(String(repeating: "0", count: 64))"
                    ),
                ] + names.map { ($0, "") }))
        #expect(try ParsedSigV4.read(SignableRequest(head)) != nil)
        let put = try PutRequest(head, payload: .unsigned)
        #expect(put.options.attributes.metadata.count == 481)
        let stored = try ObjectAttributes(decoding: put.options.attributes.encoded)
        #expect(stored == put.options.attributes)
    }
}
