import Primitives
import Signing
import Testing

/// Tests of reading a signature with the help of an earlier signature.
struct SigV4RepeatedTests {
    private static let digits = String(repeating: "a", count: 64)
    private static let credential = "Credential=KEY/20130524/us-east-1/s3/aws4_request"
    private static let names = "SignedHeaders=host;x-amz-date"
    private static let signature = "Signature=\(digits)"
    private static let plain = [credential, names, signature]

    private static func request(
        _ fields: [String], date: String = "20130524T235959Z", more: [(String, String)] = []
    ) -> SignableRequest {
        let header = "AWS4-HMAC-SHA256 " + fields.joined(separator: ", ")
        return Example.request(
            "GET", "/a", [("host", "h"), ("x-amz-date", date), ("authorization", header)] + more)
    }

    private static func read(
        _ request: SignableRequest, after earlier: ParsedSigV4? = nil
    ) -> Result<ParsedSigV4?, SigV4Refusal> {
        do throws(SigV4Refusal) {
            return .success(try ParsedSigV4.read(request) { _ in earlier })
        } catch { return .failure(error) }
    }

    @Test func `an earlier signature never changes the result, whoever sent it`() throws {
        let (credential, names, signature) = (Self.credential, Self.names, Self.signature)
        let requests: [SignableRequest] = [
            Self.request(Self.plain),
            Self.request([credential, names, signature.replacing("aa", with: "bb")]),
            Self.request([credential, names, signature.replacing("aa", with: "AA")]),
            Self.request([credential.replacing("KEY", with: "KEZ"), names, signature]),
            Self.request([credential.replacing("east", with: "west"), names, signature]),
            Self.request([credential, "SignedHeaders=host", signature]),
            Self.request([credential, names]),
            // Midnight has passed, with and without a new scope.
            Self.request(Self.plain, date: "20130525T000000Z"),
            Self.request(
                [credential.replacing("24", with: "25"), names, signature], date: "20130525T000000Z"
            ),
            Self.request(Self.plain, date: "never"),
            Self.request(Self.plain, more: [("x-amz-acl", "public-read")]),
            Self.request(Self.plain, more: [("authorization", "other")]),
            // These end with 64 digits that aren't the signature.
            Self.request([signature, credential, "\(names);y\(Self.digits)"]),
            Self.request([signature, credential, "\(names);y\(String(repeating: "b", count: 64))"]),
        ]
        let signatures = requests.compactMap { try? Self.read($0).get() }
        #expect(signatures.count == 7)
        for request in requests {
            for earlier in signatures {
                #expect(Self.read(request, after: earlier) == Self.read(request))
            }
        }
    }

    @Test func `a repeated credential is not parsed again`() throws {
        let first = try #require(try Self.read(Self.request(Self.plain)).get())
        let second = try #require(try Self.read(Self.request(Self.plain), after: first).get())
        let addresses = [first, second].map { parsed in
            parsed.repeatedBytes?.withUnsafeBytes { Int(bitPattern: $0.baseAddress) }
        }
        #expect(addresses[0] != nil && addresses[0] == addresses[1])
    }
}
