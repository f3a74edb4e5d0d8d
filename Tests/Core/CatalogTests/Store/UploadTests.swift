import Catalog
import CatalogSupport
import OrderedStorage
import Placement
import Primitives
import TestSupport
import Testing
import Wire

@Suite struct UploadTests {
    // Fixtures.

    static let upload = UploadName(bucket: photos, id: UploadID(VersionID(position: 262_144)))
    static let unreferenced = UnreferencedManifest(
        unreferenced: Timestamp(milliseconds: 3), bucket: photos, manifest: ManifestID(rawValue: 4))
    static let opened = Upload(
        id: UploadID(rawValue: 5), key: key("u"), sealedFor: VersionID(rawValue: 6),
        opened: Timestamp(milliseconds: 7), attributes: ObjectAttributes(contentType: "t"),
        checksum: UploadChecksum(algorithm: .crc32, kind: .fullObject), isImplicit: false)
    static let progress = UploadProgress(revision: 8, touched: Timestamp(milliseconds: 9))
    static let completed = CompletedUpload(
        key: key("u"), version: VersionID(rawValue: 1), completed: Timestamp(milliseconds: 2),
        size: 3, etag: tag("e"), sha256: nil, checksums: [])
    static let parts = [
        part(2, .chunks([chunk(1)])),
        part(7, .manifest(ManifestID(rawValue: 3))),
    ]

    static func part(_ number: Int, _ content: PartContent) -> ManifestPart {
        ManifestPart(
            number: unwrap(PartNumber(number)), size: 100, etag: tag("p"), sha256: nil,
            checksums: [], modified: Timestamp(milliseconds: 5), content: content)
    }

    static func table(_ parts: [(Int, UInt64)]) -> PartTable {
        var table = PartTable()
        for (number, size) in parts {
            invariant(
                table.append(unwrap(PartNumber(number)), sizeBytes: size), "parts ascend")
        }
        return table
    }

    static func set(_ numbers: [Int]) -> PartSet {
        var set = PartSet()
        for number in numbers {
            invariant(set.append(unwrap(PartNumber(number))), "parts ascend")
        }
        return set
    }

    static func putPart(
        _ upload: UploadName, _ number: Int, _ chunks: [ChunkReference], tag name: String = "p"
    ) -> PutPart {
        PutPart(
            upload: upload, number: unwrap(PartNumber(number)),
            size: chunks.reduce(0) { $0 + UInt64($1.plainLength) }, etag: tag(name),
            source: .content(
                ObjectContent(
                    .chunks(chunks), placedBy: LayoutVersion(1), sealedFor: photosVersion,
                    oldestSealed: neverStale)))
    }

    private func open(
        _ group: CatalogGroup, _ text: String = "big", isImplicit: Bool = false
    ) throws -> UploadName {
        let open = OpenUpload(
            bucket: photos, key: key(text), sealedFor: photosVersion,
            attributes: ObjectAttributes(contentType: "video/mp4"), isImplicit: isImplicit)
        let opened = try group.send(open)?.read(as: OpenUpload.Outcome.self)
        guard case .uploadOpened(let id) = opened else {
            Issue.record("an upload was not opened")
            return Self.upload
        }
        return UploadName(bucket: photos, id: id)
    }

    private func complete(
        _ name: UploadName, _ text: String = "big", revision: UInt64, _ parts: [(Int, UInt64)],
        leftOut: [Int] = [], if precondition: ObjectPrecondition = .none
    ) -> CompleteUpload {
        CompleteUpload(
            upload: name, key: key(text), revision: revision, parts: Self.table(parts),
            leftOut: Self.set(leftOut), etag: tag("whole"), precondition: precondition)
    }

    private func references(_ group: CatalogGroup, _ number: UInt64) throws -> UInt64? {
        try group.view.chunk(chunk(number).name, in: photos.slot)?.references
    }

    // Tests.

