import Catalog
import ClusterClient
import Cryptography
import IORuntime
import ObjectAccess
import Placement
import Primitives
import Telemetry
import TestSupport
import Testing

struct PutTests {
    private static let chunk = AccessWorld.chunkBytes

    @Test func `a body of any length round-trips`() throws {
        let world = try AccessWorld()
        let lengths = [
            0, 1, 999, 1000, 1001, 65_535, 65_536, 65_537, Self.chunk - 1, Self.chunk,
            Self.chunk + 1, 2 * Self.chunk, 3 * Self.chunk + 77,
        ]
        world.run {
            for length in lengths {
                let body = someBytes(length)
                let stored = try await world.put("k\(length)", body)
                expectEqual(stored.sizeBytes, UInt64(length))
                expectEqual(stored.etag.text, Hex.encode(MD5.hash(body)))
                let isSame = try await world.get("k\(length)") == body
                #expect(isSame, "\(length) bytes")
                guard let manifest = world.cluster.commits.last?.content.manifest else {
                    Issue.record("no content was committed")
                    return
                }
                switch manifest {
                case .inline: #expect(length <= 1000)
                case .chunks(let chunks):
                    #expect(length > 1000)
                    let sizes = chunks.map { Int($0.plainLength) }
                    expectEqual(sizes.count, (length + Self.chunk - 1) / Self.chunk)
                    expectEqual(sizes.reduce(0, +), length)
                    #expect(chunks.allSatisfy { $0.holders.count == 3 })
                case .parts: Issue.record("a plain put has no parts")
                }
            }
            #expect(world.cluster.holdersAtCommit.joined().allSatisfy { $0 == 3 })
        }
    }

    @Test(arguments: [900, 400_000])
    func `text is stored smaller with compression, and reads the same either way`(
        length: Int
    ) throws {
        for isCompressing in [true, false] {
            var settings = AccessWorld.small
            settings.isCompressing = isCompressing
            let world = try AccessWorld(seed: 1, settings)
            world.run {
                let body = Bodies.text(length)
                _ = try await world.put("k", body)
                let isSame = try await world.get("k") == body
                #expect(isSame)
                let part = try await world.get("k", UInt64(length - 300)..<UInt64(length - 100))
                expectEqual(part, Array(body[length - 300..<length - 100]))
                let saved = Int(world.access.counters.writes.bytesSaved.value)
                expectEqual((saved > length / 3), isCompressing)
                expectEqual((saved == 0), !isCompressing)
                switch world.cluster.commits[0].content.manifest {
                case .inline(_, let sealed):
                    expectEqual(sealed.count, length + FrameCodec.tagBytes - saved)
                case .chunks(let chunks):
                    let sealed = chunks.reduce(0) { $0 + Int($1.sealedLength) }
                    // Two chunks of three frames each, and one of two.
                    expectEqual(sealed, length + 8 * FrameCodec.tagBytes - saved)
                case .parts: Issue.record("a plain put has no parts")
                }
            }
        }
    }

    @Test(arguments: [StoreBehavior.full, .unreachable, .slow(.seconds(30))])
    func `a stand-in takes the copy of a failing home and is listed in the manifest`(
        behavior: StoreBehavior
    ) throws {
        let world = try AccessWorld()
        world.cluster.behaviors[NodeID(2)] = behavior
        world.run {
            let body = someBytes(4 * Self.chunk)
            _ = try await world.put("k", body)
            #expect(world.cluster.holdersAtCommit.joined().allSatisfy { $0 >= 3 })
            guard case .chunks(let chunks) = world.cluster.commits[0].content.manifest else {
                Issue.record("no chunks were committed")
                return
            }
            for chunk in chunks {
                let homes = world.cluster.layout.homes(of: chunk.name)
                let holders = world.cluster.holders(of: chunk.name)
                let strangers = holders.filter { !homes.contains($0) }
                expectEqual(chunk.holders.filter { !homes.contains($0) }, strangers)
                #expect(chunk.holders.count >= 3 && Set(chunk.holders).isSubset(of: holders))
                #expect(strangers.isEmpty != homes.contains(NodeID(2)))
            }
            #expect(world.access.counters.stores.handoffWrites.value > 0)
            let isSame = try await world.get("k") == body
            #expect(isSame)
        }
    }

    @Test func `a store that was late is not waited for again right away`() throws {
        let world = try AccessWorld()
        world.cluster.behaviors[NodeID(2)] = .slow(.seconds(30))
        world.run {
            _ = try await world.put("first", someBytes(4 * Self.chunk))
            let begun = world.loop.now
            _ = try await world.put("second", someBytes(8 * Self.chunk))
            #expect(world.loop.now - begun < .milliseconds(90))
        }
    }

    @Test func `fast small chunks don't make a large chunk seem late`() throws {
        var settings = AccessWorld.small
        settings.chunkBytes = 3 << 20
        let world = try AccessWorld(settings)
        for node in FakeCluster.nodes {
            world.cluster.behaviors[node] = .throttled(bytesPerSecond: 5 << 20)
        }
        world.run {
            for number in 0..<50 { _ = try await world.put("small\(number)", someBytes(10_000)) }
            _ = try await world.put("large", someBytes(6 << 20))
            expectEqual(world.access.counters.stores.handoffWrites.value, 0)
            world.cluster.behaviors[NodeID(2)] = .slow(.seconds(30))
            for number in 0..<20 { _ = try await world.put("late\(number)", someBytes(10_000)) }
            #expect(world.access.counters.stores.handoffWrites.value > 0)
        }
    }

