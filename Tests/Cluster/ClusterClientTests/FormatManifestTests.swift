import Catalog
import ClusterClient
import Primitives
import TestSupport
import Testing

/// Every kind of call must be in `CallTable`, so none can be added or removed unnoticed.
@Suite struct FormatManifestTests {
    /// The formats that each version after the first introduced.
    private static let added: [UInt16: [String]] = [
        4: ["kind 115", "kind 116", "kind 117", "kind 1a0", "kind 402", "kind 403"],
        5: ["kind 135", "kind 142", "kind 404", "kind 405", "kind 406"],
    ]

    @Test func `a call changes only with a new cluster version`() throws {
        let kinds = CallTable.kinds.map { "kind \(String($0, radix: 16))" }
        let messages = MetaCallFormatTests.samples.map { "\($0.name): \(Hex.encode($0.bytes))" }
        try FormatManifest.check(
            "wire/calls", formats: kinds + messages, added: Self.added,
            newest: (ClusterVersion.supported.upperBound.rawValue, ClusterVersion.newestRelease))
    }
}
