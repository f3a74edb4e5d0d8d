import CachePolicy
import Catalog
import CatalogNames
import ClusterClient
import PeerTransport
import Primitives
import Signing
import Testing
import Wire

@Suite struct MetaCallFormatTests {
    /// A message, its golden bytes and its decoder.
    struct Sample: Sendable, CustomStringConvertible {
        let name: String
        let bytes: [UInt8]
        let golden: String
        let read: @Sendable ([UInt8]) throws -> [UInt8]
        let isSame: @Sendable ([UInt8]) throws -> Bool
        var description: String { self.name }

        init<Message: WireMessage & Equatable>(
            _ name: String, _ message: Message, _ golden: String
        ) {
            self.name = name
            self.bytes = message.encoded
            self.golden = golden
            self.read = { try Message(decoding: $0).encoded }
            self.isSame = { try Message(decoding: $0) == message }
        }
    }

    private static let bucket: BucketName = unwrap(BucketName("photos"))
    private static let key: AccessKeyID = unwrap(AccessKeyID("AKID"))
    private static let root: OwnerID = unwrap(OwnerID("root"))
    private static let keyBytes = [UInt8](repeating: 0xab, count: 32)
    private static let accessKey = AccessKey(
        id: Self.key, owner: Self.root, state: .active, wrappedSecret: [], epoch: 7)
    private static let accessKeyText =
        "02" + "04000000414b4944" + "04000000726f6f74" + "01" + "00000000" + "07000000"
    private static let keyText = "20000000" + String(repeating: "ab", count: 32)
    private static let policy = LinkPolicy(
        id: LinkID(1), keyID: LinkKeyID(2), methods: .read, path: .exact(Array("photos/a".utf8)),
        notBeforeSeconds: 3, expirySeconds: 4,
        epochs: LinkEpochs(bucket: Epoch(5), creator: Epoch(6))
    )

    private static func unwrap<Value>(_ value: Value?) -> Value {
        guard let value else { brokenInvariant("the sample is well formed") }
        return value
    }

    private static let name = "0600000070686f746f73"

    static let samples: [Sample] = [
        Sample(
            "propose", ProposeRequest(group: GroupID(2), commands: [[1, 2], []]),
            "01" + "02000000" + "02000000" + "020000000102" + "00000000" + "00"),
        Sample(
            "propose with a deadline",
            ProposeRequest(group: GroupID(2), commands: [], deadline: Timestamp(milliseconds: 5)),
            "01" + "02000000" + "00000000" + "01" + "0500000000000000"),
        Sample(
            "applied",
            ProposeResponse.applied(at: LogIndex(9), results: [.bucketCreated, .noSuchKey]),
            "01" + "0900000000000000" + "02000000" + "10" + "18"),
        Sample(
            "propose refused", ProposeResponse.refused(.notLeader(hint: NodeID(3))),
            "02" + "01" + "0103000000"),
        Sample("no hint", GroupRefusal.notLeader(hint: nil), "0100"),
        Sample("overloaded", GroupRefusal.overloaded, "02"),
        Sample("no such group", GroupRefusal.noSuchGroup, "03"),
        Sample("too late", GroupRefusal.timedOut, "04"),
        Sample(
            "query",
            QueryRequest(group: GroupID(1), freshness: .local, query: .groupTable),
            "01" + "01000000" + "02" + Hex.encode(CatalogQuery.groupTable.encoded)),
        Sample(
            "answer", QueryResponse.answer(.absent, applied: LogIndex(4)),
            "01" + "0400000000000000" + Hex.encode(CatalogAnswer.absent.encoded)),
        Sample(
            "follow", FollowRequest(group: GroupID(1), after: LogIndex(4)),
            "01" + "01000000" + "0400000000000000"),
        Sample(
            "invalidations", FollowResponse.invalidations(.reset(LogIndex(4))),
            "01" + Hex.encode(InvalidationUpdate.reset(LogIndex(4)).encoded)),
        Sample("nothing new", FollowResponse.nothing, "02"),
        Sample("follow refused", FollowResponse.refused(.noSuchGroup), "03" + "03"),
        Sample(
            "read index request", ReadIndexRequest(group: GroupID(1)), "01" + "01000000"),
        Sample("read index", ReadIndexResponse.index(LogIndex(4)), "01" + "0400000000000000"),
        Sample("read index refused", ReadIndexResponse.refused(.overloaded), "02" + "02"),
        Sample("query refused", QueryResponse.refused(.overloaded), "0202"),
        Sample(
            "signing key request",
            SigningKeyRequest(
                group: GroupID(1), accessKey: Self.key,
                scope: SigV4Scope(day: "20260101", region: "eu")),
            "01" + "01000000" + "04000000414b4944" + "080000003230323630313031" + "020000006575"),
        Sample(
            "signing key",
            SigningKeyResponse.found(Self.accessKey, SigV4SigningKey(derived: keyBytes)),
            "01" + Self.accessKeyText + Self.keyText),
        Sample("signing key absent", SigningKeyResponse.absent, "02"),
        Sample("signing key refused", SigningKeyResponse.refused(.timedOut), "0304"),
        Sample("signing key elsewhere", SigningKeyResponse.slotNotOwned, "04"),
        Sample(
            "signature proof request",
            SigV2CheckRequest(
                group: GroupID(1), accessKey: Self.key, text: [7], signature: [8, 9]),
            "01" + "01000000" + "04000000414b4944" + "0100000007" + "020000000809"),
        Sample(
            "signature holds", SigV2CheckResponse.valid(Self.accessKey), "01" + Self.accessKeyText),
        Sample("signature differs", SigV2CheckResponse.invalid, "02"),
        Sample("signature of no key", SigV2CheckResponse.absent, "03"),
        Sample("signature elsewhere", SigV2CheckResponse.slotNotOwned, "04"),
        Sample("signature refused", SigV2CheckResponse.refused(.timedOut), "0504"),
        Sample(
            "bucket key request", BucketKeyRequest(group: GroupID(1), bucket: Self.bucket),
            "01" + "01000000" + Self.name),
        Sample(
            "bucket key", BucketKeyResponse.found(Self.sampleBucket, key: keyBytes),
            "01" + Hex.encode(Self.sampleBucket.encoded) + Self.keyText),
        Sample("no such bucket", BucketKeyResponse.noSuchBucket, "02"),
        Sample("bucket elsewhere", BucketKeyResponse.slotNotOwned, "03"),
        Sample("bucket key refused", BucketKeyResponse.refused(.overloaded), "0402"),
        Sample("make bucket key", GenerateBucketKeyRequest(bucket: Self.bucket), "01" + Self.name),
        Sample("wrapped key", WrappedKey(bytes: [1, 2, 3]), "01" + "03000000010203"),
        Sample(
            "generated bucket key", GenerateBucketKeyResponse.generated(WrappedKey(bytes: [7])),
            "01" + "01" + "0100000007"),
        Sample("bucket key refused", GenerateBucketKeyResponse.refused(.timedOut), "0204"),
        Sample(
            "held master keys", HeldMasterKeys(ids: Self.masterKeys),
            "01" + "01000000" + String(repeating: "05", count: 16)),
        Sample(
            "sign link", SignLinkRequest(policies: [Self.policy]),
            "01" + "01000000" + Self.counted(Self.policy.encoded())),
        Sample(
            "signed", SignLinkResponse.signed(queries: ["a=b"]),
            "01" + "01000000" + "03000000613d62"),
        Sample("no link key", SignLinkResponse.noKey, "02"),
        Sample("unsound", SignLinkResponse.invalidPolicy, "03"),
    ]

