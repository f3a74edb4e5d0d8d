import Catalog
import CatalogSupport
import OrderedStorage
import Placement
import Primitives
import TestSupport
import Testing
import Wire

@Suite struct CatalogModelTests {
    private let names = ["alpha", "beta", "gamma"].map { bucketName($0) }
    private let keys = ["a", "b", "b/1", "b/2", "c"].map { key($0) }

    @Test(.full, arguments: [1, 3, 4, 6] as [UInt64])
    func `random commands, including duplicates, match the reference model`(
        seed: UInt64
    ) throws {
        var source = RandomOperations(
            buckets: self.names, keys: self.keys, random: SeededGenerator(seed: seed))
        var model = CatalogModel()
        let group = CatalogGroup()
        try group.own(self.names.map(\.slot))
        try group.open(client)
        var sent: [(command: CatalogCommand, result: CommandResult)] = []
        var expiredCount = 0
        for round in 0..<800 {
            group.pass(.milliseconds(source.number(-5...50)))
            var commands: [CatalogCommand] = []
            var repeated: [CommandResult?] = []
            for _ in 0..<source.number(1...6) {
                if source.once(in: 4), !sent.isEmpty {
                    let old = source.one(of: Array(sent.suffix(50)))
                    commands.append(old.command)
                    repeated.append(old.result)
                } else {
                    commands.append(group.command(source.operation(model)))
                    repeated.append(nil)
                }
            }
            let applied = try group.apply(commands)
            for (position, result) in applied.results.enumerated() {
                let command = commands[position]
                if let repeated = repeated[position] {
                    expectEqual(result, repeated)
                    continue
                }
                sent.append((command, result))
                let expected = model.apply(
                    command.operation,
                    as: VersionID(index: group.index, ordinal: position),
                    at: applied.position.time)
                expectEqual(result, expected, "\(command.operation)")
            }
            if round % 5 == 0 { expiredCount += try self.expire(group, &model) }
            if round % 20 == 0 { try self.compare(group, with: model) }
        }
        try self.compare(group, with: model)
        self.expectAllMet(sent.map(\.result))
        #expect(expiredCount > 10)
    }

    /// Empties the group's expiry queue, while the model examines every key.
    private func expire(_ group: CatalogGroup, _ model: inout CatalogModel) throws -> Int {
        while let due = try ExpireRows.due(at: group.reading, in: group.view), !due.rows.isEmpty {
            try group.apply(operation: due)
            try #require(group.index.rawValue < 10_000, "the queue never empties")
        }
        var count = 0
        let time = try group.view.clock().time
        for bucket in self.names {
            for key in self.keys { count += model.expire(key, in: bucket, at: time) }
        }
        return count
    }

