import Catalog
import Cryptography
import IORuntime
import ObjectAccess
import Placement
import Primitives
import SimulatedRuntime
import TestSupport
import Testing

@Suite struct UploadTests {
    private struct Upload: Sendable {
        let world: AccessWorld
        let id: UploadID
        let key: ObjectKey
        var bucket: BucketName { get throws { try AccessWorld.bucket } }
        var deadline: Instant { self.world.loop.now + .seconds(20) }

        init(_ world: AccessWorld, _ text: String = "parts") async throws {
            self.world = world
            self.key = try AccessWorld.key(text)
            self.id = try await world.access.openUpload(
                of: self.key, in: try AccessWorld.bucket,
                attributes: ObjectAttributes(contentType: "video/mp4"),
                deadline: world.loop.now + .seconds(20))
        }

        @discardableResult
        func put(_ number: Int, _ bytes: [UInt8]) async throws -> StoredPart {
            try await self.world.access.putPart(
                try #require(PartNumber(number)), of: self.id, of: self.key, in: try self.bucket,
                BytesSource(bytes), declared: DeclaredBody(), on: self.world.loop,
                deadline: self.deadline)
        }

        func complete(
            _ numbers: [Int]? = nil, before: @Sendable () throws -> Void = {}
        ) async throws -> StoredObject {
            let tag = try #require(ObjectETag("whole"))
            return try await self.world.access.completeUpload(
                self.id, of: self.key, in: try self.bucket, on: self.world.loop,
                deadline: self.deadline
            ) { contents in
                try before()
                let chosen =
                    numbers.map { $0.compactMap { PartNumber($0) } }
                    ?? contents.parts.map(\.number)
                return UploadCompletion(parts: chosen, etag: tag)
            }
        }
    }

    @Test func `parts uploaded in any order form one object`() throws {
        let world = try LongBodyTests.world()
        world.run {
            let upload = try await Upload(world)
            let parts = [someBytes(50_000, seed: 1), someBytes(70_001, seed: 2), someBytes(3)]
            for number in [3, 1, 2] {
                let stored = try await upload.put(number, parts[number - 1])
                expectEqual(stored.etag.text, Hex.encode(MD5.hash(parts[number - 1])))
                expectEqual(stored.sizeBytes, UInt64(parts[number - 1].count))
            }
            let completed = try await upload.complete()
            expectEqual(completed.sizeBytes, 120_004)
            try await expectEqual(world.get("parts"), Array(parts.joined()))
            try await expectEqual(world.get("parts", 49_999..<120_003).count, 70_004)
            let head = try await world.access.head(
                upload.key, in: try upload.bucket, deadline: upload.deadline)
            expectEqual(head.attributes.contentType, "video/mp4")
            try await expectEqual(upload.complete(), completed)
        }
    }

    @Test(.ci) func `a part with more chunks than fit in a row is read like any other`() throws {
        let world = try LongBodyTests.world()
        world.run {
            let upload = try await Upload(world)
            let parts = [
                someBytes(100, seed: 1), someBytes(LongBodyTests.rowBytes * 2 + 7, seed: 2),
                someBytes(50_000, seed: 3),
            ]
            for (place, part) in parts.enumerated() { try await upload.put(place + 1, part) }
            // Uploading a part again replaces it, even if it was a large one.
            try await upload.put(2, someBytes(LongBodyTests.rowBytes + 9, seed: 4))
            try await upload.put(2, parts[1])
            let completed = try await upload.complete()
            let whole = Array(parts.joined())
            expectEqual(completed.sizeBytes, UInt64(whole.count))
            try await expectEqual(world.get("parts"), whole)
            for start in [99, 100, LongBodyTests.rowBytes + 50, whole.count - 50_002] {
                let range = UInt64(start)..<UInt64(start + 40_000)
                let part = try await world.get("parts", range)
                expectEqual(part, Array(whole[start..<start + 40_000]))
            }
        }
    }

    @Test func `omitted parts are not in the object`() throws {
        let world = try LongBodyTests.world()
        world.run {
            let upload = try await Upload(world)
            for number in 1...5 {
                try await upload.put(number, someBytes(30_000, seed: UInt64(number)))
            }
            let expected = [1, 3, 5].flatMap { someBytes(30_000, seed: UInt64($0)) }
            _ = try await upload.complete([1, 3, 5])
            try await expectEqual(world.get("parts"), expected)
            try world.cluster.group.sweep()
            try await expectEqual(world.get("parts"), expected)
        }
    }

    @Test func `completion is retried if a part arrives in the meantime`() throws {
        let world = try LongBodyTests.world()
        world.run {
            let upload = try await Upload(world)
            try await upload.put(1, someBytes(10))
            let looks = Counting()
            let completed = try await upload.complete(before: {
                guard looks.next() == 1 else { return }
                let number = try #require(PartNumber(2))
                let head = try world.cluster.group.answer(
                    AnyQuery(BucketQuery(try AccessWorld.bucket)))
                guard let bucket = head.found(by: BucketQuery.self) else { return }
                try world.cluster.group.send(
                    AnyCommand(
                        PutPart(
                            upload: UploadName(bucket: bucket.name, id: upload.id),
                            number: number, size: 0, etag: try #require(ObjectETag("t")),
                            source: .content(
                                ObjectContent(
                                    .chunks([]), placedBy: .none, sealedFor: bucket.version)))))
            })
            expectEqual(looks.count, 2)
            expectEqual(completed.sizeBytes, 10)
        }
    }

    @Test func `listings show uploads and parts, and an aborted upload is gone`() throws {
        let world = try LongBodyTests.world()
        world.run {
            let upload = try await Upload(world)
            for number in [2, 7, 9] { try await upload.put(number, someBytes(100 * number)) }
            let bucket = try upload.bucket
            let uploads = try await world.access.listUploads(
                ListUploads(bucket: bucket), deadline: upload.deadline)
            expectEqual(uploads.entries.map(\.id), [upload.id])
            let first = try await world.access.listParts(
                of: upload.id, in: bucket, limit: 2, deadline: upload.deadline)
            #expect(first.parts.hasMore)
            expectEqual(first.parts.map(\.size), [200, 700])
            let rest = try await world.access.listParts(
                of: upload.id, in: bucket, after: first.parts.last?.number,
                deadline: upload.deadline)
            expectEqual(rest.parts.map(\.number), [PartNumber(9)])
            #expect(!rest.parts.hasMore)
            await #expect(throws: AccessError.noSuchUpload) {
                try await world.access.abortUpload(
                    upload.id, of: try AccessWorld.key("other"), in: bucket,
                    deadline: upload.deadline)
            }
            try await world.access.abortUpload(
                upload.id, of: upload.key, in: bucket, deadline: upload.deadline)
            await #expect(throws: AccessError.noSuchUpload) { try await upload.put(1, [1]) }
            await #expect(throws: AccessError.noSuchUpload) { _ = try await upload.complete() }
            try world.cluster.group.sweep()
            for operation in world.cluster.operations {
                guard let put = operation.command as? PutPart,
                    case .content(let content) = put.source,
                    case .chunks(let chunks) = content.manifest
                else { continue }
                for chunk in chunks {
                    try expectEqual(world.cluster.group.references(to: chunk.name), 0)
                }
            }
        }
    }
}

/// Counts calls. It is `@unchecked Sendable` because only the simulator's thread touches it.
final class Counting: @unchecked Sendable {
    private(set) var count = 0
    func next() -> Int {
        self.count += 1
        return self.count
    }
}