    @Test func `with fewer than three stores a put fails and commits nothing`() throws {
        let world = try AccessWorld()
        for node in 1...3 { world.cluster.behaviors[NodeID(UInt32(node))] = .unreachable }
        world.run {
            do {
                _ = try await world.put("k", someBytes(5 * Self.chunk))
                Issue.record("it was stored")
            } catch AccessError.unavailable {}
            #expect(world.cluster.commits.isEmpty)
        }
    }

    @Test(arguments: [10, 500, 100_000, 400_000])
    func `a source that fails in the middle leaves nothing committed`(length: Int) throws {
        let world = try AccessWorld()
        world.run {
            await #expect(throws: BodyError.truncated) {
                _ = try await world.put(
                    "k", FaultySource(someBytes(length), error: .truncated))
            }
            #expect(world.cluster.commits.isEmpty)
        }
    }

    @Test func `failed uploads release their memory`() throws {
        var settings = AccessWorld.small
        settings.intakeBudgetBytes = 3 << 20
        let world = try AccessWorld(settings)
        world.run {
            for node in FakeCluster.nodes { world.cluster.behaviors[node] = .full }
            for round in 0..<12 {
                await #expect(throws: AccessError.self) {
                    _ = try await world.put("k", someBytes(Self.chunk * (1 + round % 5)))
                }
                await #expect(throws: BodyError.tooSlow) {
                    _ = try await world.put(
                        "k", FaultySource(someBytes(Self.chunk), error: .tooSlow))
                }
            }
            for node in FakeCluster.nodes { world.cluster.behaviors[node] = .healthy }
            _ = try await world.put("k", someBytes(5 * Self.chunk))
        }
    }

    @Test func `nothing is committed unless the declared size and digests match`() throws {
        let world = try AccessWorld()
        let body = someBytes(2 * Self.chunk)
        let crc = withUnsafeBytes(of: CRC32C.of(body).bigEndian) { Array($0) }
        world.run {
            let wrong: [(DeclaredBody, AccessError)] = [
                (DeclaredBody(sizeBytes: 5), .bodyIncomplete),
                (DeclaredBody(sizeBytes: UInt64(body.count) + 1), .bodyIncomplete),
                (DeclaredBody(sha256: [UInt8](repeating: 0, count: 32)), .bodyMismatch(.sha256)),
                (DeclaredBody(md5: [UInt8](repeating: 0, count: 16)), .bodyMismatch(.md5)),
                (DeclaredBody(crc32: [0, 0, 0, 0]), .bodyMismatch(.crc32)),
                (DeclaredBody(crc32c: [0, 0, 0, 0]), .bodyMismatch(.crc32c)),
            ]
            for (declared, error) in wrong {
                await #expect(throws: error) { _ = try await world.put("k", body, declared) }
            }
            #expect(world.cluster.commits.isEmpty)
            let right = DeclaredBody(
                sizeBytes: UInt64(body.count), sha256: SHA256.hash(body), md5: MD5.hash(body),
                crc32c: crc)
            let stored = try await world.put("k", body, right)
            expectEqual(stored.checksums, [ObjectChecksum(algorithm: .crc32c, value: crc)])
        }
    }

    @Test func `a body without a declared length is refused once it exceeds the limit`() throws {
        var settings = AccessWorld.small
        settings.maxBodyBytes = 200_000
        let world = try AccessWorld(settings)
        world.run {
            await #expect(throws: AccessError.bodyTooLarge(limitBytes: 200_000)) {
                _ = try await world.put(
                    "k", FaultySource(someBytes(900_000), error: .malformed("read too far")))
            }
            _ = try await world.put("k", someBytes(200_000))
        }
    }

    /// A chunk's memory grows to 16, 64, 320 and then 1,344 KiB. The senders pause before each
    /// read, so that a chunk is stored, and its memory is free again, before the next one grows.
    @Test(arguments: [
        (3, 1 << 20, [327_680, 327_680, 144_640]), (1, 128 << 10, [65_536, 65_536, 18_928]),
        (1, 32 << 10, [16_384, 16_384, 7_232]),
    ])
    func `under memory pressure chunks end at a frame boundary, if they have memory for a frame`(
        uploads: Int, budgetBytes: Int, chunkSizes: [Int]
    ) throws {
        var settings = ObjectAccessSettings()
        settings.intakeBudgetBytes = budgetBytes
        let world = try AccessWorld(settings)
        let body = someBytes(chunkSizes.reduce(0, +))
        world.run {
            try await withThrowingTaskGroup(of: Void.self) { group in
                for number in 0..<uploads {
                    group.addTask {
                        let source = DrippingSource(
                            body, dripBytes: body.count, every: .milliseconds(100), on: world.loop)
                        _ = try await world.put("k\(number)", source)
                    }
                }
                try await group.waitForAll()
            }
            for number in 0..<uploads {
                let isSame = try await world.get("k\(number)") == body
                #expect(isSame)
            }
            let stored = world.cluster.commits.map { commit -> [Int] in
                guard case .chunks(let chunks) = commit.content.manifest else { return [] }
                return chunks.map { Int($0.plainLength) }
            }
            expectEqual(stored, Array(repeating: chunkSizes, count: uploads))
        }
    }

    @Test func `a commit whose response is lost has an unknown outcome`() throws {
        let world = try AccessWorld()
        world.cluster.losesAnswersOfCommits = true
        world.run {
            do {
                _ = try await world.put("k", someBytes(10))
                Issue.record("the put was acknowledged")
            } catch AccessError.outcomeUnknown {}
        }
    }
}
