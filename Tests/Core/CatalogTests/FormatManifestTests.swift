import Catalog
import CatalogSupport
import Primitives
import TestSupport
import Testing
import Wire

/// Every command and query must have a sample, so none can be added or changed unnoticed.
@Suite struct FormatManifestTests {
    /// How the formats that each version after the first introduced begin.
    private static let added: [UInt16: [String]] = [
        ClusterVersion.bucketTags.rawValue: ["command 116 ", "query 115 ", "row 72"],
        ClusterVersion.secondRelease.rawValue: [
            "command 147 ", "command 228 ", "command 237 ", "command 238 ", "command 239 ",
            "command 243 ", "command 244 ", "query 243 ", "query 244 ", "row 180", "row 181",
            "row 182", "command 157 ", "user-lock 200 ", "folder-mode 92 ",
        ],
    ]

    private static func format(_ kind: String, _ sample: [UInt8]) -> String {
        "\(kind) \(sample[0]) \(String(StableHash.of(sample), radix: 16))"
    }

    @Test func `a catalog format changes only with a new cluster version`() throws {
        let results = try CatalogFormatTests.results + DriveSamples.results()
        var formats = try CatalogFormatTests.operations().map { Self.format("command", $0.encoded) }
        formats.append(Self.format("user-lock", DriveSamples.userLock.encoded))
        formats.append(Self.format("folder-mode", DriveSamples.folderMode.encoded))
        formats += results.map { Self.format("result", Array($0.bytes)) }
        formats += CatalogFormatTests.queries.map { Self.format("query", $0.encoded) }
        formats += try CatalogFormatTests.answers().map { Self.format("answer", $0.encoded) }
        formats += RowSchema.firstBytes.map { "row \($0)" }
        let added = Self.added.mapValues { starts in
            formats.filter { format in starts.contains { format.hasPrefix($0) } }
        }
        try FormatManifest.check(
            "catalog", formats: formats, added: added,
            newest: (ClusterVersion.supported.upperBound.rawValue, ClusterVersion.newestRelease))
    }
}
