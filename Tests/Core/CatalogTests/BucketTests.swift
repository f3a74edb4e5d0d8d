import Catalog
import CatalogSupport
import Primitives
import Testing

@Suite struct BucketTests {
    @Test func `a bucket's tags have their own row and are deleted with the bucket`() throws {
        let group = try CatalogGroup.withBucket()
        let bucket = try group.view.bucket(photos)
        func set(_ value: [UInt8]?) throws -> CommandResult? {
            try group.send(SetBucketTags(bucket: photos, value: value))
        }
        let done = CommandResult(SetBucketTags.Outcome.bucketTagsSet)
        #expect(try set([1, 2]) == done)
        #expect(try set([3]) == done)
        let query = BucketTagsQuery(of: photos)
        let answer = try group.view.answer(AnyQuery(query))
        #expect(answer.result(of: BucketTagsQuery.self) == .found([3]))
        #expect(try set(nil) == done)
        #expect(try group.view.answer(AnyQuery(query)) == .absent)
        #expect(try set([4]) == done)
        #expect(try group.view.bucket(photos) == bucket)
        #expect(try group.send(DeleteBucket(photos)) == .bucketDeleted)
        #expect(try group.view.answer(AnyQuery(query)) == .noSuchBucket)
        #expect(try set([5]) == CommandResult(SetBucketTags.Outcome.noSuchBucket))
    }

    @Test func `a bucket belongs to whoever created it first`() throws {
        let group = try CatalogGroup.withBucket()
        #expect(try group.send(create(photos)) == .bucketAlreadyOwned)
        #expect(try group.send(create(photos, owner: bob)) == .bucketTaken)
        #expect(try group.view.bucket(photos)?.owner == alice)
    }

