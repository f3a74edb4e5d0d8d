import Formats
import HTTPSyntax
import SimulatedAPI
import TestSupport
import Testing

@Suite struct HostileRequestTests {
    /// The target of a GET request, and the status and a part of the body of its response.
    private typealias Row = (target: String, status: Status, text: String)

    private static let fileCount = 2_000

    private static var rows: [Row] {
        let listing = "/ben?list-type=2&max-keys=1"
        let parameters = (0..<3_000).map { String($0, radix: 36) }.joined(separator: "&")
        return [
            // Every file of a large folder has the same common prefix.
            ("\(listing)&prefix=many/&delimiter=a", .ok, "<Prefix>many/a</Prefix>"),
            ("\(listing)&prefix=many/&delimiter=a&start-after=many/a1", .ok, "<KeyCount>1<"),
            // No file of a large folder has a path that is short enough for S3.
            ("\(listing)&prefix=long/", .ok, "<KeyCount>0<"),
            ("/v1/trash?cursor=\(Int64.max)-3w5e11264sgsf", .ok, "\"files\""),
            ("/v1/trash?\(parameters)&0", .badRequest, #""field":"0""#),
        ]
    }

    @Test(.ci) func `a hostile request gets its response, and the drive stays available`() throws {
        try APIClient.run { _, ben in
            let names = (0..<Self.fileCount).map { "a\($0)" }
            let long = String(repeating: "/" + String(repeating: "n", count: 255), count: 4)
            for folder in ["many", "long\(long)"] {
                let created = try await ben.expect(
                    201, "POST folders", ["path": "ben/\(folder)", "parents": true])
                try await ben.create(names, in: created.string("id")) { _ in "" }
            }

            for row in Self.rows {
                let response = try await ben.send("GET", row.target)
                expectEqual(response.status, row.status, "\(row.target.prefix(80))")
                #expect(response.text.contains(row.text), "\(row.target.prefix(80))")
                try await ben.put("ben/alive", "yes")
            }
        }
    }
}
