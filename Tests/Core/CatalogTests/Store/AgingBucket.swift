import Catalog
import CatalogSupport
import Primitives
import TestSupport
import Testing

/// The bucket `photos` over many days. It begins at 00:16 on the first day of 1970.
struct AgingBucket {
    static let day = Duration.seconds(86_400)

    let group: CatalogGroup

    init(_ changes: ConfigureBucket.Change...) throws {
        self.group = try CatalogGroup.withBucket()
        for change in changes { try self.configure(change) }
        try self.pass(days: 0)
    }

    func configure(_ change: ConfigureBucket.Change) throws {
        try expectEqual(self.group.send(ConfigureBucket(photos, change)), .bucketConfigured)
    }

    @discardableResult
    func store(_ name: String, size: UInt64 = 3, _ controls: ObjectControls = ObjectControls())
        throws -> VersionID
    {
        try self.group.send(
            PutObject(
                bucket: photos, key: key(name), size: size, etag: tag("t"),
                attributes: ObjectAttributes(controls: controls), content: put(name).content))
        return try #require(try self.group.view.head(key(name), in: photos)).version
    }

    @discardableResult
    func change(_ name: String, _ version: VersionID, _ change: ChangeObject.Change) throws -> Bool
    {
        try self.group.send(ChangeObject(bucket: photos, key: key(name), version: version, change))
            == .objectChanged
    }

    /// Lets days pass, does what the leader would, and returns the number of rows that were due.
    @discardableResult
    func pass(days: Int) throws -> Int {
        self.group.pass(Self.day * days)
        if days > 0 { try self.group.open(client) }
        var count = 0
        while let due = try ExpireRows.due(at: self.group.reading, in: self.group.view) {
            try #require(try self.group.apply(operation: due) == .rowsExpired)
            count += due.rows.count
            try #require(count < 10_000)
        }
        return count
    }

    /// The key of each version, with a `-` before that of a delete marker.
    func versions() throws -> [String] {
        try self.group.view.versions(ListVersions(bucket: photos)).entries.map {
            if case .object = $0.content { "\($0.key)" } else { "-\($0.key)" }
        }
    }
}