    @Test
    func `parts in any order become an object, with the attributes the upload was opened with`()
        throws
    {
        let group = try CatalogGroup.withBucket()
        let name = try self.open(group)
        try group.send(Self.putPart(name, 2, [chunk(3)]))
        try group.send(Self.putPart(name, 1, [chunk(1), chunk(2)]))
        try expectNil(group.view.head(key("big"), in: photos))

        let result = try group.send(self.complete(name, revision: 2, [(1, 200), (2, 100)]))
        let version = VersionID(index: group.index, ordinal: 0)
        expectEqual(result, CommandResult(CompleteUpload.Outcome.stored(version, at: group.time)))
        let head = unwrap(try group.view.head(key("big"), in: photos))
        expectEqual(head.size, 300)
        expectEqual(head.attributes.contentType, "video/mp4")
        expectEqual(head.etag, tag("whole"))
        try expectEqual(
            group.chunks(of: head.manifest, in: photos), [chunk(1), chunk(2), chunk(3)])
        #expect(try group.view.uploads(ListUploads(bucket: photos)).entries.isEmpty)
    }

    @Test func `completing writes as many rows for a thousand parts as for one`() throws {
        func changes(partCount: Int) throws -> Int {
            let group = try CatalogGroup.withBucket()
            let name = try self.open(group)
            for first in stride(from: 1, through: partCount, by: 1_000) {
                try group.apply(
                    (first...min(first + 999, partCount)).map {
                        group.command(Self.putPart(name, $0, [chunk(UInt64($0))]))
                    })
            }
            let applied = try group.apply([
                group.command(
                    self.complete(
                        name, revision: UInt64(partCount), (1...partCount).map { ($0, 100) }))
            ])
            expectEqual(
                applied.results,
                [
                    CommandResult(
                        CompleteUpload.Outcome.stored(
                            VersionID(index: group.index, ordinal: 0), at: group.time))
                ])
            return applied.batch.changes.count
        }
        try expectEqual(changes(partCount: 1_000), changes(partCount: 1))
    }

    @Test func `uploading a part again replaces it and releases the old chunks`()
        throws
    {
        let group = try CatalogGroup.withBucket()
        let name = try self.open(group)
        try group.send(Self.putPart(name, 1, [chunk(1), chunk(2)]))
        try expectEqual(
            group.send(Self.putPart(name, 1, [chunk(2)])), .partStored(revision: 2, at: group.time))
        try expectEqual(self.references(group, 1), 0)
        try expectEqual(self.references(group, 2), 1)
    }

    @Test func `completing is refused if a part arrived after the edge read the parts`() throws {
        let group = try CatalogGroup.withBucket()
        let name = try self.open(group)
        try group.send(Self.putPart(name, 1, [chunk(1)]))
        let late = self.complete(name, revision: 1, [(1, 100)])
        try group.send(Self.putPart(name, 1, [chunk(2)]))
        try expectEqual(group.send(late), .uploadChanged(revision: 2))
        try expectNil(group.view.head(key("big"), in: photos))
        #expect(try group.view.upload(name) != nil)
    }

    @Test func `omitted parts are released in batches`() throws {
        let group = try CatalogGroup.withBucket()
        let name = try self.open(group)
        for number in 1...40 {
            try group.send(Self.putPart(name, number, [chunk(UInt64(number))]))
        }
        try group.send(
            self.complete(name, revision: 40, [(40, 100)], leftOut: Array(1...39)))
        let unreferenced = unwrap(
            try group.view.unreferencedManifests(before: group.time, limit: 5).first)
        try expectEqual(
            group.apply(operation: SweepManifest(unreferenced)), .manifestSwept(isDone: false))
        try expectEqual(self.references(group, 16), 0)
        try expectEqual(self.references(group, 17), 1)
        try group.sweep()
        try expectEqual(self.references(group, 39), 0)
        try expectEqual(self.references(group, 40), 1)
        try expectEqual(
            group.apply(operation: SweepManifest(unreferenced)), .manifestSwept(isDone: true))
    }

