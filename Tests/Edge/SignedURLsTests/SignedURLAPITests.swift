import Catalog
import Formats
import Gateway
import HTTPSyntax
import Primitives
import SignedURLs
import Signing
import Testing

@Suite struct SignedURLAPITests {
    private static func read(_ path: String, _ query: String) throws -> NewSignedURLRequest {
        try NewSignedURLRequest(rawPath: Array(path.utf8)[...], rawQuery: Array(query.utf8)[...])
    }

    private static func code<Value>(of work: () throws -> Value) -> String? {
        do {
            _ = try work()
            return nil
        } catch {
            return Refusal(of: error).s3Code
        }
    }

    @Test func `a request for a signed URL is read with its defaults`() throws {
        let wanted = try Self.read("photos/a%20b.jpg", "expires-in=60")
        #expect(wanted.expiresSeconds == 60)
        #expect(wanted.methods == .read)
        #expect(wanted.path == .exact(Array("photos/a b.jpg".utf8)))
        #expect(wanted.bucket.text == "photos")
    }

    @Test func `a request for a signed URL names methods and a prefix`() throws {
        let wanted = try Self.read(
            "photos/a/", "expires-in=604800&methods=GET%2CPUT,DELETE&scope=prefix")
        #expect(wanted.methods == [.read, .write, .delete])
        #expect(wanted.path == .prefix(Array("photos/a/".utf8)))
    }

    @Test func `a request for a signed URL can restrict time, network, size and version`() throws {
        let wanted = try Self.read(
            "photos/a", "expires-in=60&starts-in=30&network=10.0.0.0%2F8&methods=PUT&body-limit=5")
        #expect(wanted.startsSeconds == 30 && wanted.bodyLimitBytes == 5)
        #expect(wanted.network == IPNetwork("10.0.0.0/8") && !wanted.isForCurrentVersion)
        #expect(try Self.read("photos/a", "expires-in=60&version=current").isForCurrentVersion)
    }

    @Test(arguments: [
        ("photos/a", "", "InvalidArgument"),
        ("photos/a", "expires-in=0", "InvalidArgument"),
        ("photos/a", "expires-in=604801", "InvalidArgument"),
        ("photos/a", "expires-in=60&expires-in=60", "InvalidArgument"),
        ("photos/a", "expires-in=60&methods=POST", "InvalidArgument"),
        ("photos/a", "expires-in=60&methods=", "InvalidArgument"),
        ("photos/a", "expires-in=60&scope=all", "InvalidArgument"),
        ("photos/a", "expires-in=60&scope=prefix", "InvalidArgument"),
        ("photos/a", "expires-in=60&starts-in=60", "InvalidArgument"),
        ("photos/a", "expires-in=60&network=10.0.0.1/8", "InvalidArgument"),
        ("photos/a", "expires-in=60&body-limit=5", "InvalidArgument"),
        ("photos/a", "expires-in=60&version=1", "InvalidArgument"),
        ("photos/", "expires-in=60&scope=prefix&version=current", "InvalidArgument"),
        ("photos/", "expires-in=60", "InvalidArgument"),
        ("photos", "expires-in=60", "InvalidArgument"),
        ("photos/../b", "expires-in=60", "InvalidURI"),
        ("photos/%2e%2e/b", "expires-in=60", "InvalidURI"),
        ("photos/%zz", "expires-in=60", "InvalidURI"),
        ("Ph/a", "expires-in=60", "InvalidBucketName"),
    ])
    func `an invalid request for a signed URL is refused`(
        path: String, query: String, expected: String
    ) {
        #expect(Self.code { try Self.read(path, query) } == expected)
    }