    private static let masterKeys = [
        MasterKeyID(bytes: [UInt8](repeating: 5, count: MasterKeyID.sizeBytes))
    ].compactMap(\.self)

    private static let sampleBucket = Bucket(
        name: Self.bucket, version: VersionID(rawValue: 5), owner: Self.root,
        created: Timestamp(milliseconds: 6), wrappedKey: [])

    private static func counted(_ bytes: [UInt8]) -> String {
        var writer = ByteWriter()
        writer.writeBytes(bytes)
        return Hex.encode(writer.bytes)
    }

    @Test(arguments: Self.samples)
    func `a message has a stable encoding and round-trips`(sample: Sample) throws {
        #expect(Hex.encode(sample.bytes) == sample.golden)
        #expect(try sample.isSame(sample.bytes))
    }

    @Test(arguments: Self.samples)
    func `a truncated or overlong message is refused`(sample: Sample) {
        for length in 0..<sample.bytes.count {
            #expect(throws: FormatError.self) {
                try sample.read(Array(sample.bytes.prefix(length)))
            }
        }
        #expect(throws: FormatError.trailing(count: 1)) { try sample.read(sample.bytes + [0]) }
    }

    @Test(arguments: Self.samples)
    func `decoding never traps, and what it accepts encodes identically`(sample: Sample) {
        var generator = SeededGenerator(seed: StableHash.of(sample.name.utf8))
        for round in 0..<2_000 {
            var bytes = sample.bytes
            if round % 4 == 3 {
                bytes = (0..<Int.random(in: 0...80, using: &generator)).map { _ in
                    UInt8.random(in: 0...255, using: &generator)
                }
            } else {
                for _ in 0...round % 3 {
                    let place = Int.random(in: 0..<bytes.count, using: &generator)
                    bytes[place] = UInt8.random(in: 0...255, using: &generator)
                }
            }
            do {
                let again = try sample.read(bytes)
                #expect(try sample.read(again) == again)
            } catch { #expect(error is FormatError) }
        }
    }

    @Test func `an unknown version is refused`() {
        for sample in Self.samples
        where sample.name.hasSuffix("request") || sample.name == "propose" {
            #expect(throws: FormatError.unknownVersion(2)) {
                try sample.read([2] + sample.bytes.dropFirst())
            }
        }
    }

    @Test func `more commands than a proposal holds are refused`() {
        let limit = ProposeRequest.maxCommands
        let request = ProposeRequest(
            group: GroupID(1), commands: Array(repeating: [], count: limit + 1))
        #expect(throws: FormatError.tooLarge(field: "commands", size: limit + 1, limit: limit)) {
            try ProposeRequest(decoding: request.encoded)
        }
    }

    @Test func `a key that is not 32 bytes long is refused`() {
        for count in [0, 31, 33] {
            var writer = ByteWriter()
            writer.write(UInt8(1))
            Self.root.encode(into: &writer)
            writer.writeBytes([UInt8](repeating: 1, count: count))
            #expect(throws: FormatError.self) { try SigningKeyResponse(decoding: writer.bytes) }
        }
    }

    @Test(arguments: [
        0, 1, PeerResponse.fittingHeadBytes, PeerResponse.fittingHeadBytes + 1, 1 << 20,
    ])
    func `a message travels in the head while it is small, else in the body`(count: Int) {
        let message = (0..<count).map { UInt8(truncatingIfNeeded: $0) }
        var response = PeerResponse(fitting: message)
        #expect(response.body.isEmpty == (count <= PeerResponse.fittingHeadBytes))
        #expect(response.head.count <= PeerLimits.headLimitBytes)
        #expect(response.fittedMessage == message)
        if !response.body.isEmpty {
            // The transport does not preserve buffer boundaries.
            response.body = [Array(message.prefix(10)), [], Array(message.dropFirst(10))]
            #expect(response.fittedMessage == message)
        }
    }
}
