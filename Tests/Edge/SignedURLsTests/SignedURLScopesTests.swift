import Catalog
import ClusterClient
import Gateway
import IORuntime
import ObjectAccess
import Primitives
import SignedURLs
import SimulatedRuntime
import Synchronization
import Testing

struct SignedURLScopesTests {
    /// Fake metadata for one bucket. It can be unavailable, and counts the lists that it returns.
    private final class Metadata: SignedURLScopeSource {
        struct State {
            var bucket: Bucket?
            var revoked: [RevokedURL] = []
            var isSilent = false
            var listsAsked = 0
        }
        let state: Mutex<State>
        let loop: any EventLoop

        init(_ bucket: Bucket?, _ loop: any EventLoop) {
            self.state = Mutex(State(bucket: bucket))
            self.loop = loop
        }

        func currentBucket(_ name: BucketName, deadline: Instant) async throws -> Bucket {
            try await self.answer(by: deadline)
            guard let bucket = self.state.withLock(\.bucket) else {
                throw AccessError.noSuchBucket(name)
            }
            return bucket
        }

        func revokedURLs(of bucket: BucketName, deadline: Instant) async throws -> RevokedURLs? {
            try await self.answer(by: deadline)
            return self.state.withLock { state in
                state.listsAsked += 1
                return state.bucket.map {
                    RevokedURLs(revocations: $0.revocations, revoked: state.revoked)
                }
            }
        }

        func user(_ owner: OwnerID, deadline: Instant) -> User? { nil }

        private func answer(by deadline: Instant) async throws {
            guard self.state.withLock(\.isSilent) else { return }
            do { try await self.loop.sleep(for: deadline - self.loop.now) } catch {}
            throw ClusterError.unavailable("no answer before the deadline")
        }

        /// Revokes signed URLs as a command with this version would.
        func revoke(_ numbers: [UInt64], version: UInt64) {
            self.state.withLock { state in
                state.revoked = numbers.map { RevokedURL(expirySeconds: 9_999, number: $0) }
                state.bucket = state.bucket.map { bucket in
                    SignedURLScopesTests.bucket(
                        URLRevocationState(
                            epoch: bucket.revocations.epoch, revision: VersionID(position: version),
                            revokedCount: UInt32(numbers.count)))
                }
            }
        }
    }

    private static let name: BucketName = {
        guard let name = BucketName("photos") else { brokenInvariant("a name of a bucket") }
        return name
    }()

    fileprivate static func bucket(
        _ revocations: URLRevocationState? = nil, owner: String = "ann"
    ) -> Bucket {
        guard let owner = OwnerID(owner) else { brokenInvariant("a name of an owner") }
        return Bucket(
            name: Self.name, version: VersionID(position: 1 << 16), owner: owner,
            created: Timestamp(milliseconds: 0), wrappedKey: [], revocations: revocations)
    }

    private func run(
        _ work: @escaping @Sendable (Metadata, SignedURLScopes, any EventLoop) async throws -> Void
    ) {
        let simulator = Simulator(seed: 1)
        let environment = simulator.makeNode("edge", host: "10.0.0.1").environment
        let loop = environment.simulatedLoops[0]
        let metadata = Metadata(Self.bucket(), loop)
        let scopes = SignedURLScopes(environment: environment, source: metadata)
        simulator.spawn("work", on: loop) {
            do { try await work(metadata, scopes, loop) } catch { Issue.record(error) }
        }
        #expect(simulator.run(for: .seconds(60)).ending == .finished)
        simulator.discard()
    }