    @Test func `the response is one line with the URL and its expiry`() {
        let answer = SignedURLAPI.document(
            of: .exact(Array("photos/a b\"é.jpg".utf8)), query: "hf-policy=AA&hf-signature=BB",
            expirySeconds: 1_369_353_600)
        #expect(
            String(decoding: answer.line, as: UTF8.self)
                == "{\"path\":\"/f/photos/a%20b%22%C3%A9.jpg?hf-policy=AA&hf-signature=BB\","
                + "\"expires\":\"2013-05-24T00:00:00Z\"}\n")
    }

    @Test(arguments: [(1_000, 60), (1_030, 60), (1_050, 50), (1_100, 0)] as [(Int64, Int64)])
    func `a response is cacheable for a minute and never past the URL's expiry`(
        now: Int64, expected: Int64
    ) {
        #expect(SignedURLAPI.maxAge(until: 1_100, Timestamp(milliseconds: now * 1_000)) == expected)
    }

    @Test func `a signed URL to a bucket opens no later bucket of the same name`() throws {
        let name = try #require(BucketName("photos"))
        let owner = try #require(OwnerID("ann"))
        let (first, second) = (VersionID(rawValue: 1 << 16), VersionID(rawValue: 2 << 16))
        let buckets = [first, second].map {
            Bucket(
                name: name, version: $0, owner: owner, created: Timestamp(milliseconds: 0),
                wrappedKey: [])
        }
        #expect(
            SignedURLAPI.epochs(of: buckets[0].revocations, keyEpoch: 0)
                != SignedURLAPI.epochs(of: buckets[1].revocations, keyEpoch: 0))
    }

    @Test func `a signed URL's path names a bucket and a key`() throws {
        let (bucket, key) = try SignedURLAPI.target(Array("photos/a%2Fb/%C3%A9".utf8)[...])
        #expect(bucket.text == "photos" && key.description == "a/b/é")
        for path in ["photos", "photos/", "ab/c", "photos/%ff"] {
            #expect(
                Self.code { try SignedURLAPI.target(Array(path.utf8)[...]) }
                    != nil, "\(path)")
        }
    }

    @Test(arguments: [
        SignedURLRefusal.malformed, .unknownKey(URLKeyID(7)), .badSignature,
        .notYetValid(fromSeconds: 1), .expired(atSeconds: 1), .wrongMethod, .wrongPath,
        .wrongNetwork, .staleEpoch, .revoked, .unknownSigner("K"), .outsideGrant,
        .invalidPolicy(.noResource),
    ])
    func `every refused URL gets 403 with a reason`(refusal: SignedURLRefusal) {
        let answer = Refusal(of: refusal)
        #expect(answer.status == .forbidden)
        #expect(answer.s3Code == "AccessDenied")
        #expect(answer.message != Refusal(.forbidden).message)
    }

    @Test func `an error document matches the golden response`() {
        let id = RequestID(process: 0xab, count: 31, node: NodeID(3))
        let document = Refusal(of: SignedURLRefusal.expired(atSeconds: 1_369_353_600)).s3Document(
            resource: Array("/f/photos/a&b".utf8)[...], id: id)
        #expect(
            String(decoding: document, as: UTF8.self) == """
                <?xml version="1.0" encoding="UTF-8"?>
                <Error><Code>AccessDenied</Code><Message>The URL has expired</Message><Expires>\
                2013-05-24T00:00:00Z</Expires><Resource>/f/photos/a&amp;b</Resource><RequestId>\
                AB000000000001F</RequestId><HostId>holdfast-3</HostId></Error>
                """)
    }

    @Test func `random requests are parsed or refused`() {
        var random = SeededGenerator(seed: 4)
        let pieces = [
            "photos", "/", "%2e", "..", "expires-in=", "60", "&", "methods=", "GET", ",", "%",
            "scope=", "prefix", "a", "%00", "=",
        ]
        for _ in 0..<10_000 {
            func text() -> String {
                (0..<Int.random(in: 0...6, using: &random)).map { _ in
                    pieces[Int.random(in: 0..<pieces.count, using: &random)]
                }.joined()
            }
            do {
                let wanted = try Self.read(text(), "expires-in=60&" + text())
                #expect(wanted.path.isValid)
            } catch {
                #expect(Refusal(of: error).status == .badRequest)
            }
        }
    }
}
