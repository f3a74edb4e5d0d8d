import Catalog
import Cryptography
import IORuntime
@_spi(Unrestricted) import ObjectAccess
import Primitives
import TestSupport
import Testing

/// Small bodies that share their calls to the stores.
struct ChunkBatchTests {
    private static let bodies = (0..<40).map { someBytes(2_000 + 100 * $0, seed: UInt64($0)) }

    /// Writes bodies, and returns each one's chunks, or `nil` if it failed.
    private static func write(
        _ contents: [[UInt8]], corrupting wrong: Int? = nil, in world: AccessWorld
    ) async throws -> [[ChunkReference]?] {
        let bodies = contents.enumerated().map { index, bytes -> BodyWriter.BufferedBody in
            let md5 = MD5.hash(index == wrong ? bytes + [0] : bytes)
            return (bytes, DeclaredBody(sizeBytes: UInt64(bytes.count), md5: md5))
        }
        let deadline = world.loop.now + .seconds(20)
        let bucket = try await world.access.buckets.open(try AccessWorld.bucket, deadline: deadline)
        let destination = BodyDestination(key: try AccessWorld.key("k"), bucket: bucket)
        let results = try await world.access.bodies.write(
            all: bodies, for: destination, on: world.loop, deadline: deadline)
        expectEqual(world.access.bodies.heldBytes, 0)
        return results.map { result -> [ChunkReference]? in
            guard case .success(let body) = result, case .row(let row) = body.content else {
                return nil
            }
            guard case .chunks(let chunks) = row.content(in: bucket).manifest else { return [] }
            return chunks
        }
    }

    private static func store(in world: AccessWorld) async throws -> [FoundObject?] {
        var objects: [FoundObject?] = []
        for (index, body) in Self.bodies.enumerated() {
            _ = try await world.put("\(index)", body)
            let query = ObjectQuery(
                try AccessWorld.key("\(index)"), in: try AccessWorld.bucket, withManifest: true)
            let deadline = world.access.callDeadline
            objects.append(try await world.access.metadata.query(query, deadline: deadline).found)
        }
        return objects
    }

    private static func read(
        _ objects: [FoundObject?], in world: AccessWorld
    ) async throws -> [[UInt8]?] {
        let bucket = try AccessWorld.bucket
        let results = await world.access.read(small: objects, in: bucket, on: world.loop)
        expectEqual(world.access.slices.budget.held, 0)
        return results.map { result -> [UInt8]? in
            guard case .success(let bytes)? = result else { return nil }
            return bytes
        }
    }

    @Test(arguments: [
        StoreBehavior.healthy, .full, .overloaded, .unreachable, .slow(.seconds(60)), .failsFirst,
    ])
    func `every chunk gets three copies, whatever one store does`(behavior: StoreBehavior) throws {
        let world = try AccessWorld()
        world.cluster.behaviors[NodeID(2)] = behavior
        world.run {
            let began = world.loop.now
            let written = try await Self.write(Self.bodies, in: world)
            let chunks = written.compactMap { $0?.first }
            expectEqual(chunks.count, Self.bodies.count)
            for chunk in chunks {
                let actual = world.cluster.holders(of: chunk.name)
                let isDurable = chunk.holders.allSatisfy { actual.contains($0) }
                #expect(chunk.holders.count == 3 && isDurable)
            }
            #expect(world.loop.now - began < .seconds(5))
            let calls = world.cluster.storeCalls.sorted()
            if behavior == .healthy { expectEqual(calls, FakeCluster.nodes) }
            #expect(calls.count <= 13)
        }
    }

    @Test func `a body with a wrong checksum fails alone, and reaches no store`() throws {
        let world = try AccessWorld()
        world.run {
            let contents: [[UInt8]] = [[], Self.bodies[0], Self.bodies[1], someBytes(200_000)]
            let counts = try await Self.write(contents, corrupting: 1, in: world).map { $0?.count }
            expectEqual(counts, [0, nil, 1, 2])
            let copies = world.cluster.copies.values.reduce(0) { $0 + $1.count }
            expectEqual(copies, 9)
        }
    }

    @Test func `full stores fail every chunk, but no inline body`() throws {
        let world = try AccessWorld()
        for node in FakeCluster.nodes.prefix(3) { world.cluster.behaviors[node] = .full }
        world.run {
            let contents: [[UInt8]] = [Self.bodies[0], [1], Self.bodies[1]]
            let counts = try await Self.write(contents, in: world).map { $0?.count }
            expectEqual(counts, [nil, 0, nil])
        }
    }

    @Test(arguments: [StoreBehavior.healthy, .corrupt, .empty, .unreachable, .slow(.seconds(60))])
    func `every chunk is read, whatever one store does`(behavior: StoreBehavior) throws {
        let world = try AccessWorld()
        world.run {
            let objects = try await Self.store(in: world)
            world.cluster.behaviors[NodeID(1)] = behavior
            let (before, began) = (world.cluster.storeCalls.count, world.loop.now)
            let contents = try await Self.read(objects, in: world)
            let isSame = contents == Self.bodies.map { Optional($0) }
            #expect(isSame)
            #expect(world.loop.now - began < .seconds(2))
            let calls = Array(world.cluster.storeCalls[before...])
            if behavior == .healthy { expectEqual(calls.count, Set(calls).count) }
            #expect(calls.count <= 9)
        }
    }

    @Test func `a slow batch replaces the copies that it has lost meanwhile`() throws {
        let world = try AccessWorld()
        let cluster = world.cluster
        for node in FakeCluster.nodes {
            cluster.behaviors[node] = .throttled(bytesPerSecond: 50_000)
        }
        world.run {
            world.loop.spawn {
                do { try await world.loop.sleep(for: .seconds(1)) } catch { Issue.record(error) }
                cluster.wipe([NodeID(1), NodeID(3)])
            }
            let large = (0..<3).map { someBytes(300_000, seed: UInt64($0)) }
            let written = try await Self.write(Self.bodies.prefix(4) + large, in: world)
            for chunks in written {
                for chunk in try #require(chunks) {
                    #expect(Set(chunk.holders).isSubset(of: cluster.holders(of: chunk.name)))
                }
            }
        }
    }

    @Test func `a lost chunk fails alone`() throws {
        let world = try AccessWorld()
        world.run {
            let objects = try await Self.store(in: world)
            guard case .chunks(let chunks)? = objects[7]?.manifest else {
                Issue.record("the body is inline")
                return
            }
            world.cluster.lose(chunks[0].name)
            let contents = try await Self.read(objects, in: world)
            let wrong = contents.indices.filter { contents[$0] != Self.bodies[$0] }
            expectEqual(wrong, [7])
        }
    }

    @Test func `chunks that have moved are found by their rows`() throws {
        let world = try AccessWorld()
        world.run {
            let objects = try await Self.store(in: world)
            try world.cluster.moveCopies(to: [NodeID(5)])
            let contents = try await Self.read(objects, in: world)
            let isSame = contents == Self.bodies.map { Optional($0) }
            #expect(isSame)
        }
    }
}
