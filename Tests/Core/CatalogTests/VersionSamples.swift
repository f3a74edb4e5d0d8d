import Catalog
import Primitives

/// Sample commands, queries and answers about versions, for format tests.
enum VersionSamples {
    private static let id = VersionID(rawValue: 9).numbered
    private static let name = VersionName.number(id)
    private static let time = Timestamp(milliseconds: 5)

    static let operations: [AnyCommand] = [
        AnyCommand(SetVersioning(bucket: photos, versioning: .suspended)),
        AnyCommand(SetVersionExpiry(bucket: photos, lifetime: .seconds(86_400))),
        AnyCommand(SetVersionExpiry(bucket: photos, lifetime: nil)),
        AnyCommand(QueueVersionExpiry(bucket: photos, pauseSeconds: 3_600)),
        AnyCommand(DeleteVersion(bucket: photos, key: key("a"), version: .null)),
        AnyCommand(DeleteVersion(bucket: photos, key: key("a"), version: name)),
        AnyCommand(ExpireVersions(bucket: photos, key: key("a"))),
    ]

    static let results: [CommandResult] = [
        CommandResult(SetVersionExpiry.Outcome.versioningSet),
        CommandResult(DeleteObject.Outcome.objectHidden(by: id)),
        CommandResult(DeleteVersion.Outcome.versionDeleted(wasMarker: true)),
        CommandResult(ExpireVersions.Outcome.versionsExpired(isDone: false)),
    ]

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
