import Catalog
import CatalogSupport
import OrderedStorage
import Primitives
import Testing

@Suite struct VersionTests {
    /// Returns a group whose bucket has versioning enabled.
    private static func keeping() throws -> CatalogGroup {
        let group = try CatalogGroup.withBucket()
        #expect(
            try group.send(SetVersioning(bucket: photos, versioning: .enabled)) == .versioningSet)
        return group
    }

    /// Returns the version ID that a client sees for a put or copy.
    private static func name(_ result: CommandResult?) throws -> VersionName {
        guard case .stored(let version, _) = result?.read(as: PutObject.Outcome.self) else {
            Issue.record("not stored: \(String(describing: result))")
            return .null
        }
        return VersionName(of: version)
    }

    private static func remove(_ text: String, _ version: VersionName) -> DeleteVersion {
        DeleteVersion(bucket: photos, key: key(text), version: version)
    }

    private static func expire(_ text: String) -> ExpireVersions {
        ExpireVersions(bucket: photos, key: key(text))
    }

    /// Lists versions by key and newest first. Delete markers have no ETag.
    private static func listed(
        _ group: CatalogGroup
    ) throws -> [(name: VersionName, tag: ObjectETag?)] {
        try group.view.versions(ListVersions(bucket: photos)).entries.map { version in
            guard case .object(let object) = version.content else {
                return (VersionName(of: version.id), nil)
            }
            return (VersionName(of: version.id), object.etag)
        }
    }

    @Test func `a bucket is unversioned by default`() throws {
        let group = try CatalogGroup.withBucket()
        #expect(try Self.name(group.send(put("a", tag: "t1"))) == .null)
        #expect(try Self.name(group.send(put("a", tag: "t2"))) == .null)
        #expect(try Self.listed(group).map(\.tag) == [tag("t2")])
        #expect(try group.send(delete("a")) == .objectDeleted(existed: true))
        #expect(try Self.listed(group).isEmpty)
        #expect(
            try group.send(SetVersioning(bucket: photos, versioning: .never))
                == .refused(.malformed))
    }

    @Test func `an object from before versioning is kept as the null version`() throws {
        let group = try CatalogGroup.withBucket()
        try group.send(put("a", tag: "t1"))
        try group.send(SetVersioning(bucket: photos, versioning: .enabled))
        let second = try Self.name(group.send(put("a", tag: "t2")))
        #expect(second != .null)
        #expect(try Self.listed(group).map(\.name) == [second, .null])
        #expect(try group.view.version(.null, of: key("a"), in: photos)?.created == group.time)
    }

    @Test func `a suspended bucket keeps one null version and all numbered ones`()
        throws
    {
        let group = try Self.keeping()
        let first = try Self.name(group.send(put("a", tag: "t1")))
        try group.send(SetVersioning(bucket: photos, versioning: .suspended))
        for name in ["t2", "t3"] { try group.send(put("a", tag: name)) }
        #expect(try Self.listed(group).map(\.tag) == [tag("t3"), tag("t1")])
        // The delete marker is the null version now.
        let deleted = try group.send(delete("a"))?.read(as: DeleteObject.Outcome.self)
        guard case .objectHidden(let marker) = deleted else {
            Issue.record("nothing was hidden")
            return
        }
        #expect(VersionName(of: marker) == .null)
        #expect(try Self.listed(group).map(\.tag) == [nil, tag("t1")])
        #expect(try group.send(Self.remove("a", .null)) == .versionDeleted(wasMarker: true))
        #expect(try group.view.head(key("a"), in: photos)?.etag == tag("t1"))
        #expect(try Self.listed(group).map(\.name) == [first])
    }

    @Test func `deleting the current version restores the previous one`() throws {
        let group = try Self.keeping()
        let names = try (1...3).map { try Self.name(group.send(put("a", tag: "t\($0)"))) }
        #expect(try group.send(Self.remove("a", names[1])) == .versionDeleted(wasMarker: false))
        #expect(try group.view.head(key("a"), in: photos)?.etag == tag("t3"))
        let applied = try group.apply([group.command(Self.remove("a", names[2]))])
        #expect(applied.invalidations == [.object(photos, key("a"))])
        #expect(try group.view.head(key("a"), in: photos)?.etag == tag("t1"))
        #expect(try Self.listed(group).map(\.name) == [names[0]])
    }

    @Test func `a bucket is empty only once all versions and delete markers are gone`() throws {
        let group = try Self.keeping()
        let name = try Self.name(group.send(put("a")))
        let deleted = try group.send(delete("a"))?.read(as: DeleteObject.Outcome.self)
        guard case .objectHidden(let marker) = deleted else {
            Issue.record("nothing was hidden")
            return
        }
        #expect(try group.send(DeleteBucket(photos)) == .bucketNotEmpty)
        try group.send(Self.remove("a", name))
        #expect(try group.send(DeleteBucket(photos)) == .bucketNotEmpty)
        try group.send(Self.remove("a", VersionName(of: marker)))
        #expect(try group.send(DeleteBucket(photos)) == .bucketDeleted)
    }

    @Test func `the null version can't be addressed by its number`() throws {
        let group = try CatalogGroup.withBucket()
        try group.send(put("a"))
        let id = unwrap(try group.view.head(key("a"), in: photos)).version
        try group.send(SetVersioning(bucket: photos, versioning: .enabled))
        try group.send(put("a"))
        #expect(
            try group.view.version(.number(id.numbered), of: key("a"), in: photos) == nil)
        #expect(
            try group.send(Self.remove("a", .number(id.numbered)))
                == .versionDeleted(wasMarker: false))
        #expect(try Self.listed(group).count == 2)
    }

    @Test func `deleting each page while listing visits every version once`() throws {
        for limit in 1...4 {
            let group = try CatalogGroup.withBucket()
            for name in ["a", "b"] { try group.send(put(name)) }
            try group.send(SetVersioning(bucket: photos, versioning: .enabled))
            for _ in 0..<3 {
                for name in ["a", "b", "c"] { try group.send(put(name)) }
                try group.send(delete("b"))
            }
            let expected = try Self.listed(group).map(\.name)
            var met: [VersionName] = []
            var start = MemberListStart<VersionName>.beginning
            while true {
                let page = try group.view.versions(
                    ListVersions(bucket: photos, start: start, limit: limit))
                met += page.entries.map { VersionName(of: $0.id) }
                for version in page.entries {
                    let name = VersionName(of: version.id)
                    try group.send(DeleteVersion(bucket: photos, key: version.key, version: name))
                }
                guard let next = page.next else { break }
                start = next
            }
            #expect(met == expected, "pages of \(limit)")
            #expect(try Self.listed(group).isEmpty)
            #expect(try group.send(DeleteBucket(photos)) == .bucketDeleted)
        }
    }

    // Expiry.

    @Test func `a version expires once it has been noncurrent for the lifetime`() throws {
        let group = try Self.keeping()
        try group.send(SetVersionExpiry(bucket: photos, lifetime: .seconds(10)))
        try group.send(put("a", chunks: [chunk(1)], tag: "t1"))
        group.pass(.seconds(60))
        // The lifetime counts from when it was replaced, not from its creation.
        try group.send(put("a", tag: "t2"))
        group.pass(.seconds(9))
        #expect(try group.send(Self.expire("a")) == .versionsExpired(isDone: true))
        #expect(try Self.listed(group).count == 2)
        group.pass(.seconds(1))
        #expect(try group.send(Self.expire("a")) == .versionsExpired(isDone: true))
        #expect(try Self.listed(group).map(\.tag) == [tag("t2")])
        #expect(try group.view.chunk(chunk(1).name, in: photos.slot)?.references == 0)
        // The current version never expires.
        group.pass(.seconds(1_000))
        try group.send(Self.expire("a"))
        #expect(try Self.listed(group).map(\.tag) == [tag("t2")])
    }

    @Test func `a delete marker expires with the last version that it hides`() throws {
        let group = try Self.keeping()
        try group.send(SetVersionExpiry(bucket: photos, lifetime: .seconds(10)))
        try group.send(put("a"))
        try group.send(delete("a"))
        group.pass(.seconds(9))
        try group.send(Self.expire("a"))
        #expect(try Self.listed(group).count == 2)
        group.pass(.seconds(1))
        try group.send(Self.expire("a"))
        #expect(try Self.listed(group).isEmpty)
        #expect(try group.send(DeleteBucket(photos)) == .bucketDeleted)
    }

    @Test func `one command expires a bounded number of versions and reports the rest`()
        throws
    {
        let group = try Self.keeping()
        try group.send(SetVersionExpiry(bucket: photos, lifetime: .seconds(10)))
        let count = CatalogLimits.versionsPerExpiry + 3
        try group.apply((0...count).map { _ in group.command(put("a")) })
        group.pass(.seconds(10))
        #expect(try group.send(Self.expire("a")) == .versionsExpired(isDone: false))
        #expect(try Self.listed(group).count == 4)
        #expect(try group.send(Self.expire("a")) == .versionsExpired(isDone: true))
        #expect(try Self.listed(group).count == 1)
    }

    @Test func `expired versions are found past any number of newer ones`() throws {
        let group = try Self.keeping()
        try group.send(SetVersionExpiry(bucket: photos, lifetime: .seconds(1_000)))
        for round in 0..<400 {
            try group.apply((0...(round % 3)).map { _ in group.command(put("a")) })
            group.pass(.seconds(1))
        }
        let view = group.view
        let all = try view.versions(ListVersions(bucket: photos)).entries.map(\.id)
        let made = try all.map { id in
            unwrap(try view.version(.number(id), of: key("a"), in: photos)).created
        }
        for seconds in stride(from: -5, through: 405, by: 9) {
            let end = Timestamp(milliseconds: 1_000_000) + .seconds(seconds)
            let expired = try view.expiredVersions(of: key("a"), in: photos, by: end, limit: 1_000)
            let followed = zip(all.dropFirst(), made).filter { $0.1 <= end }.map(\.0)
            #expect(expired.map(\.id) == followed)
        }
    }

    @Test func `the expiry scan finds only keys with expired versions`() throws {
        let group = try Self.keeping()
        for name in ["a", "b", "c", "d"] { try group.send(put(name)) }
        for name in ["a", "c"] { try group.send(put(name)) }
        group.pass(.seconds(10))
        for name in ["b", "c"] { try group.send(put(name)) }
        func due(after last: ObjectKey?, limit: Int) throws -> (keys: [ObjectKey], next: ObjectKey?)
        {
            let found = try group.view.keysToExpire(
                in: unwrap(group.view.bucket(photos)), after: last, at: group.reading, limit: limit)
            return (found.due.map(\.key), found.next)
        }
        #expect(try due(after: nil, limit: 10).keys.isEmpty, "versions are kept indefinitely")
        try group.send(SetVersionExpiry(bucket: photos, lifetime: .seconds(10)))
        #expect(try due(after: nil, limit: 10).keys == [key("a"), key("c")])
        let first = try due(after: nil, limit: 2)
        #expect(first.keys == [key("a")])
        #expect(first.next == key("b"))
        let second = try due(after: first.next, limit: 2)
        #expect(second.keys == [key("c")])
        #expect(second.next == nil)
    }
}
