import Catalog
import CatalogSupport
import Primitives
import TestSupport
import Testing

@Suite struct BucketTests {
    @Test func `a bucket's tags have their own row and are deleted with the bucket`() throws {
        let group = try CatalogGroup.withBucket()
        let bucket = try group.view.bucket(photos)
        func set(_ value: [UInt8]?) throws -> CommandResult? {
            try group.send(SetBucketTags(bucket: photos, value: value))
        }
        let done = CommandResult(SetBucketTags.Outcome.bucketTagsSet)
        try expectEqual(set([1, 2]), done)
        try expectEqual(set([3]), done)
        let query = BucketTagsQuery(of: photos)
        let answer = try group.view.answer(AnyQuery(query))
        expectEqual(answer.result(of: BucketTagsQuery.self), .found([3]))
        try expectEqual(set(nil), done)
        try expectEqual(group.view.answer(AnyQuery(query)), .absent)
        try expectEqual(set([4]), done)
        try expectEqual(group.view.bucket(photos), bucket)
        try expectEqual(group.send(DeleteBucket(photos)), .bucketDeleted)
        try expectEqual(group.view.answer(AnyQuery(query)), .noSuchBucket)
        try expectEqual(set([5]), CommandResult(SetBucketTags.Outcome.noSuchBucket))
    }

    @Test func `a bucket belongs to whoever created it first`() throws {
        let group = try CatalogGroup.withBucket()
        try expectEqual(group.send(create(photos)), .bucketAlreadyOwned)
        try expectEqual(group.send(create(photos, owner: bob)), .bucketTaken)
        try expectEqual(group.view.bucket(photos)?.owner, alice)
    }

    @Test func `only an empty bucket can be deleted`() throws {
        let group = try CatalogGroup.withBucket()
        try group.send(put("a"))
        try expectEqual(group.send(DeleteBucket(photos)), .bucketNotEmpty)
        try expectEqual(
            group.apply([group.command(delete("a")), group.command(DeleteBucket(photos))])
                .results,
            [
                CommandResult(DeleteObject.Outcome.objectDeleted(existed: true)),
                CommandResult(DeleteBucket.Outcome.bucketDeleted),
            ])
        try expectEqual(group.send(DeleteBucket(photos)), .noSuchBucket)
        try expectEqual(group.send(put("a")), .noSuchBucket)
        try expectEqual(group.send(delete("a")), .noSuchBucket)
        try expectEqual(
            group.view.answer(AnyQuery(ObjectQuery(key("a"), in: photos, withManifest: false))),
            .noSuchBucket)
    }

    @Test func `data encrypted for a deleted bucket is refused by its successor`() throws {
        let group = try CatalogGroup.withBucket()
        let old = try group.version(of: photos)
        // Use a single entry, to show that versions differ within one too.
        let late = try group.apply([
            group.command(DeleteBucket(photos)), group.command(create(photos)),
            group.command(put("a", sealedFor: old)),
            group.command(put("a", sealedFor: old, if: .present)),
        ])
        expectEqual(
            late.results,
            [
                CommandResult(DeleteBucket.Outcome.bucketDeleted),
                CommandResult(CreateBucket.Outcome.bucketCreated),
                CommandResult(PutObject.Outcome.bucketReplaced),
                CommandResult(PutObject.Outcome.bucketReplaced),
            ])
        expectEqual(late.invalidations, [.bucket(photos), .bucket(photos)])
        let new = VersionID(index: group.index, ordinal: 1)
        try expectEqual(group.version(of: photos), new)
        try expectEqual(
            group.view.answer(AnyQuery(ObjectQuery(key("a"), in: photos, withManifest: true))),
            .absent)
        try expectNil(
            group.view.manifest(
                ManifestID(VersionID(index: group.index, ordinal: 2)),
                in: photos))

        try group.send(put("a", sealedFor: new))
        try expectEqual(group.view.head(key("a"), in: photos)?.sealedFor, new)
        let version = unwrap(try group.view.head(key("a"), in: photos)).version
        try group.send(copy("a", version, to: "b"))
        try expectEqual(group.view.head(key("b"), in: photos)?.sealedFor, new)
    }

    @Test func `a refused put references no chunk`() throws {
        let group = try CatalogGroup.withBucket()
        try group.apply([
            group.command(DeleteBucket(photos)), group.command(create(photos)),
        ])
        try expectEqual(group.send(put("a", chunks: [chunk(1)])), .bucketReplaced)
        try expectNil(group.view.chunk(chunk(1).name, in: photos.slot))
    }

    @Test func `a version in a deleted bucket can't be copied in its successor`() throws {
        let group = try CatalogGroup.withBucket()
        try group.send(put("a"))
        let old = unwrap(try group.view.head(key("a"), in: photos)).version
        try group.apply([
            group.command(delete("a")), group.command(DeleteBucket(photos)),
            group.command(create(photos)),
        ])
        try expectEqual(group.send(copy("a", old, to: "a")), .sourceChanged)
    }