    @Test func `only an empty bucket can be deleted`() throws {
        let group = try CatalogGroup.withBucket()
        try group.send(put("a"))
        #expect(try group.send(DeleteBucket(photos)) == .bucketNotEmpty)
        #expect(
            try group.apply([group.command(delete("a")), group.command(DeleteBucket(photos))])
                .results == [
                    CommandResult(DeleteObject.Outcome.objectDeleted(existed: true)),
                    CommandResult(DeleteBucket.Outcome.bucketDeleted),
                ])
        #expect(try group.send(DeleteBucket(photos)) == .noSuchBucket)
        #expect(try group.send(put("a")) == .noSuchBucket)
        #expect(try group.send(delete("a")) == .noSuchBucket)
        #expect(
            try group.view.answer(AnyQuery(ObjectQuery(key("a"), in: photos, withManifest: false)))
                == .noSuchBucket)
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
        #expect(
            late.results == [
                CommandResult(DeleteBucket.Outcome.bucketDeleted),
                CommandResult(CreateBucket.Outcome.bucketCreated),
                CommandResult(PutObject.Outcome.bucketReplaced),
                CommandResult(PutObject.Outcome.bucketReplaced),
            ])
        #expect(late.invalidations == [.bucket(photos), .bucket(photos)])
        let new = VersionID(index: group.index, ordinal: 1)
        #expect(try group.version(of: photos) == new)
        #expect(
            try group.view.answer(AnyQuery(ObjectQuery(key("a"), in: photos, withManifest: true)))
                == .absent)
        #expect(
            try group.view.manifest(
                ManifestID(VersionID(index: group.index, ordinal: 2)),
                in: photos) == nil)

        try group.send(put("a", sealedFor: new))
        #expect(try group.view.head(key("a"), in: photos)?.sealedFor == new)
        let version = unwrap(try group.view.head(key("a"), in: photos)).version
        try group.send(copy("a", version, to: "b"))
        #expect(try group.view.head(key("b"), in: photos)?.sealedFor == new)
    }

    @Test func `a refused put references no chunk`() throws {
        let group = try CatalogGroup.withBucket()
        try group.apply([
            group.command(DeleteBucket(photos)), group.command(create(photos)),
        ])
        #expect(try group.send(put("a", chunks: [chunk(1)])) == .bucketReplaced)
        #expect(try group.view.chunk(chunk(1).name, in: photos.slot) == nil)
    }

    @Test func `a version in a deleted bucket can't be copied in its successor`() throws {
        let group = try CatalogGroup.withBucket()
        try group.send(put("a"))
        let old = unwrap(try group.view.head(key("a"), in: photos)).version
        try group.apply([
            group.command(delete("a")), group.command(DeleteBucket(photos)),
            group.command(create(photos)),
        ])
        #expect(try group.send(copy("a", old, to: "a")) == .sourceChanged)
    }

    @Test func `objects in similarly named buckets don't prevent deletion`() throws {
        let group = try CatalogGroup.withBucket()
        for name in ["photo", "photos-", "photos.1", "photos2"].compactMap({ BucketName($0) }) {
            try group.own([name.slot])
            try group.send(create(name))
            #expect(
                try group.send(put("a", in: name, sealedFor: group.version(of: name)))
                    == .stored(VersionID(index: group.index, ordinal: 0), at: group.time))
        }
        #expect(try group.send(DeleteBucket(photos)) == .bucketDeleted)
    }

    @Test func `an owner's buckets are listed in pages, by name`() throws {
        let group = try CatalogGroup.withBucket()
        for name in ["zebra", "apple", "mango"].map({ bucketName($0) }) {
            try group.own([name.slot])
            try group.send(create(name, owner: bob))
        }
        let first = try group.view.buckets(BucketsQuery(owner: bob, limit: 2))
        #expect(first.map(\.name.text) == ["apple", "mango"])
        let second = try group.view.buckets(
            BucketsQuery(owner: bob, after: first.last?.name, limit: 2))
        #expect(second.map(\.name.text) == ["zebra"])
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
        #expect(seen.count == 26)
        #expect(Set(seen) == names)
    }

    @Test func `creating an access key is idempotent, and its ID is unique`() throws {
        let group = try CatalogGroup.withBucket()
        let id = accessKeyID("AKIDEXAMPLE")
        try group.own([id.slot])
        let accessKey = AccessKey(id: id, owner: alice, state: .active, wrappedSecret: [1])
        let other = AccessKey(id: id, owner: bob, state: .active, wrappedSecret: [1])
        #expect(try group.apply(operation: CreateAccessKey(accessKey)) == .accessKeyCreated)
        #expect(try group.apply(operation: CreateAccessKey(accessKey)) == .accessKeyCreated)
        #expect(try group.apply(operation: CreateAccessKey(other)) == .accessKeyTaken)
        #expect(
            try group.view.answer(AnyQuery(AccessKeyQuery(id)))
                == .found(AnyAnswer(accessKey, to: AccessKeyQuery.self)))
        #expect(
            try group.view.answer(AnyQuery(AccessKeyQuery(id))).withoutSecrets
                == .found(
                    AnyAnswer(
                        AccessKey(id: id, owner: alice, state: .active, wrappedSecret: []),
                        to: AccessKeyQuery.self)))
        #expect(try group.send(DeleteAccessKey(id)) == .accessKeyDeleted)
        #expect(try group.view.answer(AnyQuery(AccessKeyQuery(id))) == .absent)
    }

    @Test func `an access key keeps its secret when disabled and enabled`() throws {
        let group = try CatalogGroup.withBucket()
        let id = accessKeyID("AKIDEXAMPLE")
        try group.own([id.slot])
        #expect(
            try group.apply(operation: SetAccessKeyState(id: id, state: .disabled))
                == .noSuchAccessKey)
        let key = AccessKey(id: id, owner: alice, state: .active, wrappedSecret: [1])
        try group.apply(operation: CreateAccessKey(key))
        #expect(
            try group.apply(operation: SetAccessKeyState(id: id, state: .disabled))
                == .accessKeyStateSet)
        #expect(
            try group.view.answer(AnyQuery(AccessKeyQuery(id)))
                == .found(
                    AnyAnswer(
                        AccessKey(id: id, owner: alice, state: .disabled, wrappedSecret: [1]),
                        to: AccessKeyQuery.self))
        )
        #expect(
            try group.apply(operation: SetAccessKeyState(id: id, state: .active))
                == .accessKeyStateSet)
        #expect(
            try group.view.answer(AnyQuery(AccessKeyQuery(id)))
                == .found(AnyAnswer(key, to: AccessKeyQuery.self)))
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
            let page = try group.view.accessKeys(AccessKeysQuery(after: after, limit: 7))
            seen += page.map(\.id.text)
            guard let last = page.last else { break }
            after = last.id
        }
        #expect(seen.count == 25 && Set(seen) == names)
    }
}
