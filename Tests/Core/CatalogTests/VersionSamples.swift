import Catalog
import CatalogNames
import Primitives

/// Sample commands, queries and answers about versions, for format tests.
enum VersionSamples {
    private static let id = VersionID(rawValue: 9).numbered
    private static let name = VersionName.number(id)
    private static let time = Timestamp(milliseconds: 5)

    static let operations: [CatalogOperation] = [
        .setVersioning(photos, .suspended), .setVersionLifetime(photos, .seconds(86_400)),
        .setVersionLifetime(photos, nil),
        AnyCommand(QueueVersionExpiry(bucket: photos, pauseSeconds: 3_600)),
        .deleteVersion(DeleteVersion(bucket: photos, key: key("a"), version: .null)),
        .deleteVersion(DeleteVersion(bucket: photos, key: key("a"), version: name)),
        .expireVersions(ExpireVersions(bucket: photos, key: key("a"))),
    ]

    static let results: [CommandResult] = [
        .versioningSet, .objectHidden(by: id), .versionDeleted(wasMarker: true),
        .versionsExpired(isDone: false),
    ]

    static let queries: [CatalogQuery] = [
        .version(photos, key("a"), name, withManifest: true),
        .version(photos, key("a"), .null, withManifest: false),
        .versions(
            ListVersions(
                bucket: photos, prefix: [1], delimiter: [2], start: .after([3], name), limit: 4)),
        .versions(ListVersions(bucket: photos, start: .after([3], .null))),
    ]

    static func answers(_ object: ListedObject) -> [CatalogAnswer] {
        let marker = ListedVersion.Content.deleteMarker(key("a"), id, at: time)
        let versions = [
            ListedVersion(isLatest: true, content: marker),
            ListedVersion(isLatest: false, content: .object(object)),
        ]
        return [
            .deleteMarker(id, at: time),
            .versions(
                VersionPage(
                    versions.map { .entry($0) } + [.commonPrefix([1])], next: .after([2], .null))),
        ]
    }
}
