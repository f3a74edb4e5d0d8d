import Catalog
import OrderedStorage
import Primitives
import TestSupport
import Testing
import Wire

@Suite struct CrossOriginTests {
    static let rule = CrossOriginRule(
        id: "page", origins: ["https://app.example", "https://*.example"], methods: ["GET", "PUT"],
        requestHeaders: ["*"], exposedHeaders: ["ETag"], maxAgeSeconds: 600)

    private static func set(_ rules: [CrossOriginRule]) -> ConfigureBucket {
        ConfigureBucket(photos, .crossOrigin(rules))
    }

    @Test func `CORS rules replace earlier ones and are deleted with the bucket`() throws {
        let group = try CatalogGroup.withBucket()
        try expectEqual(group.view.bucket(photos)?.crossOrigin, [])
        try expectEqual(group.send(Self.set([Self.rule])), .bucketConfigured)
        try expectEqual(group.view.bucket(photos)?.crossOrigin, [Self.rule])
        let other = CrossOriginRule(origins: ["*"], methods: ["GET"])
        try expectEqual(group.send(Self.set([other])), .bucketConfigured)
        try expectEqual(group.view.bucket(photos)?.crossOrigin, [other])

        try group.send(DeleteBucket(photos))
        try expectEqual(group.send(Self.set([other])), .noSuchBucket)
        try group.send(create(photos))
        try expectEqual(group.view.bucket(photos)?.crossOrigin, [])
    }

    @Test func `revoking URLs and setting CORS rules don't affect each other`() throws {
        let group = try CatalogGroup.withBucket()
        try group.send(Self.set([Self.rule]))
        try group.send(RaiseURLEpoch(of: photos))
        let revocations = try group.view.bucket(photos)?.revocations
        try expectEqual(group.view.bucket(photos)?.crossOrigin, [Self.rule])
        try group.send(Self.set([]))
        try expectEqual(group.view.bucket(photos)?.revocations, revocations)
    }

    @Test(arguments: 0..<32) func `versioning is found behind any rules`(fields: Int) throws {
        func has(_ field: Int) -> Bool { fields >> field & 1 == 1 }
        let rule = CrossOriginRule(
            id: has(0) ? "page" : nil, origins: has(1) ? ["a", "bc"] : [], methods: ["GET"],
            requestHeaders: has(2) ? ["*"] : [], exposedHeaders: has(3) ? ["ETag"] : [],
            maxAgeSeconds: has(4) ? 600 : nil)
        let group = try CatalogGroup.withBucket()
        try expectEqual(group.view.versioning(of: photos), .never)
        try group.send(Self.set([rule, Self.rule, rule]))
        try expectEqual(group.view.versioning(of: photos), .never)
        try group.send(ConfigureBucket(photos, .versioning(isEnabled: true)))
        try expectEqual(group.view.versioning(of: photos), .enabled)
    }

    @Test func `a view on an event loop doesn't decode many rules`() throws {
        let group = try CatalogGroup.withBucket()
        var view = group.view
        view.maxBucketBytes = 4 << 10
        try expectEqual(view.bucket(photos)?.crossOrigin.count, 0)
        let origins = (0..<1_000).map { "\($0)" }
        try group.send(Self.set([CrossOriginRule(origins: origins, methods: ["GET"])]))
        try expectEqual(group.view.bucket(photos)?.crossOrigin.count, 1)
        view = group.view
        view.maxBucketBytes = 4 << 10
        #expect(throws: StoreError.aborted) { try view.bucket(photos) }
        try expectEqual(view.versioning(of: photos), .never)
    }

    @Test func `oversized rules are refused`() throws {
        let wide = CrossOriginRule(
            origins: [String(repeating: "a", count: CatalogLimits.crossOriginBytes)],
            methods: ["GET"])
        let many = Array(repeating: Self.rule, count: CatalogLimits.crossOriginRules + 1)
        for rules in [[wide], many] { #expect(!CrossOriginRule.areWithinLimits(rules)) }
        #expect(throws: FormatError.self) { try ConfigureBucket(decoding: Self.set(many).encoded) }
        let group = try CatalogGroup.withBucket()
        try expectEqual(group.send(Self.set([wide])), .bucketRefused(.settingsTooLarge))
        try expectEqual(group.view.bucket(photos)?.crossOrigin, [])
        #expect(CrossOriginRule.areWithinLimits([Self.rule]))
    }

    @Test func `rules can be removed on a full disk`() {
        #expect(Self.set([Self.rule]).grows && !Self.set([]).grows)
    }
}
