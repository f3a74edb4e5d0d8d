import Catalog
import Primitives

/// Sample commands, queries and answers about versions and the settings that govern them.
enum VersionSamples {
    private static let id = VersionID(rawValue: 9).numbered
    private static let name = VersionName.number(id)
    private static let time = Timestamp(milliseconds: 5)

    private static let tags = [ObjectTag("k", "v")]
    private static let retention = ObjectRetention(
        .compliance, since: time, until: time + .seconds(86_400))
    private static let controls = ObjectControls(
        tags: tags, isPublic: true, retention: retention, hasLegalHold: true)
    private static let block = PublicAccessBlock(
        blocksACLs: false, ignoresACLs: true, blocksPolicy: false, restrictsPolicy: true)
    private static let lock = ObjectLockConfiguration(
        defaultRetention: .init(mode: .governance, count: 2, isInYears: true))
    private static let rules = [
        LifecycleRule(
            id: "a", expiration: .age(.seconds(1)), noncurrentAge: .seconds(86_400),
            keptVersions: 2, uploadAge: .seconds(3)),
        LifecycleRule(
            id: "b",
            filter: .init(prefix: [97], form: .and, tags: tags, largerThan: 1, smallerThan: 9),
            expiration: .date(time)),
        LifecycleRule(id: "c", expiration: .deleteMarkers(true), isEnabled: false),
    ]

    private static let bucketChanges: [ConfigureBucket.Change] = [
        .policy("{}", isPublic: true), .policy(nil, isPublic: false), .publicAccessBlock(block),
        .ownership(.objectWriter), .acl(isPublic: true), .lifecycle([]), .lifecycle(rules),
        .versioning(isEnabled: false), .versioning(isEnabled: true), .objectLock(lock),
        .crossOrigin([CrossOriginTests.rule]),
    ]
    private static let objectChanges: [ChangeObject.Change] = [
        .tags(tags), .acl(isPublic: true), .retention(retention, bypassesGovernance: false),
        .retention(nil, bypassesGovernance: true), .legalHold(true),
    ]

    static var operations: [AnyCommand] {
        var commands: [any Command] = [
            CreateBucket(
                name: photos, owner: alice, wrappedKey: [1],
                settings: BucketSettings(objectLock: lock)),
            CopyObject(
                bucket: photos, source: key("a"), version: id, key: key("b"), controls: controls),
            DeleteVersion(bucket: photos, key: key("a"), version: .null),
            DeleteVersion(bucket: photos, key: key("a"), version: name, bypassesGovernance: true),
        ]
        for change in bucketChanges {
            commands.append(ConfigureBucket(photos, change, owner: alice))
        }
        for change in objectChanges {
            commands.append(ChangeObject(bucket: photos, key: key("a"), version: id, change))
        }
        return commands.map(AnyCommand.init)
    }

    static let results: [CommandResult] = [
        CommandResult(ConfigureBucket.Outcome.bucketConfigured),
        CommandResult(ConfigureBucket.Outcome.bucketRefused(.lockNeedsVersioning)),
        CommandResult(ChangeObject.Outcome.objectChanged),
        CommandResult(DeleteObject.Outcome.objectHidden(by: id)),
        CommandResult(DeleteVersion.Outcome.versionDeleted(wasMarker: true)),
    ]

    static func configured(_ plain: Bucket) -> Bucket {
        var bucket = plain
        (bucket.crossOrigin, bucket.versioning) = ([CrossOriginTests.rule], .enabled)
        bucket.settings = BucketSettings(
            policy: "{}", publicAccessBlock: block, ownership: .objectWriter, isListable: true,
            lifecycle: LifecycleConfiguration(rules: rules, changed: time), objectLock: lock)
        return bucket
    }

    static let queries: [AnyQuery] = [
        AnyQuery(VersionQuery(name, of: key("a"), in: photos, withManifest: true)),
        AnyQuery(VersionQuery(.null, of: key("a"), in: photos, withManifest: false)),
        AnyQuery(
            VersionsQuery(
                ListVersions(
                    bucket: photos, prefix: [1], delimiter: [2], start: .after([3], name), limit: 4)
            )),
        AnyQuery(VersionsQuery(ListVersions(bucket: photos, start: .after([3], .null)))),
    ]

    static func answers(_ object: ListedObject) -> [CatalogAnswer] {
        let marker = ListedVersion.Content.deleteMarker(key("a"), id, at: time)
        let versions = [
            ListedVersion(isLatest: true, content: marker),
            ListedVersion(isLatest: false, content: .object(object)),
        ]
        return [
            .found(AnyAnswer(.deleteMarker(id, at: time), to: VersionQuery.self)),
            .found(
                AnyAnswer(
                    VersionPage(
                        versions.map { .entry($0) } + [.commonPrefix([1])], next: .after([2], .null)
                    ), to: VersionsQuery.self)),
        ]
    }
}