    /// Checks that the run covered the rare outcomes.
    private func expectAllMet(_ results: [CommandResult]) {
        #expect(results.contains(CommandResult(PutObject.Outcome.bucketReplaced)))
        #expect(results.contains(CommandResult(DeleteBucket.Outcome.bucketDeleted)))
        #expect(results.contains(CommandResult(CopyObject.Outcome.sourceChanged)))
        #expect(results.contains(CommandResult(AbortUpload.Outcome.uploadAborted)))
        #expect(
            results.contains(CommandResult(DeleteVersion.Outcome.versionDeleted(wasMarker: true))))
        #expect(
            results.contains {
                if case .objectHidden = $0.read(as: DeleteObject.Outcome.self) {
                    true
                } else {
                    false
                }
            })
        #expect(results.contains(CommandResult(AbortUpload.Outcome.noSuchUpload)))
        #expect(results.contains(.refused(.malformed)), "an implicit upload inside an implicit one")
        #expect(
            results.contains {
                if case .uploadChanged = $0.read(as: CompleteUpload.Outcome.self) {
                    true
                } else {
                    false
                }
            })
        #expect(
            results.contains {
                if case .uploadAlreadyCompleted = $0.read(as: CompleteUpload.Outcome.self) {
                    true
                } else {
                    false
                }
            })
        #expect(results.contains { $0.isChunkMarkedForDeletion })
    }

    private func compare(_ group: CatalogGroup, with model: CatalogModel) throws {
        try group.sweep()
        for bucket in self.names {
            let present = try group.view.bucket(bucket)
            expectEqual(present?.owner, model.buckets[bucket]?.owner)
            expectEqual(present?.version, model.buckets[bucket]?.version)
            try self.compareObjects(of: bucket, group, with: model)
            try self.compareVersions(of: bucket, group, with: model)
            try self.compareUploads(of: bucket, group, with: model)
            try self.compareChunks(of: bucket, group, with: model)
        }
        try expectEqual(group.recount(ReferenceSums()).differing, [])
    }

    private func compareObjects(
        of bucket: BucketName, _ group: CatalogGroup, with model: CatalogModel
    ) throws {
        let objects = model.objects[bucket, default: [:]]
        let listed = try group.view.objects(ListObjects(bucket: bucket)).entries
        expectEqual(listed.map(\.key), objects.keys.sorted())
        for object in listed {
            let head = unwrap(try group.view.head(object.key, in: bucket))
            let expected = unwrap(objects[object.key])
            expectEqual(head.etag, expected.tag)
            expectEqual(head.version, expected.version)
            expectEqual(head.sealedFor, model.buckets[bucket]?.version)
            let chunks = try group.chunks(of: head.manifest, in: bucket)
            expectEqual(chunks, model.contents[expected.content])
            expectEqual(head.size, chunks.reduce(0) { $0 + UInt64($1.plainLength) })
        }
    }

    private func compareVersions(
        of bucket: BucketName, _ group: CatalogGroup, with model: CatalogModel
    ) throws {
        var expected: [CatalogModel.Older] = []
        var latest: [VersionName] = []
        for key in self.keys.sorted() {
            let current = (model.objects[bucket]?[key]).map { [CatalogModel.Older.object($0)] }
            let all = (current ?? []) + (model.older[bucket]?[key] ?? [])
            expected += all
            latest += all.prefix(1).map(\.name)
        }
        // Use small pages, so that page boundaries fall everywhere.
        var found: [ListedVersion] = []
        var start = MemberListStart<VersionName>.beginning
        while true {
            let list = ListVersions(bucket: bucket, start: start, limit: 3)
            let page = try group.view.versions(list)
            found += page.entries
            guard let next = page.next else { break }
            start = next
        }
        expectEqual(found.map { VersionName(of: $0.id) }, expected.map(\.name))
        expectEqual(found.filter(\.isLatest).map { VersionName(of: $0.id) }, latest)
        for (listed, older) in zip(found, expected) {
            let version = try group.view.version(older.name, of: listed.key, in: bucket)
            expectEqual(version?.id, listed.id)
            guard case .object(let object) = older, case .object(let head) = version else {
                #expect(version == nil || older.isDeleteMarker)
                continue
            }
            expectEqual(head.etag, object.tag)
            let chunks = try group.chunks(of: head.manifest, in: bucket)
            expectEqual(chunks, model.contents[object.content])
        }
    }

    private func compareUploads(
        of bucket: BucketName, _ group: CatalogGroup, with model: CatalogModel
    ) throws {
        let open = model.uploads.filter { $0.key.bucket == bucket }
        let shown = open.filter { !$0.value.isImplicit }
            .map { (key: $0.value.key, id: $0.key.id) }
            .sorted { ($0.key, $0.id) < ($1.key, $1.id) }
        let listed = try group.view.uploads(ListUploads(bucket: bucket)).entries
        expectEqual(listed.map(\.key), shown.map(\.key))
        expectEqual(listed.map(\.id), shown.map(\.id))
        for (name, upload) in open {
            let page = unwrap(try group.view.parts(of: name, after: nil, limit: 100))
            expectEqual(page.revision, upload.revision)
            expectEqual(page.parts.map(\.number), upload.parts.keys.sorted())
            for part in page.parts {
                expectEqual(part.etag, upload.parts[part.number]?.tag)
                expectEqual(part.size, upload.parts[part.number]?.size)
            }
        }
    }

    private func compareChunks(
        of bucket: BucketName, _ group: CatalogGroup, with model: CatalogModel
    ) throws {
        let references = model.chunkReferences(in: bucket)
        for number in RandomOperations.chunkNumbers {
            let name = chunk(number).name
            let row = try group.view.chunk(name, in: bucket.slot)
            #expect((row?.references ?? 0) == (references[name] ?? 0))
            #expect((row != nil) == (model.chunks[bucket.slot]?[name] != nil))
            switch row?.lifecycle {
            case nil, .referenced: break
            case .unreferenced: expectEqual(row?.references, 0)
            case .markedForDeletion, .authorized, .deleted:
                Issue.record("\(name) was marked for deletion")
            }
        }
    }

    @Test func `the same entries produce byte-identical batches`() throws {
        var source = RandomOperations(
            buckets: self.names, keys: self.keys, random: SeededGenerator(seed: 4))
        let first = CatalogGroup()
        let second = CatalogGroup()
        let streams = (1...20).map { CommandStreamID(UInt64($0)) }
        let adoptions = self.names.map {
            AdoptSlots(slots: SlotRange(first: $0.slot, last: $0.slot), epoch: Epoch(1))
        }
        var model = CatalogModel()
        for commands in [
            adoptions.map { CatalogCommand($0) },
            streams.map { CatalogCommand(OpenCommandStream($0)) },
        ] { try expectEqual(first.apply(commands), second.apply(commands)) }
        for round in 0..<200 {
            let commands = (0..<10).map { position in
                let sequence = 2 << 20 + UInt64(round * 10 + position)
                return CatalogCommand(
                    identity: CommandIdentity(
                        stream: source.one(of: streams),
                        sequence: sequence, firstUnacknowledged: sequence),
                    operation: source.operation(model))
            }
            let clock = Timestamp(milliseconds: Int64(2_000_000 + round * 7_000))
            let one = try first.apply(commands, at: clock)
            try expectEqual(second.apply(commands, at: clock), one)
            for (position, command) in commands.enumerated() {
                _ = model.apply(
                    command.operation,
                    as: VersionID(index: first.index, ordinal: position), at: one.position.time)
            }
        }
    }
}
