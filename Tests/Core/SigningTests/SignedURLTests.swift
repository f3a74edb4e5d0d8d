import Cryptography
import Primitives
import Signing
import Testing
import Wire

/// A URL signer and its public key.
struct URLCreator {
    let signer: URLSigner
    let publicKey: Ed25519PublicKey

    init() throws {
        let key = try #require(Ed25519PrivateKey(seed: Array(0..<32)))
        self.signer = URLSigner { key.sign($0) }
        self.publicKey = try #require(Ed25519PublicKey(bytes: key.publicKeyBytes))
    }

    static let epochs = URLEpochs(bucket: Epoch(3), creator: Epoch(7))

    static func policy(
        _ path: SignedURLPath = .exact(Array("photos/a b.jpg".utf8)),
        methods: SignedURLMethods = .read
    ) -> SignedURLPolicy {
        SignedURLPolicy(
            id: SignedURLID(0x0102_0304_0506_0708), keyID: URLKeyID(9), methods: methods,
            path: path,
            notBeforeSeconds: 1_000_000, expirySeconds: 1_003_600, epochs: epochs)
    }

    func isAuthentic(_ link: SignedURL) -> Bool {
        link.isAuthentic { self.publicKey.isValid(signature: $0, of: $1) }
    }

    func refusal(
        _ policy: SignedURLPolicy, method: String = "GET", path: String = "photos/a%20b.jpg",
        client: String? = nil, seconds: Int64 = 1_000_000, epochs: URLEpochs = epochs,
        isRevoked: Bool = false
    ) throws -> SignedURLRefusal? {
        let link = try #require(self.signer.url(for: policy))
        let request = SignedURLRequest(
            method: method, rawPath: Array(path.utf8)[...],
            client: client.flatMap { IPAddress($0) },
            now: Timestamp(milliseconds: seconds * 1000))
        return link.refusal(of: request) ?? link.revocation(epochs: epochs, isRevoked: isRevoked)
    }
}

@Suite struct SignedURLTests {
    /// Issued signed URLs depend on these bytes, so they must never change.
    @Test func `the encoding of a policy is stable`() throws {
        var policy = URLCreator.policy(.prefix(Array("photos/".utf8)), methods: [.read, .write])
        let start =
            "0807060504030201090000000301010700000070686f746f732f40420f000000000050500f00"
            + "000000000203000000000000000700000000000000"
        #expect(Hex.encode(policy.encoded) == "07" + start)
        policy.network = IPNetwork("10.1.0.0/16")
        policy.bodyLimitBytes = 1 << 20
        policy.version = [1, 2]
        let limits = "0104100a010000" + "010000100000000000" + "01020000000102"
        #expect(Hex.encode(policy.encoded) == "0a" + start + limits)
        let hashes = [5, 6, 7].map { [UInt8](repeating: $0, count: 32) }
        policy.user = SignedURLUser(name: "ada", session: hashes[0], link: hashes[1])
        policy.bodySHA256 = hashes[2]
        let end = hashes.map { "0120000000" + Hex.encode($0) }.joined()
        #expect(Hex.encode(policy.encoded) == "0c\(start)\(limits)010303000000616461\(end)")
        #expect(try SignedURLPolicy(decoding: policy.encoded) == policy)
    }

    @Test func `a body hash needs a user`() throws {
        var policy = URLCreator.policy()
        policy.bodySHA256 = [UInt8](repeating: 6, count: 32)
        #expect(try URLCreator().signer.url(for: policy) == nil)
    }