    @Test func `a multipart object is deleted at once, and its parts are swept later`() throws {
        let group = try CatalogGroup.withBucket()
        let name = try self.open(group)
        for number in 1...40 {
            try group.send(Self.putPart(name, number, [chunk(UInt64(number))]))
        }
        try group.send(self.complete(name, revision: 40, (1...40).map { ($0, 100) }))
        let head = unwrap(try group.view.head(key("big"), in: photos))
        try group.send(copy("big", head.version, to: "other"))
        try group.send(delete("big"))
        #expect(try group.view.unreferencedManifests(before: group.time, limit: 5).isEmpty)
        try group.send(put("other"))
        try expectNil(group.view.manifest(head.manifest, in: photos))
        try expectEqual(self.references(group, 40), 1)
        try group.sweep()
        try expectEqual(self.references(group, 40), 0)
        #expect(
            try group.view.parts(of: head.manifest, in: photos, from: .min, limit: 5).isEmpty)
    }

    @Test func `completing again returns the original result for a day`() throws {
        let group = try CatalogGroup.withBucket()
        let name = try self.open(group)
        try group.send(Self.putPart(name, 1, [chunk(1)]))
        let complete = self.complete(name, revision: 1, [(1, 100)])
        let completed = try group.send(complete)?.read(as: CompleteUpload.Outcome.self)
        guard case .stored(let version, let time) = completed else {
            Issue.record("not completed")
            return
        }
        try expectEqual(group.send(complete), .uploadAlreadyCompleted(version, at: time))
        try expectEqual(
            group.send(self.complete(name, "other", revision: 1, [(1, 100)])), .noSuchUpload)
        try expectEqual(
            group.view.answer(AnyQuery(UploadQuery(name))),
            .found(
                AnyAnswer(
                    .completed(
                        CompletedUpload(
                            key: key("big"), version: version, completed: time, size: 100,
                            etag: tag("whole"), sha256: nil, checksums: [])),
                    to: UploadQuery.self)))
        try expectEqual(group.send(Self.putPart(name, 2, [chunk(2)])), .noSuchUpload)
        group.pass(CatalogLimits.completedUploadLifetime)
        try group.open(client)
        let due = unwrap(try ExpireRows.due(at: group.reading, in: group.view))
        try group.apply(operation: AnyCommand(due))
        try expectEqual(group.send(complete), .noSuchUpload)
    }

    @Test func `a failed precondition leaves the upload open`()
        throws
    {
        let group = try CatalogGroup.withBucket()
        let name = try self.open(group)
        try group.send(put("big"))
        try group.send(Self.putPart(name, 1, [chunk(1)]))
        try expectEqual(
            group.send(self.complete(name, revision: 1, [(1, 100)], if: .absent)),
            .preconditionFailed)
        try group.send(delete("big"))
        guard
            case .stored = try group.send(
                self.complete(name, revision: 1, [(1, 100)], if: .absent)
            )?.read(as: CompleteUpload.Outcome.self)
        else {
            Issue.record("not completed")
            return
        }
    }

    @Test func `an implicit upload can become a part of another and is released with it`() throws {
        let group = try CatalogGroup.withBucket()
        let name = try self.open(group)
        let inner = try self.open(group, isImplicit: true)
        try group.send(Self.putPart(inner, 1, [chunk(1)]))
        try group.send(Self.putPart(inner, 2, [chunk(2)]))
        try expectEqual(
            group.view.uploads(ListUploads(bucket: photos)).entries.map(\.id), [name.id])
        func put(into outer: UploadName, _ id: UploadID, revision: UInt64) -> PutPart {
            PutPart(
                upload: outer, number: .min, size: 200, etag: tag("p"),
                source: .upload(id, revision: revision, Self.table([(1, 100), (2, 100)])))
        }
        try expectEqual(
            group.send(put(into: name, inner.id, revision: 1)), .uploadChanged(revision: 2))
        try expectEqual(group.send(put(into: inner, inner.id, revision: 2)), .refused(.malformed))
        try expectEqual(group.send(put(into: name, name.id, revision: 0)), .noSuchUpload)
        try group.send(put(into: name, inner.id, revision: 2))
        try group.send(self.complete(name, revision: 1, [(1, 200)]))
        let head = unwrap(try group.view.head(key("big"), in: photos))
        try expectEqual(group.chunks(of: head.manifest, in: photos), [chunk(1), chunk(2)])
        try group.send(delete("big"))
        try group.sweep()
        try expectEqual(self.references(group, 2), 0)
    }

    @Test func `an abandoned upload is aborted, and an active one isn't`()
        throws
    {
        let group = try CatalogGroup.withBucket()
        let silent = try self.open(group, "silent")
        let alive = try self.open(group, "alive")
        try group.send(Self.putPart(silent, 1, [chunk(1)]))
        group.pass(.seconds(7 * 86_400))
        try group.open(client)
        let bound = group.time + .seconds(-86_400)
        let found = try group.view.abandonedUploads(untouchedSince: bound, limit: 5)
        expectEqual(found, [silent, alive])
        try group.send(Self.putPart(alive, 1, [chunk(2)]))
        try expectEqual(group.view.abandonedUploads(untouchedSince: bound, limit: 5), [silent])
        for name in found {
            let abort = AbortUpload(upload: name, untouchedSince: bound)
            #expect(
                try group.apply(operation: abort)
                    == (name == silent
                        ? CommandResult(AbortUpload.Outcome.uploadAborted)
                        : CommandResult(AbortUpload.Outcome.uploadActive)))
        }
        try group.sweep()
        try expectEqual(self.references(group, 1), 0)
        try expectEqual(self.references(group, 2), 1)
        try expectEqual(group.apply(operation: AbortUpload(upload: silent)), .noSuchUpload)
    }

    @Test func `deleting a bucket aborts its uploads, which its successor doesn't see`()
        throws
    {
        let group = try CatalogGroup.withBucket()
        let name = try self.open(group)
        try group.send(Self.putPart(name, 1, [chunk(1)]))
        try expectEqual(group.send(DeleteBucket(photos)), .bucketDeleted)
        try expectEqual(group.send(create(photos)), .bucketCreated)
        try expectEqual(group.send(Self.putPart(name, 2, [chunk(2)])), .noSuchUpload)
        #expect(try group.view.uploads(ListUploads(bucket: photos)).entries.isEmpty)
        try group.sweep()
        try expectEqual(self.references(group, 1), 0)
    }

    @Test func `uploads are listed by key and age, with common prefixes and paging`()
        throws
    {
        let group = try CatalogGroup.withBucket()
        for text in ["b/2", "a", "b/1", "c", "a", "b"] { _ = try self.open(group, text) }
        func pages(limit: Int, delimiter: String) throws -> [[String]] {
            var pages: [[String]] = []
            var start = MemberListStart<UploadID>.beginning
            while true {
                let page = try group.view.uploads(
                    ListUploads(
                        bucket: photos, delimiter: Array(delimiter.utf8), start: start,
                        limit: limit))
                pages.append(
                    page.entries.map(\.key.description)
                        + page.commonPrefixes.map { String(decoding: $0, as: UTF8.self) })
                guard let next = page.next else { return pages }
                start = next
            }
        }
        try expectEqual(pages(limit: 10, delimiter: ""), [["a", "a", "b", "b/1", "b/2", "c"]])
        try expectEqual(pages(limit: 10, delimiter: "/"), [["a", "a", "b", "c", "b/"]])
        try expectEqual(pages(limit: 1, delimiter: "/"), [["a"], ["a"], ["b"], ["b/"], ["c"]])
        let behind = try group.view.uploads(
            ListUploads(bucket: photos, start: .afterKey(Array("a".utf8)), limit: 2))
        expectEqual(behind.entries.map(\.key), [key("b"), key("b/1")])
        let within = try group.view.uploads(
            ListUploads(bucket: photos, prefix: Array("b/".utf8), limit: 5))
        expectEqual(within.entries.map(\.key), [key("b/1"), key("b/2")])
        let marker = try group.view.uploads(
            ListUploads(
                bucket: photos, prefix: Array("b/".utf8), start: .afterKey(Array("a".utf8))))
        expectEqual(marker.entries.map(\.key), [key("b/1"), key("b/2")])
    }

    @Test func `a chunk is reused only while it has a row and a copy`() throws {
        let group = try CatalogGroup.withBucket()
        let held = chunk(1, holders: [NodeID(1)])
        func put(_ text: String, _ deduplication: Deduplication) -> PutObject {
            PutObject(
                bucket: photos, key: key(text), size: 100, etag: tag("e"),
                content: ObjectContent(
                    .chunks([held]), placedBy: LayoutVersion(1), sealedFor: photosVersion,
                    oldestSealed: neverStale,
                    deduplication: deduplication))
        }
        try expectEqual(
            group.send(put("b", Deduplication(shared: [0]))), .chunkMarkedForDeletion(chunk(1).name)
        )
        try expectNil(group.view.chunk(chunk(1).name, in: photos.slot))
        try group.send(put("a", .none))
        try group.send(put("b", Deduplication(shared: [0])))
        try expectEqual(self.references(group, 1), 2)
        try group.send(delete("a"))
        try group.send(delete("b"))

        // The loss of its last copy counts only while a file needs it.
        try group.send(put("c", Deduplication(shared: [0])))
        for node in held.holders {
            try group.send(ReportBadCopy(chunk: chunkKey(1), node: node))
        }
        try expectEqual(
            group.send(put("d", Deduplication(shared: [0]))), .chunkMarkedForDeletion(chunk(1).name)
        )
        try expectEqual(group.view.repairLedger().count.chunksWithoutCopy, 1)
        try group.send(delete("c"))
        try expectEqual(group.view.repairLedger().count.chunksWithoutCopy, 0)
    }

    @Test func `a stored MAC leaves the index when its chunk is marked`() throws {
        let group = try CatalogGroup.withBucket()
        try group.send(put("a", chunks: [chunk(1)]))
        try group.rewriteRow(inTable: 0x43) { (row: inout ChunkRow) in row.mac = CatalogGroup.mac }
        let indexKey = try group.storeMAC(of: chunk(1), in: photos.slot)
        try group.send(delete("a"))
        try group.sweep()
        try expectEqual(group.verdicts(of: MarkChunksForDeletion(chunks: [chunkKey(1)])), [.done])
        try expectNil(group.store.snapshot().get(CatalogFamilies.rows, indexKey))
    }

    @Test func `after a snapshot is restored, an earlier ID names no new upload or manifest`()
        throws
    {
        var earlier: (upload: UploadID, manifest: ManifestID)?
        for seed: UInt64 in [1, 2] {
            let group = try CatalogGroup.withBucket()
            group.histories = SeededGenerator(seed: seed)
            let open = OpenUpload(bucket: photos, key: key("u"), sealedFor: photosVersion)
            let outcome = try group.send(open)?.read(as: OpenUpload.Outcome.self)
            guard case .uploadOpened(let id) = outcome else { throw CancellationError() }
            try group.send(put("a"))
            if let earlier {
                expectEqual(earlier.upload.version.position, id.version.position)
                try expectNil(group.view.upload(UploadName(bucket: photos, id: earlier.upload)))
                try expectNil(group.view.manifest(earlier.manifest, in: photos))
            }
            earlier = (id, unwrap(try group.view.head(key("a"), in: photos)).manifest)
        }
    }
}
