import Cryptography
import FileClient
import Primitives
import Testing

@Suite struct PartPlanTests {
    private static let mebibyte: UInt64 = 1 << 20

    @Test(arguments: [
        (33 * mebibyte, 16 * mebibyte, 3), (160_000 * mebibyte, 16 * mebibyte, 10_000),
        (160_000 * mebibyte + 1, 32 * mebibyte, 5001), (5 << 40, 1024 * mebibyte, 5120),
    ])
    func `the part size grows to stay within the part limit`(
        sizeBytes: UInt64, partBytes: UInt64, count: Int
    ) {
        let plan = PartPlan(sizeBytes: sizeBytes)
        #expect(plan.partBytes == partBytes)
        #expect(plan.partCount == count)
    }

    @Test func `a requested part size is used unless it needs too many parts`() {
        #expect(PartPlan(sizeBytes: 40 << 20, wanted: 5 << 20).partCount == 8)
        #expect(PartPlan(sizeBytes: 1 << 40, wanted: 5 << 20).partBytes == 128 << 20)
    }

    @Test func `the parts cover the object contiguously`() {
        let plan = PartPlan(sizeBytes: (16 << 20) * 2 + 7)
        let ranges = (0..<plan.partCount).map(plan.range)
        #expect(ranges.map(\.lowerBound) == [0, 16 << 20, 32 << 20])
        #expect(ranges.map(\.upperBound) == [16 << 20, 32 << 20, plan.sizeBytes])
    }

    @Test func `the composite digest doesn't depend on buffer boundaries`() {
        let bytes = noise(1000)
        let parts = stride(from: 0, to: 1000, by: 300).map {
            SHA256.hash(Array(bytes[$0..<min($0 + 300, 1000)]))
        }
        let joined = PartsDigest<SHA256>.joined(parts, Base64.encode)
        for step in [1, 7, 299, 300, 301, 1000] {
            var digest = PartsDigest<SHA256>(partBytes: 300)
            for start in stride(from: 0, to: 1000, by: step) {
                digest.update(Array(bytes[start..<min(start + step, 1000)]))
            }
            #expect(digest.finish(Base64.encode) == joined)
        }
        #expect(joined.hasSuffix("-4"))
    }
}

@Suite struct UsageCountTests {
    @Test func `folders are reported once complete, and the total last`() {
        var count = UsageCount("box", prefix: "", depth: 1)
        var told: [Usage] = []
        for (key, size) in [("a", 1), ("b/c", 2), ("b/d/e", 4), ("b0", 8), ("c/", 0)] {
            told += count.add(key: key, sizeBytes: UInt64(size))
        }
        told += count.finish()
        #expect(
            told == [
                Usage(name: "b/", objects: 2, sizeBytes: 6),
                Usage(name: "c/", objects: 1, sizeBytes: 0),
                Usage(name: "box", objects: 5, sizeBytes: 15),
            ])
    }

    @Test func `nested folders come before their parents`() {
        var count = UsageCount("p/", prefix: "p/", depth: 2)
        var told: [Usage] = []
        for key in ["p/a/b/c/d", "p/a/x", "p/z"] { told += count.add(key: key, sizeBytes: 1) }
        told += count.finish()
        #expect(
            told == [
                Usage(name: "p/a/b/", objects: 1, sizeBytes: 1),
                Usage(name: "p/a/", objects: 2, sizeBytes: 2),
                Usage(name: "p/", objects: 3, sizeBytes: 3),
            ])
    }
}

@Suite struct CopyPlanTests {
    @Test(arguments: [
        ("box/a/b", "box/c", "a/b", "box/c"), ("box/a/b", "box/c/", "a/b", "box/c/b"),
        ("box/a/b", "new", "a/b", "new/b"), ("box/a", "new/c", "a/x/y", "new/c/x/y"),
        ("box/a/", "new", "a/x", "new/x"), ("box", "new/c", "x", "new/c/x"),
        ("box", "new", "a/x", "new/a/x"),
    ])
    func `each object maps to its destination`(
        source: String, destination: String, key: String, place: String
    ) throws {
        let plan = CopyPlan(
            from: try #require(RemotePath(source)), to: try #require(RemotePath(destination)))
        #expect(plan.place(of: key)?.description == place)
    }

    @Test(arguments: [
        ("box/a", "box/a/b", true), ("box/a", "box/a", true), ("box", "box/x", true),
        ("box/a", "box/ab", false), ("box/a/b", "box/a", false), ("box/a", "new/a/b", false),
    ])
    func `a folder is not copied into itself`(
        source: String, destination: String, isInside: Bool
    ) throws {
        let plan = CopyPlan(
            from: try #require(RemotePath(source)), to: try #require(RemotePath(destination)))
        #expect(plan.isIntoItself == isInside)
    }
}
