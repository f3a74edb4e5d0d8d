import Catalog
import CatalogSupport
import OrderedStorage
import Placement
import Primitives
import TestSupport
import Testing
import Wire

@Suite struct ObjectTests {
    struct Condition: Sendable, CustomTestStringConvertible {
        let exists: Bool
        let condition: ObjectPrecondition
        /// The expected refusal, or `nil` if the command succeeds.
        let refusal: CommandResult?
        var testDescription: String { "exists \(self.exists), \(self.condition)" }
    }

    static let conditions = [
        Condition(exists: false, condition: .none, refusal: nil),
        Condition(exists: false, condition: .absent, refusal: nil),
        Condition(
            exists: false, condition: .present, refusal: CommandResult(CopyObject.Outcome.noSuchKey)
        ),
        Condition(
            exists: false, condition: .matches(tag("tag-1")),
            refusal: CommandResult(CopyObject.Outcome.noSuchKey)),
        Condition(exists: true, condition: .none, refusal: nil),
        Condition(
            exists: true, condition: .absent,
            refusal: CommandResult(CopyObject.Outcome.preconditionFailed)),
        Condition(exists: true, condition: .present, refusal: nil),
        Condition(exists: true, condition: .matches(tag("tag-1")), refusal: nil),
        Condition(
            exists: true, condition: .matches(tag("tag-2")),
            refusal: CommandResult(CopyObject.Outcome.preconditionFailed)),
    ]

