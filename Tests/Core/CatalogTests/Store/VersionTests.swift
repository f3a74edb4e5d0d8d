import Catalog
import CatalogSupport
import OrderedStorage
import Primitives
import TestSupport
import Testing

@Suite struct VersionTests {
    /// Returns a group whose bucket has versioning enabled.
    private static func keeping() throws -> CatalogGroup {
        let group = try CatalogGroup.withBucket()
        try expectEqual(
            group.send(ConfigureBucket(photos, .versioning(isEnabled: true))), .bucketConfigured)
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
        try expectEqual(Self.name(group.send(put("a", tag: "t1"))), .null)
        try expectEqual(Self.name(group.send(put("a", tag: "t2"))), .null)
        try expectEqual(Self.listed(group).map(\.tag), [tag("t2")])
        try expectEqual(group.send(delete("a")), .objectDeleted(existed: true))
        #expect(try Self.listed(group).isEmpty)
    }

    @Test func `an object from before versioning is kept as the null version`() throws {
        let group = try CatalogGroup.withBucket()
        try group.send(put("a", tag: "t1"))
        try group.send(ConfigureBucket(photos, .versioning(isEnabled: true)))
        let second = try Self.name(group.send(put("a", tag: "t2")))
        #expect(second != .null)
        try expectEqual(Self.listed(group).map(\.name), [second, .null])
        try expectEqual(group.view.version(.null, of: key("a"), in: photos)?.created, group.time)
    }

    @Test func `a suspended bucket keeps one null version and all numbered ones`()
        throws
    {
        let group = try Self.keeping()
        let first = try Self.name(group.send(put("a", tag: "t1")))
        try group.send(ConfigureBucket(photos, .versioning(isEnabled: false)))
        for name in ["t2", "t3"] { try group.send(put("a", tag: name)) }
        try expectEqual(Self.listed(group).map(\.tag), [tag("t3"), tag("t1")])
        // The delete marker is the null version now.
        let deleted = try group.send(delete("a"))?.read(as: DeleteObject.Outcome.self)
        guard case .objectHidden(let marker) = deleted else {
            Issue.record("nothing was hidden")
            return
        }
        expectEqual(VersionName(of: marker), .null)
        try expectEqual(Self.listed(group).map(\.tag), [nil, tag("t1")])
        try expectEqual(group.send(Self.remove("a", .null)), .versionDeleted(wasMarker: true))
        try expectEqual(group.view.head(key("a"), in: photos)?.etag, tag("t1"))
        try expectEqual(Self.listed(group).map(\.name), [first])
    }

    @Test func `deleting the current version restores the previous one`() throws {
        let group = try Self.keeping()
        let names = try (1...3).map { try Self.name(group.send(put("a", tag: "t\($0)"))) }
        try expectEqual(group.send(Self.remove("a", names[1])), .versionDeleted(wasMarker: false))
        try expectEqual(group.view.head(key("a"), in: photos)?.etag, tag("t3"))
        let applied = try group.apply([group.command(Self.remove("a", names[2]))])
        expectEqual(applied.invalidations, [.object(photos, key("a"))])
        try expectEqual(group.view.head(key("a"), in: photos)?.etag, tag("t1"))
        try expectEqual(Self.listed(group).map(\.name), [names[0]])
    }

    @Test func `a bucket is empty only once all versions and delete markers are gone`() throws {
        let group = try Self.keeping()
        let name = try Self.name(group.send(put("a")))
        let deleted = try group.send(delete("a"))?.read(as: DeleteObject.Outcome.self)
        guard case .objectHidden(let marker) = deleted else {
            Issue.record("nothing was hidden")
            return
        }
        try expectEqual(group.send(DeleteBucket(photos)), .bucketNotEmpty)
        try group.send(Self.remove("a", name))
        try expectEqual(group.send(DeleteBucket(photos)), .bucketNotEmpty)
        try group.send(Self.remove("a", VersionName(of: marker)))
        try expectEqual(group.send(DeleteBucket(photos)), .bucketDeleted)
    }

    @Test func `the null version can't be addressed by its number`() throws {
        let group = try CatalogGroup.withBucket()
        try group.send(put("a"))
        let id = unwrap(try group.view.head(key("a"), in: photos)).version
        try group.send(ConfigureBucket(photos, .versioning(isEnabled: true)))
        try group.send(put("a"))
        try expectNil(group.view.version(.number(id.numbered), of: key("a"), in: photos))
        try expectEqual(
            group.send(Self.remove("a", .number(id.numbered))), .versionDeleted(wasMarker: false))
        try expectEqual(Self.listed(group).count, 2)
    }

    @Test func `deleting each page while listing visits every version once`() throws {
        for limit in 1...4 {
            let group = try CatalogGroup.withBucket()
            for name in ["a", "b"] { try group.send(put(name)) }
            try group.send(ConfigureBucket(photos, .versioning(isEnabled: true)))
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
            expectEqual(met, expected, "pages of \(limit)")
            #expect(try Self.listed(group).isEmpty)
            try expectEqual(group.send(DeleteBucket(photos)), .bucketDeleted)
        }
    }
}
