import Catalog
import CatalogSupport
import Primitives
import TestSupport
import Testing

@Suite struct ExpiryTurnsTests {
    @Test(arguments: [1, 20])
    func `a new leader's first step reaches an owner behind another's backlog`(buckets: Int) throws
    {
        let names = (0...buckets).map { bucketName("bucket\($0)") }
        let group = CatalogGroup()
        try group.own(names.map(\.slot))
        try group.open(client)
        let rule = LifecycleRule(id: "all", expiration: .age(.seconds(3_600)))
        for name in names {
            let isLast = name == names.last
            try group.send(create(name, owner: isLast ? bob : alice))
            try group.send(ConfigureBucket(name, .lifecycle([rule])))
            while let due = try ExpireRows.due(at: group.reading, in: group.view) {
                try group.apply(operation: due)
            }
            if isLast {
                group.pass(.seconds(86_400))
                try group.open(client)
            }
            let version = try group.version(of: name)
            for number in 0..<(isLast ? 3 : 200 / buckets) {
                try group.send(put("\(number)", in: name, sealedFor: version))
            }
        }
        group.pass(.seconds(2 * 86_400))
        let head = try #require(try ExpireRows.due(at: group.reading, in: group.view))
        try group.apply(operation: head)
        try expectEqual(group.view.hasObjects(names[buckets]), true)

        var turns = ExpiryTurns()
        let found = try turns.next(after: head, at: group.reading, in: group.view)
        let behind = try #require(found)
        try group.apply(operation: behind)
        expectEqual(behind.rows.count, 3)
        try expectEqual(group.view.hasObjects(names[buckets]), false)
    }

    @Test func `the sweep finds an upload behind another owner's`() throws {
        let (flood, quiet) = (bucketName("flood"), bucketName("quiet"))
        let group = CatalogGroup()
        try group.own([flood.slot, quiet.slot])
        try group.open(client)
        try group.send(create(flood, owner: alice))
        try group.send(create(quiet, owner: bob))
        for name in Array(repeating: flood, count: 20) + [quiet] {
            group.pass(.seconds(1))
            try group.send(
                OpenUpload(
                    bucket: name, key: key("a"), sealedFor: group.version(of: name),
                    attributes: ObjectAttributes(contentType: "t"), isImplicit: false))
        }
        let head = try group.view.abandonedUploads(untouchedSince: group.time, limit: 8)
        var turns = SweepTurns()
        let behind = try turns.uploads(behind: head, upTo: group.time, in: group.view)
        expectEqual(behind.map(\.bucket), [quiet])
    }
}