    @Test func `objects in similarly named buckets don't prevent deletion`() throws {
        let group = try CatalogGroup.withBucket()
        for name in ["photo", "photos-", "photos.1", "photos2"].compactMap({ BucketName($0) }) {
            try group.own([name.slot])
            try group.send(create(name))
            try expectEqual(
                group.send(put("a", in: name, sealedFor: group.version(of: name))),
                .stored(VersionID(index: group.index, ordinal: 0), at: group.time))
        }
        try expectEqual(group.send(DeleteBucket(photos)), .bucketDeleted)
    }

    @Test func `an owner's buckets are listed in pages, by name`() throws {
        let group = try CatalogGroup.withBucket()
        for name in ["zebra", "apple", "mango"].map({ bucketName($0) }) {
            try group.own([name.slot])
            try group.send(create(name, owner: bob))
        }
        let first = try group.view.buckets(BucketsQuery(owner: bob, limit: 2))
        expectEqual(first.map(\.name.text), ["apple", "mango"])
        let second = try group.view.buckets(
            BucketsQuery(owner: bob, after: first.last?.name, limit: 2))
        expectEqual(second.map(\.name.text), ["zebra"])
        #expect(try group.view.buckets(BucketsQuery(owner: owner("b"))).isEmpty)
    }

    @Test func `paging lists each of the group's buckets once`() throws {
        let group = try CatalogGroup.withBucket()
        var names: Set<String> = ["photos"]
        for number in 0..<25 {
            let name = bucketName("bucket-\(number)")
            names.insert(name.text)
            try group.own([name.slot])
            try group.send(create(name))
        }
        var seen: [String] = []
        var after: BucketName?
        while true {
            let page = try group.view.buckets(BucketsQuery(owner: nil, after: after, limit: 7))
            seen += page.map(\.name.text)
            guard let last = page.last else { break }
            after = last.name
        }
        expectEqual(seen.count, 26)
        expectEqual(Set(seen), names)
    }

    @Test func `creating an access key is idempotent, and its ID is unique`() throws {
        let group = try CatalogGroup.withBucket()
        let id = accessKeyID("AKIDEXAMPLE")
        try group.own([id.slot])
        let accessKey = AccessKey(id: id, owner: alice, state: .active, wrappedSecret: [1])
        let other = AccessKey(id: id, owner: bob, state: .active, wrappedSecret: [1])
        try expectEqual(group.apply(operation: CreateAccessKey(accessKey)), .accessKeyCreated)
        try expectEqual(group.apply(operation: CreateAccessKey(accessKey)), .accessKeyCreated)
        try expectEqual(group.apply(operation: CreateAccessKey(other)), .accessKeyTaken)
        try expectEqual(
            group.view.answer(AnyQuery(AccessKeyQuery(id))),
            .found(AnyAnswer(accessKey, to: AccessKeyQuery.self)))
        try expectEqual(
            group.view.answer(AnyQuery(AccessKeyQuery(id))).withoutSecrets,
            .found(
                AnyAnswer(
                    AccessKey(id: id, owner: alice, state: .active, wrappedSecret: []),
                    to: AccessKeyQuery.self)))
        try expectEqual(group.send(DeleteAccessKey(id)), .accessKeyDeleted)
        try expectEqual(group.view.answer(AnyQuery(AccessKeyQuery(id))), .absent)
    }

    @Test func `an access key keeps its secret when disabled and enabled`() throws {
        let group = try CatalogGroup.withBucket()
        let id = accessKeyID("AKIDEXAMPLE")
        try group.own([id.slot])
        try expectEqual(
            group.apply(operation: SetAccessKeyState(id: id, state: .disabled)), .noSuchAccessKey)
        let key = AccessKey(id: id, owner: alice, state: .active, wrappedSecret: [1])
        try group.apply(operation: CreateAccessKey(key))
        try expectEqual(
            group.apply(operation: SetAccessKeyState(id: id, state: .disabled)), .accessKeyStateSet)
        try expectEqual(
            group.view.answer(AnyQuery(AccessKeyQuery(id))),
            .found(
                AnyAnswer(
                    AccessKey(id: id, owner: alice, state: .disabled, wrappedSecret: [1]),
                    to: AccessKeyQuery.self)))
        try expectEqual(
            group.apply(operation: SetAccessKeyState(id: id, state: .active)), .accessKeyStateSet)
        try expectEqual(
            group.view.answer(AnyQuery(AccessKeyQuery(id))),
            .found(AnyAnswer(key, to: AccessKeyQuery.self)))
    }

    @Test func `paging lists each of the group's access keys once`() throws {
        let group = try CatalogGroup.withBucket()
        var names: Set<String> = []
        for number in 0..<25 {
            let id = accessKeyID("AKID\(number)")
            names.insert(id.text)
            try group.own([id.slot])
            try group.apply(
                operation: CreateAccessKey(
                    AccessKey(id: id, owner: alice, state: .active, wrappedSecret: [1])))
        }
        var seen: [String] = []
        var after: AccessKeyID?
        while true {
            let page = try AccessKeysQuery(after: after, limit: 7).page(in: group.view)
            seen += page.map(\.id.text)
            guard let last = page.last else { break }
            after = last.id
        }
        #expect(seen.count == 25 && Set(seen) == names)
    }
}