    @Test func `the revocation list is fetched only when its revision changes`() {
        self.run { metadata, scopes, loop in
            func scope() async throws -> SignedURLScope {
                try await scopes.scope(of: Self.name, deadline: loop.now + .seconds(30))
            }
            var found = try await scope()
            #expect(found.revoked.isEmpty)
            #expect(metadata.state.withLock(\.listsAsked) == 0)
            metadata.revoke([7], version: 5 << 16)
            try await loop.sleep(for: .seconds(1))
            for _ in 0..<10 {
                found = try await scope()
                #expect(found.revoked == [7])
            }
            #expect(metadata.state.withLock(\.listsAsked) == 1)
            metadata.revoke([7, 8], version: 6 << 16)
            try await loop.sleep(for: .seconds(1))
            found = try await scope()
            #expect(found.revoked == [7, 8])
            #expect(metadata.state.withLock(\.listsAsked) == 2)
        }
    }

    @Test func `another owner's buckets don't evict a revocation list`() {
        self.run { metadata, scopes, loop in
            let deadline = loop.now + .seconds(30)
            metadata.revoke([7], version: 5 << 16)
            _ = try await scopes.scope(of: Self.name, deadline: deadline)
            let own = metadata.state.withLock(\.bucket)
            metadata.state.withLock { $0.bucket = Self.bucket(own?.revocations, owner: "eve") }
            for name in (0..<300).compactMap({ BucketName("flood-\($0)") }) {
                _ = try await scopes.scope(of: name, deadline: deadline)
            }
            metadata.state.withLock { $0.bucket = own }
            try await loop.sleep(for: .seconds(2))
            _ = try await scopes.scope(of: Self.name, deadline: deadline)
            #expect(metadata.state.withLock(\.listsAsked) == 301)
        }
    }

    @Test func `a stale scope is used briefly while metadata is unavailable`() {
        self.run { metadata, scopes, loop in
            _ = try await scopes.scope(of: Self.name, deadline: loop.now + .seconds(30))
            let heard = loop.now
            metadata.state.withLock { $0.isSilent = true }
            var lastAnswer = heard
            while loop.now - heard < .seconds(10) {
                do {
                    let began = loop.now
                    _ = try await scopes.scope(of: Self.name, deadline: began + .seconds(30))
                    #expect(loop.now - began <= MetadataOutage.timeout)
                    lastAnswer = loop.now
                } catch {
                    #expect(error as? ClusterError == .unavailable("no answer before the deadline"))
                }
                try await loop.sleep(for: .milliseconds(100))
            }
            #expect(lastAnswer > heard)
            #expect(lastAnswer - heard <= SignedURLScopes.maxStaleAge)
        }
    }

    @Test func `a deleted bucket has no scope, even if one was cached`() {
        self.run { metadata, scopes, loop in
            _ = try await scopes.scope(of: Self.name, deadline: loop.now + .seconds(30))
            metadata.state.withLock { $0.bucket = nil }
            try await loop.sleep(for: .seconds(1))
            await #expect(throws: AccessError.noSuchBucket(Self.name)) {
                try await scopes.scope(of: Self.name, deadline: loop.now + .seconds(30))
            }
        }
    }

    @Test(
        arguments: [
            ("", SignedURLOperation.create), ("expires-in=60", .create),
            ("revoke=link", .revokeURL),
            ("hf-policy=AA&revoke=all", .revokeAll), ("%72evoke=link", .revokeURL),
            ("check=link", .check),
            (
                "revoke=signed&number=ff&until=9",
                .revokeSigned(RevokedURL(expirySeconds: 9, number: 255))
            ),
            ("revoke=", nil), ("revoke", nil), ("revoke=link&revoke=all", nil), ("revoke=key", nil),
            ("check=all", nil), ("check=link&revoke=link", nil), ("revoke=signed", nil),
            ("revoke=signed&number=x&until=9", nil), ("revoke=signed&number=1&until=", nil),
        ] as [(String, SignedURLOperation?)])
    func `a POST's query selects creating, revoking or checking signed URLs`(
        query: String, expected: SignedURLOperation?
    ) {
        let read: SignedURLOperation?
        do {
            read = try SignedURLOperation(rawQuery: Array(query.utf8)[...])
        } catch {
            #expect(Refusal(of: error).kind == .invalidArgument)
            read = nil
        }
        #expect(read == expected)
    }
}