    @Test func `the query of a signed URL is stable`() throws {
        let creator = try URLCreator()
        let link = try #require(creator.signer.url(for: URLCreator.policy()))
        #expect(
            link.query
                == "hf-policy=BwgHBgUEAwIBCQAAAAEAAQ4AAABwaG90b3MvYSBiLmpwZ0BCDwAAAAAAUFAPAAAAAA"
                + "ACAwAAAAAAAAAHAAAAAAAAAA&hf-signature=e3-oXXogzjKoqMx_tU4tJTUYJcY902_13KWOjn"
                + "RMlcsyu78fuHlcb6IweD1TIzXNJK8pcaiAJS4dTi_K82yPBA")
    }

    @Test func `a signed URL round-trips through its text`() throws {
        let creator = try URLCreator()
        let link = try #require(creator.signer.url(for: URLCreator.policy()))
        let read = try SignedURL.read(rawQuery: Array("download=1&\(link.query)".utf8))
        #expect(read == link)
        #expect(creator.isAuthentic(link))
        #expect(try SignedURL.read(rawQuery: Array("download=1".utf8)) == nil)
    }

    @Test func `a signed URL is valid from its start until its expiry`() throws {
        let creator = try URLCreator()
        let policy = URLCreator.policy()
        #expect(try creator.refusal(policy) == nil)
        #expect(try creator.refusal(policy, method: "HEAD") == nil)
        #expect(try creator.refusal(policy, seconds: 999_940) == nil)
        #expect(
            try creator.refusal(policy, seconds: 999_939)
                == .notYetValid(fromSeconds: 1_000_000))
        #expect(try creator.refusal(policy, seconds: 1_003_599) == nil)
        #expect(
            try creator.refusal(policy, seconds: 1_003_600)
                == .expired(atSeconds: 1_003_600))
    }

    @Test(arguments: ["PUT", "DELETE", "POST", "OPTIONS", "get", ""])
    func `a read URL allows no other method`(method: String) throws {
        let refusal = try URLCreator().refusal(URLCreator.policy(), method: method)
        #expect(refusal == .wrongMethod)
    }

    @Test func `a write URL does not allow reads`() throws {
        let policy = URLCreator.policy(methods: .write)
        #expect(try URLCreator().refusal(policy, method: "PUT") == nil)
        #expect(try URLCreator().refusal(policy, method: "GET") == .wrongMethod)
    }

    @Test(arguments: [
        "photos/a%20b.jpgx", "photos/a%20b.jp", "photos/A%20b.jpg", "other/a%20b.jpg", "",
        "photos/./a%20b.jpg", "photos/x/../a%20b.jpg", "photos/a%20b.jpg%00", "photos/%",
        "photos/a+b.jpg", "photos//a%20b.jpg",
    ])
    func `a signed URL covers no other path`(path: String) throws {
        #expect(try URLCreator().refusal(URLCreator.policy(), path: path) == .wrongPath)
    }

    @Test(arguments: [
        ("photos/2024/a", true), ("photos/2024/sub/b", true), ("photos/2024/", true),
        ("photos/2024", false), ("photos/2024-secret/a", false), ("photos/2025/a", false),
        ("photos/2024/../2025/a", false), ("photos/2024/%2e%2e/2025/a", false),
        ("photos/2024/%2E./x", false), ("photos/2024/a%2fb", false), ("photos/2024%2Fa", false),
        ("photos/2024/a%5cb", false), ("photos/2024/a\\b", false), ("photos/2024/a%00", false),
        ("photos/2024/..a", true),
    ])
    func `a prefix URL covers only unambiguous paths under its prefix`(
        path: String, isOpen: Bool
    ) throws {
        let policy = URLCreator.policy(.prefix(Array("photos/2024/".utf8)))
        #expect(
            try URLCreator().refusal(policy, path: path)
                == (isOpen ? nil : .wrongPath))
    }

    @Test func `a signed URL is valid only in its network`() throws {
        let creator = try URLCreator()
        var policy = URLCreator.policy()
        policy.network = IPNetwork("10.1.0.0/16")
        #expect(try creator.refusal(policy, client: "10.1.255.9") == nil)
        #expect(try creator.refusal(policy, client: "::ffff:10.1.2.3") == nil)
        #expect(try creator.refusal(policy, client: "10.2.0.1") == .wrongNetwork)
        #expect(try creator.refusal(policy, client: "2001:db8::1") == .wrongNetwork)
        #expect(try creator.refusal(policy) == .wrongNetwork)
        policy.network = IPNetwork("2001:db8::/33")
        #expect(try creator.refusal(policy, client: "2001:db8:7fff::1") == nil)
        #expect(try creator.refusal(policy, client: "2001:db8:8000::1") == .wrongNetwork)
    }

    @Test func `changed epochs and the revocation list revoke signed URLs`() throws {
        let creator = try URLCreator()
        let policy = URLCreator.policy()
        let bucket = URLEpochs(bucket: Epoch(4), creator: Epoch(7))
        let user = URLEpochs(bucket: Epoch(3), creator: Epoch(8))
        #expect(try creator.refusal(policy, epochs: bucket) == .staleEpoch)
        #expect(try creator.refusal(policy, epochs: user) == .staleEpoch)
        #expect(try creator.refusal(policy, isRevoked: true) == .revoked)
    }

    @Test func `a policy that edges would refuse is not signed`() throws {
        let signer = try URLCreator().signer
        let slash: [SignedURLPath] = [
            .prefix(Array("photos".utf8)), .prefix(Array("photos/a".utf8)), .prefix([]),
            .prefix(Array("/".utf8)), .exact(Array("photos/".utf8)), .exact(Array("p/../x".utf8)),
            .exact(Array("photos/a".utf8) + [0]),
            .exact(Array("photos/".utf8) + [UInt8](repeating: 97, count: 1_100)),
        ]
        for path in slash { #expect(signer.url(for: URLCreator.policy(path)) == nil) }
        #expect(signer.url(for: URLCreator.policy(methods: [])) == nil)
        #expect(signer.url(for: URLCreator.policy(methods: SignedURLMethods(rawValue: 8))) == nil)
        var backwards = URLCreator.policy()
        backwards.expirySeconds = backwards.notBeforeSeconds
        #expect(signer.url(for: backwards) == nil)
    }
}
