import FileClient
import Formats
import Health
import Primitives
import Testing

@Suite struct ResponseTests {
    private func parse(_ text: String) throws -> XMLElement {
        try XMLElement.read(Array(text.utf8))
    }

    @Test func `a listing is parsed and unescaped`() throws {
        let page = ListingPage(
            try self.parse(
                """
                <?xml version="1.0" encoding="UTF-8"?>
                <!-- from an edge -->
                <ListBucketResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/">
                  <Name>box</Name><EncodingType>url</EncodingType>
                  <IsTruncated>true</IsTruncated><NextContinuationToken>a&amp;b</NextContinuationToken>
                  <Contents><Key>a+b%2Bc%20%C3%A9</Key><Size>7</Size>
                    <LastModified>2026-01-31T12:00:00.000Z</LastModified>
                    <ETag>&quot;x&#34;</ETag><Owner/></Contents>
                  <CommonPrefixes><Prefix>p/</Prefix></CommonPrefixes>
                </ListBucketResult>
                """))
        #expect(
            page?.objects == [
                RemoteObject(
                    key: "a b+c é", sizeBytes: 7, lastModified: "2026-01-31T12:00:00.000Z",
                    etag: "\"x\"")
            ])
        #expect(page?.commonPrefixes == ["p/"])
        #expect(page?.next == "a&b")
    }

    @Test(arguments: [
        "", "<", "<a", "<a>", "<a></b>", "<a/><b/>", "<a>&x;</a>", "<a>&#xD800;</a>", "<a b></a>",
        "<!DOCTYPE a><a/>", "<a><!-- </a>", "text", "<a>&#99999999;</a>", "<a b='></a>",
    ])
    func `malformed XML is refused`(text: String) {
        #expect(throws: XMLElement.Failure.self) { try self.parse(text) }
    }

    @Test func `depth is bounded`() {
        let text = String(repeating: "<a>", count: 100_000)
        #expect(throws: XMLElement.Failure.tooDeep(limit: XMLElement.depthLimit)) {
            try self.parse(text)
        }
    }

    @Test(arguments: [
        "<Other/>", "<ListBucketResult><Contents><Key>a</Key></Contents></ListBucketResult>",
        "<ListBucketResult><Contents><Key/><Size>1</Size></Contents></ListBucketResult>",
        "<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>",
        "<ListBucketResult><Contents><Key>a</Key><Size>-1</Size></Contents></ListBucketResult>",
    ])
    func `a listing that lacks required elements is refused`(text: String) throws {
        #expect(ListingPage(try self.parse(text)) == nil)
    }

    @Test func `the parsers never trap on corrupt input`() {
        let sample = Array(
            ("<R><EncodingType>url</EncodingType><C a=\"1\"><K>a%20&lt;&#65;</K></C>"
                + "<![CDATA[x]]><!-- y --></R>").utf8)
        let status = Array(
            #"{"node":1,"nodes":[],"groups":[],"caches":[],"problems":[],"tenants":[],"copies":3}"#
                .utf8
        )
        var generator = SeededGenerator(seed: 11)
        var parsed = 0
        for _ in 0..<5000 {
            for original in [sample, status] {
                var bytes = original
                for _ in 0..<Int.random(in: 0...4, using: &generator) {
                    let place = Int.random(in: 0..<bytes.count, using: &generator)
                    switch Int.random(in: 0..<3, using: &generator) {
                    case 0: bytes[place] = UInt8.random(in: 0...255, using: &generator)
                    case 1: bytes.removeSubrange(place...)
                    default: bytes.insert(contentsOf: original.prefix(9), at: place)
                    }
                    if bytes.isEmpty { bytes = [0] }
                }
                if JSONValue(bytes)?.decode(as: ClusterStatus.self) != nil { parsed += 1 }
                do throws(XMLElement.Failure) {
                    if ListingPage(try XMLElement.read(bytes)) == nil { parsed += 1 }
                } catch {
                    // Rejecting the input is fine.
                }
            }
        }
        #expect(parsed > 0)
    }

    @Test func `a refusal shows its subject, code, message and hint`() {
        let refusal = EdgeRefusal(status: 403, code: "AccessDenied", message: "no")
        let error = FileClientError.refused(refusal, subject: "box/k")
        #expect(
            error.description
                == "box/k: AccessDenied: no (check your permissions)")
    }
}
