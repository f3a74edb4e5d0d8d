import Catalog
import CatalogSupport
import Primitives
import TestSupport
import Testing
import Wire

/// Every command and query must have a sample, so none can be added or changed unnoticed.
@Suite struct FormatManifestTests {
    /// The formats that each version after the first introduced.
    private static let added: [UInt16: [String]] = [
        ClusterVersion.bucketTags.rawValue: ["bucket-setting 2"]
    ]

    private static func format(_ kind: String, _ sample: [UInt8]) -> String {
        "\(kind) \(sample[0]) \(String(StableHash.of(sample), radix: 16))"
    }

    @Test func `a catalog format changes only with a new cluster version`() throws {
        let results = try CatalogFormatTests.results + DriveSamples.results()
        var formats = try CatalogFormatTests.operations().map { Self.format("command", $0.encoded) }
        formats += results.map { Self.format("result", Array($0.bytes)) }
        formats += CatalogFormatTests.queries.map { Self.format("query", $0.encoded) }
        formats += try CatalogFormatTests.answers().map { Self.format("answer", $0.encoded) }
        formats += RowSchema.firstBytes.map { "row \($0)" }
        formats += BucketSetting.allCases.map { "bucket-setting \($0.rawValue)" }
        try FormatManifest.check(
            "catalog", formats: formats, added: Self.added,
            newest: (ClusterVersion.supported.upperBound.rawValue, ClusterVersion.newestRelease))
    }
}
