import Catalog
import ClusterClient
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives
import S3API
import Signing
import Testing

@Suite struct S3RefusalTests {
    @Test func `every access error has its status and code`() throws {
        let bucket = try #require(BucketName("photos"))
        let table: [(any Error, Int, String)] = [
            (AccessError.noSuchBucket(bucket), 404, "NoSuchBucket"),
            (AccessError.noSuchKey, 404, "NoSuchKey"),
            (AccessError.bucketNotEmpty, 409, "BucketNotEmpty"),
            (AccessError.bucketTaken, 409, "BucketAlreadyExists"),
            (AccessError.preconditionFailed, 412, "PreconditionFailed"),
            (AccessError.bodyMismatch(.sha256), 400, "XAmzContentSHA256Mismatch"),
            (AccessError.bodyMismatch(.md5), 400, "BadDigest"),
            (AccessError.bodyMismatch(.crc32), 400, "BadDigest"),
            (AccessError.bodyMismatch(.crc32c), 400, "BadDigest"),
            (AccessError.bodyIncomplete, 400, "IncompleteBody"),
            (AccessError.bodyTooLarge(limitBytes: 1), 400, "EntityTooLarge"),
            (BodyError.truncated, 400, "IncompleteBody"),
            (BodyError.malformed("x"), 400, "InvalidRequest"),
            (BodyError.tooSlow, 400, "RequestTimeout"),
            (BodyError.connection("x"), 400, "RequestTimeout"),
            (AccessError.unavailable("x"), 503, "ServiceUnavailable"),
            (AccessError.unreadable("x"), 503, "ServiceUnavailable"),
            (AccessError.outcomeUnknown("x"), 500, "InternalError"),
            (AccessError.broken("x"), 500, "InternalError"),
        ]
        for (error, status, code) in table {
            let refusal = S3Refusal(of: error)
            #expect(refusal.status.rawValue == UInt16(status), "\(error)")
            #expect(refusal.code == code, "\(error)")
        }
    }

    @Test func `every refused signature has its status, code and details`() {
        let at = Timestamp(milliseconds: 1_369_353_600_000)
        let table: [(SigV4Refusal, Int, String, [String])] = [
            (.unknownAccessKey("AK"), 403, "InvalidAccessKeyId", ["AWSAccessKeyId"]),
            (
                .signatureMismatch(canonicalRequest: "c", stringToSign: "s"), 403,
                "SignatureDoesNotMatch", ["StringToSign", "CanonicalRequest"]
            ),
            (
                .clockSkewed(requestTime: at, serverTime: at), 403, "RequestTimeTooSkewed",
                ["RequestTime", "ServerTime", "MaxAllowedSkewMilliseconds"]
            ),
            (.expired(at: at, serverTime: at), 403, "AccessDenied", ["Expires", "ServerTime"]),
            (.malformedHeader("x"), 400, "AuthorizationHeaderMalformed", []),
            (.malformedQuery("x"), 400, "AuthorizationQueryParametersError", []),
            (.signedTwice, 400, "InvalidArgument", []),
            (.missingPayloadHash, 400, "InvalidRequest", []),
            (.notImplemented("x"), 501, "NotImplemented", []),
        ]
        for (refusal, status, code, details) in table {
            let operation = S3Refusal(Refusal(of: refusal))
            #expect(operation.status.rawValue == UInt16(status), "\(refusal)")
            #expect(operation.code == code, "\(refusal)")
            #expect(operation.details.map(\.name) == details, "\(refusal)")
        }
    }

    @Test func `error codes are distinct`() {
        #expect(Set(S3ErrorCode.allCases.map(\.rawValue)).count == S3ErrorCode.allCases.count)
        #expect(S3ErrorCode.allCases.allSatisfy { $0.definition.status.rawValue >= 400 })
    }

    @Test func `every shared kind of error has exactly one S3 code`() {
        var codes: Set<String> = []
        for kind in Refusal.Kind.allCases where kind != .protocolSpecific {
            let refusal = S3Refusal(kind)
            #expect(S3ErrorCode(rawValue: refusal.code) == nil, "\(kind)")
            #expect(codes.insert(refusal.code).inserted, "\(kind)")
            let status = kind == .overloaded ? .unavailable : kind.status
            #expect(refusal.status == status && refusal.message == kind.message)
        }
    }

    @Test func `overload is 429, or SlowDown in S3, and says when to retry`() {
        let error: any Error = OverloadError(.commands)
        let (shared, s3) = (Refusal(of: error), S3Refusal(of: error))
        #expect(shared.status == .tooManyRequests && shared.code == "overloaded")
        #expect(s3.status == .unavailable && s3.code == "SlowDown")
        #expect(shared.retryAfterSeconds == 1 && s3.retryAfterSeconds == 1)
    }

    @Test func `an error document names what failed, escaped`() {
        let id = RequestID(process: 0xab, count: 31, node: NodeID(3))
        let document = S3Refusal(.noSuchKey).document(
            resource: Array("/photos/a&b<c>.jpg".utf8)[...], id: id)
        #expect(
            String(decoding: document, as: UTF8.self) == """
                <?xml version="1.0" encoding="UTF-8"?>
                <Error><Code>NoSuchKey</Code><Message>The specified key does not exist</Message>\
                <Resource>/photos/a&amp;b&lt;c&gt;.jpg</Resource><RequestId>AB000000000001F\
                </RequestId><HostId>holdfast-3</HostId></Error>
                """)
    }
}