    @Test(arguments: conditions)
    func `a precondition is evaluated against the current version`(_ row: Condition) throws {
        for operation: any Command in [
            put("a", tag: "tag-3", if: row.condition), delete("a", if: row.condition),
        ] {
            let group = try CatalogGroup.withBucket()
            if row.exists { try group.send(put("a", tag: "tag-1")) }
            let before = try group.view.head(key("a"), in: photos)
            let result = try group.send(operation)
            if let refusal = row.refusal {
                expectEqual(result, refusal)
                try expectEqual(group.view.head(key("a"), in: photos), before)
            } else {
                #expect(
                    result != CommandResult(CopyObject.Outcome.noSuchKey)
                        && result != CommandResult(CopyObject.Outcome.preconditionFailed))
                #expect(
                    try group.view.head(key("a"), in: photos) != before
                        || result
                            == CommandResult(DeleteObject.Outcome.objectDeleted(existed: false))
                )
            }
        }
    }

    @Test func `the first of several conditional creates in one entry wins`() throws {
        let group = try CatalogGroup.withBucket()
        let commands = (0..<5).map { group.command(put("lock", tag: "t\($0)", if: .absent)) }
        let results = try group.apply(commands).results
        #expect(
            results.dropFirst().allSatisfy {
                $0 == CommandResult(CopyObject.Outcome.preconditionFailed)
            })
        try expectEqual(group.view.head(key("lock"), in: photos)?.etag, tag("t0"))
    }

    @Test func `an object is stored with all of its attributes`() throws {
        let group = try CatalogGroup.withBucket()
        let put = PutObject(
            bucket: photos, key: key("a"), size: 3, etag: tag("e"),
            sha256: Array(repeating: 5, count: 32),
            checksums: [ObjectChecksum(algorithm: .crc32c, value: [1, 2, 3, 4])],
            attributes: ObjectAttributes(
                contentType: "text/plain",
                headers: [ObjectHeader(name: "cache-control", value: "no-cache")],
                metadata: [ObjectHeader(name: "mtime", value: "1.5")]),
            content: ObjectContent(
                .inline(name: ChunkName(high: 1, low: 2), sealed: [9, 9]),
                placedBy: LayoutVersion(1), sealedFor: photosVersion))
        let result = try group.send(put)
        let version = VersionID(index: group.index, ordinal: 0)
        expectEqual(result, CommandResult(PutObject.Outcome.stored(version, at: group.time)))
        let head = ObjectHead(
            version: version, manifest: ManifestID(version),
            isInline: true, sealedFor: photosVersion, size: 3, modified: group.time,
            etag: put.etag,
            sha256: put.sha256,
            checksums: put.checksums, attributes: put.attributes)
        try expectEqual(
            group.view.answer(AnyQuery(ObjectQuery(key("a"), in: photos, withManifest: true))),
            .found(
                AnyAnswer(
                    FoundObject(
                        head, .inline(name: ChunkName(high: 1, low: 2), sealed: [9, 9])),
                    to: ObjectQuery.self)))
    }

    @Test func `overwriting an object releases its chunks but keeps their rows`() throws {
        let group = try CatalogGroup.withBucket()
        try group.send(put("a", chunks: [chunk(1), chunk(2, holders: [NodeID(4)])]))
        try expectEqual(
            group.view.chunk(chunk(2).name, in: photos.slot),
            ChunkRow(
                lifecycle: .referenced(1), sealedLength: 116, holders: [NodeID(4)]))
        let old = unwrap(try group.view.head(key("a"), in: photos)).manifest
        try group.send(put("a"))
        try expectNil(group.view.manifest(old, in: photos))
        try expectEqual(
            group.view.chunk(chunk(1).name, in: photos.slot),
            ChunkRow(
                lifecycle: .unreferenced(.init(index: group.index, time: group.time)),
                sealedLength: 116, holders: []))
    }

    @Test func `a shared manifest is kept until its last object is deleted`() throws {
        let group = try CatalogGroup.withBucket()
        try group.send(put("a", chunks: [chunk(1)]))
        let source = unwrap(try group.view.head(key("a"), in: photos))
        let manifest = source.manifest
        for name in ["b", "c", "a"] { try group.send(copy("a", source.version, to: name)) }
        try expectEqual(group.view.references(to: manifest, in: photos), 3)
        // Copying an object onto itself creates a new version with the same data.
        try expectEqual(group.send(copy("a", source.version, to: "d")), .sourceChanged)
        try group.send(delete("a"))
        try group.send(delete("b"))
        try expectEqual(group.view.references(to: manifest, in: photos), 1)
        try expectEqual(group.view.chunk(chunk(1).name, in: photos.slot)?.lifecycle, .referenced(1))
        try group.send(put("c"))
        try expectNil(group.view.manifest(manifest, in: photos))
        try expectEqual(group.view.chunk(chunk(1).name, in: photos.slot)?.references, 0)
    }

    @Test func `deleting a missing object succeeds`() throws {
        let group = try CatalogGroup.withBucket()
        try expectEqual(group.send(delete("a")), .objectDeleted(existed: false))
        try group.send(put("a"))
        try expectEqual(group.send(delete("a")), .objectDeleted(existed: true))
        try expectEqual(
            group.view.answer(AnyQuery(ObjectQuery(key("a"), in: photos, withManifest: false))),
            .absent)
    }

    @Test func `versions increase within an entry and across entries`() throws {
        let group = try CatalogGroup.withBucket()
        var last = VersionID(rawValue: 0)
        for _ in 0..<10 {
            let commands = (0..<5).map { _ in group.command(put("a")) }
            for result in try group.apply(commands).results {
                guard case .stored(let version, _) = result.read(as: PutObject.Outcome.self) else {
                    Issue.record("not stored: \(result)")
                    continue
                }
                #expect(version > last)
                last = version
            }
        }
    }

    @Test func `log time doesn't go back for a leader's clock that is slightly behind`() throws {
        let group = try CatalogGroup.withBucket()
        try group.send(put("a"))
        group.jump(.seconds(-1))
        try group.send(put("b"))
        try expectEqual(
            group.view.head(key("b"), in: photos)?.modified,
            (try group.view.head(key("a"), in: photos)?.modified))
    }

    @Test func `invalidations are in order and exclude refused commands`() throws {
        let group = try CatalogGroup.withBucket()
        try group.own([bucketName("docs").slot])
        let applied = try group.apply([
            group.command(put("b")), group.command(put("a", if: .present)),
            group.command(delete("b")), group.command(delete("c")),
            group.command(create(bucketName("docs"))),
        ])
        expectEqual(
            applied.invalidations,
            [
                .object(photos, key("b")), .object(photos, key("b")),
                .bucket(bucketName("docs")),
            ])
    }

    @Test func `an undecodable command doesn't affect the others in its entry`() throws {
        let group = try CatalogGroup.withBucket()
        let good = group.command(put("a")).encoded
        let commands = [[], [1, 0, 200], good[...], good.dropLast()].map(
            CatalogCommand.init(reading:))
        let results = try group.apply(commands).results
        expectEqual(
            results,
            [
                .refused(.malformed), .refused(.malformed),
                CommandResult(
                    PutObject.Outcome.stored(
                        VersionID(index: group.index, ordinal: 2), at: group.time)),
                .refused(.malformed),
            ])
    }

    @Test func `an empty entry only advances the applied position`() throws {
        let group = try CatalogGroup.withBucket()
        try expectEqual(group.apply(payload: []).batch.changes.count, 1)
        try expectEqual(group.view.applied()?.index, group.index)
    }
}
