import FilesAPI
import Foundation
import HTTPSyntax
import TestSupport
import Testing

@Suite struct RouteTests {
    /// The operations of `ops/reference/openapi.yaml`, as `get /v1/files/{}`.
    private static func described() throws -> Set<String> {
        let text = try Checkout.text("ops/reference/openapi.yaml")
        var path = ""
        var operations: Set<String> = []
        for line in text.split(separator: "\n") {
            if line.hasPrefix("  /v1/") {
                path = String(line.dropFirst(2).dropLast()).replacing(/{\w+}/, with: "{}")
            } else if let match = line.wholeMatch(of: #/    (get|head|put|post|patch|delete):/#) {
                operations.insert("\(match.1) \(path)")
            }
        }
        return operations
    }

    @Test func `every operation is described, and nothing else is`() throws {
        let routes = FilesRoute.all.map { route in
            let pattern = route.pattern.joined(separator: "/").replacing("{*}", with: "{}")
            return "\(route.method.description.lowercased()) /v1/\(pattern)"
        }
        expectEqual(Set(routes).count, routes.count)
        #expect(Set(routes) == (try Self.described()))
    }

    @Test func `every operation has a row in the role table`() throws {
        let operations = Set(RoleTable.groups.values.joined().map(\.operation))
        expectEqual(operations.symmetricDifference(try Self.described()), [])
    }
}
