import Foundation
import Gateway
import HTTPSyntax
import S3API
import TestSupport
import Testing

/// `ops/reference/s3-compatibility.md` must match the route table.
@Suite struct CompatibilityTableTests {
    private struct Row {
        let operation: String
        let request: String
        let here: String
    }

    /// Operations that share their request with another and differ by a header.
    private static let byField = ["CopyObject": "PutObject", "UploadPartCopy": "UploadPart"]

    private static func rows() throws -> [Row] {
        let text = try Checkout.text("ops/reference/s3-compatibility.md")
        return text.split(separator: "\n").filter { $0.hasPrefix("| `") }.flatMap { line -> [Row] in
            let cells = line.split(separator: "|").map {
                $0.trimmingCharacters(in: CharacterSet(charactersIn: " `"))
            }
            // The operations on one setting share a row, with a method for each.
            let words = cells[1].split(separator: " ")
            return zip(cells[0].components(separatedBy: "`, `"), words[0].split(separator: ",")).map
            {
                Row(operation: $0, request: "\($1) \(words[1])", here: cells[2])
            }
        }
    }

    private static func read(_ request: String) throws -> S3Call {
        let words = request.split(separator: " ").map(String.init)
        guard words.count == 2, let head = parsedHead(words[0], words[1]) else {
            throw S3Refusal(.invalidRequest)
        }
        return try S3Call(head.method, path: head.path, query: S3Query(head.query))
    }

    @Test func `the table's supported operations are exactly those that the API serves`() throws {
        let rows = try Self.rows()
        #expect(Set(rows.map(\.operation)).count == rows.count)
        for row in rows {
            switch row.here {
            case "yes", "differs":
                let name = Self.byField[row.operation] ?? row.operation
                #expect(try Self.read(row.request).route.name == name)
            case "no":
                #expect(
                    code { try Self.read(row.request) }
                        == "NotImplemented", "\(row.operation)")
            default: Issue.record("\(row.operation) is \(row.here)")
            }
        }
    }

    @Test func `every route appears in the table`() throws {
        let answered = Set(try Self.rows().filter { $0.here != "no" }.map(\.operation))
        for route in S3Route.all { #expect(answered.contains(route.name), "\(route.name)") }
    }
}
