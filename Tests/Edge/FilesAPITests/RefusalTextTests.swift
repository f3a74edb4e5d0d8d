import Catalog
import Formats
import SimulatedAPI
import TestSupport
import Testing

/// A refusal names its own limit, with the number.
@Suite struct RefusalTextTests {
    @Test func `each of a drive's limits has a text of its own, with a number`() {
        let limits = DriveRefusal.allCases.filter(Self.isLimit)
        expectEqual(Set(limits.map(\.description)).count, 10)
        for limit in limits { #expect(limit.description.contains { $0.isNumber }, "\(limit)") }
    }

    private static func isLimit(_ refusal: DriveRefusal) -> Bool {
        switch refusal {
        case .tooDeep, .tooManyChanges, .tooManyFiles, .changeQuotaExceeded, .tooManyGrants,
            .tooManyLinks, .tooManyUploads, .tooManyLocks, .tooManyHolders, .tooManyJobs:
            true
        default: false
        }
    }

    @Test func `the link beyond the limit is told of links`() throws {
        try APIClient.run(nodeCount: 1) { ada, _ in
            let line = "POST files/\(try await ada.create("ada/a"))/links"
            for _ in 0..<CatalogLimits.linksPerItem { try await ada.expect(201, line, [:]) }
            let refusal = try await ada.expect(409, line, [:]).hasCode("too-many")
            expectTrue(refusal.string("detail").contains("at most 100 links"))
        }
    }

    @Test func `a body that is too large or too deep is told the limit`() throws {
        try APIClient.run(nodeCount: 1) { ada, _ in
            let deep = String(repeating: "[", count: 500)
            let large = String(repeating: " ", count: 2 << 20)
            for (text, words) in [(deep, "at most 16 levels"), (large, " bytes. Send less")] {
                let refusal = try await ada.expect(400, "POST folders", text: text)
                #expect(refusal.string("detail").contains(words))
            }
        }
    }
}
