import CachePolicy
import Catalog
import ClusterClient
import PeerTransport
import Primitives
import Signing
import TestSupport
import Testing
import Wire

@Suite struct MetaCallFormatTests {
    /// A message, its bytes and its decoder.
    struct Sample: Sendable, CustomStringConvertible {
        let name: String
        let bytes: [UInt8]
        let read: @Sendable ([UInt8]) throws -> [UInt8]
        let isSame: @Sendable ([UInt8]) throws -> Bool
        var description: String { self.name }

        init<Message: WireMessage & Equatable>(_ name: String, _ message: Message) {
            self.name = name
            self.bytes = message.encoded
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
    private static let policy = SignedURLPolicy(
        id: SignedURLID(1), keyID: URLKeyID(2), methods: .read,
        path: .exact(Array("photos/a".utf8)),
        notBeforeSeconds: 3, expirySeconds: 4,
        epochs: URLEpochs(bucket: Epoch(5), creator: Epoch(6))
    )

    private static func unwrap<Value>(_ value: Value?) -> Value {
        guard let value else { brokenInvariant("the sample is well formed") }
        return value
    }

    static let samples: [Sample] = [
        Sample("propose", ProposeRequest(group: GroupID(2), encoded: [[1, 2], []])),
        Sample(
            "propose with a deadline",
            ProposeRequest(group: GroupID(2), encoded: [], deadline: Timestamp(milliseconds: 5))),
        Sample(
            "applied",
            LeaderResponse.answer(
                AppliedCommands(
                    at: LogIndex(9),
                    results: [bucketCreated, CommandResult(CopyObject.Outcome.noSuchKey)]))),
        Sample("propose refused", ProposeResponse.refused(.notLeader(hint: NodeID(3)))),
        Sample("no hint", GroupRefusal.notLeader(hint: nil)),
        Sample("overloaded", GroupRefusal.overloaded),
        Sample("busy", GroupRefusal.busy),
        Sample("no such group", GroupRefusal.noSuchGroup),
        Sample("too late", GroupRefusal.timedOut),
        Sample("slot elsewhere", GroupRefusal.slotNotOwned),
        Sample(
            "query",
            QueryRequest(group: GroupID(1), freshness: .local, query: AnyQuery(GroupTableQuery()))),
        Sample("answer", LeaderResponse.answer(QueryAnswer(.absent, applied: LogIndex(4)))),
        Sample("follow", FollowRequest(group: GroupID(1), after: LogIndex(4))),
        Sample("invalidations", FollowResponse.invalidations(.reset(LogIndex(4)))),
        Sample("nothing new", FollowResponse.nothing),
        Sample("follow refused", FollowResponse.refused(.noSuchGroup)),
        Sample("read index request", ReadIndexRequest(group: GroupID(1), replica: NodeID(2))),
        Sample("shared proposals", SharedProposals(messages: [[1, 2], [3]])),
        Sample("split", GroupRefusal.split),
        Sample("read index", LeaderResponse.answer(LogIndex(4))),
        Sample(
            "signing key request",
            SigningKeyRequest(
                group: GroupID(1), accessKey: Self.key,
                scope: SigV4Scope(day: "20260101", region: "eu"))),
        Sample(
            "signing key",
            SigningKeyResponse.found(Self.accessKey, SigV4SigningKey(derived: keyBytes))),
        Sample("signing key absent", SigningKeyResponse.absent),
        Sample(
            "signature proof request",
            SigV2CheckRequest(
                group: GroupID(1), accessKey: Self.key, text: [7], signature: [8, 9])),
        Sample("signature holds", SigV2CheckResult.valid(Self.accessKey)),
        Sample("signature differs", SigV2CheckResult.invalid),
        Sample("signature of no key", SigV2CheckResult.unknownKey),
        Sample("bucket key request", BucketKeyRequest(group: GroupID(1), bucket: Self.bucket)),
        Sample("bucket key", BucketKeyResponse.found(Self.sampleBucket, key: keyBytes)),
        Sample("no such bucket", BucketKeyResponse.noSuchBucket),
        Sample("make bucket key", GenerateBucketKeyRequest(bucket: Self.bucket)),
        Sample("wrapped key", WrappedKey(bytes: [1, 2, 3])),
        Sample("held master keys", HeldMasterKeys(ids: Self.masterKeys)),
        Sample("sign link", SignURLRequest(policies: [Self.policy])),
        Sample("signed", SignURLResponse.signed(queries: ["a=b"])),
        Sample("no URL signing key", SignURLResponse.noKey),
        Sample("unsound", SignURLResponse.invalidPolicy),
    ]

    private static let masterKeys = [
        MasterKeyID(bytes: [UInt8](repeating: 5, count: MasterKeyID.sizeBytes))
    ].compactMap(\.self)

    private static let sampleBucket = Bucket(
        name: Self.bucket, version: VersionID(rawValue: 5), owner: Self.root,
        created: Timestamp(milliseconds: 6), wrappedKey: [])

    @Test(arguments: Self.samples)
    func `a message round-trips`(sample: Sample) throws {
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

    @Test(.ci, arguments: Self.samples)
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
            #expect(throws: FormatError.unknownVersion(9)) {
                try sample.read([9] + sample.bytes.dropFirst())
            }
        }
    }

    @Test func `more commands than a proposal holds are refused`() {
        let limit = ProposeRequest.maxCommands
        let request = ProposeRequest(
            group: GroupID(1), encoded: Array(repeating: [], count: limit + 1))
        #expect(throws: FormatError.tooLarge(field: "commands", size: limit + 1, limit: limit)) {
            try ProposeRequest(decoding: request.encoded)
        }
    }

    @Test func `a key that is not 32 bytes long is refused`() {
        for count in [0, 31, 33] {
            let key = [UInt8](repeating: 1, count: count)
            let signing = SigningKeyResponse.found(Self.accessKey, SigV4SigningKey(derived: key))
            #expect(throws: FormatError.self) { try SigningKeyResponse(decoding: signing.encoded) }
            let bucket = BucketKeyResponse.found(Self.sampleBucket, key: key)
            #expect(throws: FormatError.self) { try BucketKeyResponse(decoding: bucket.encoded) }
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
