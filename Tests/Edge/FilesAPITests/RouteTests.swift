import FilesAPI
import Foundation
import HTTPSyntax
import SimulatedAPI
import TestSupport
import Testing

@Suite(.short) struct RouteTests {
    /// The operations of `ops/reference/openapi.yaml`, as `get /v1/files/{}`.
    private static func described() throws -> Set<String> {
        let text = try Checkout.text("ops/reference/openapi.yaml")
        var path = ""
        var methods: [String: [String]] = [:]
        for line in text.split(separator: "\n") {
            if line.hasPrefix("  /") {
                path = String(line.dropFirst(2).dropLast()).replacing(/{\w+}/, with: "{}")
            } else if line.hasPrefix("    $ref: \"#/paths/") {
                let pointer = String(line.drop { $0 != "~" }.dropLast())
                let target = pointer.replacing("~1", with: "/").replacing("%7Bid%7D", with: "{}")
                methods[path] = methods[target]
            } else if let match = line.wholeMatch(of: #/    (get|head|put|post|patch|delete):/#) {
                methods[path, default: []].append(String(match.1))
            }
        }
        return Set(methods.flatMap { entry in entry.value.map { "\($0) \(entry.key)" } })
    }

    private static func operations(_ routes: [FilesRoute], under prefix: String) -> [String] {
        routes.map { route in
            let pattern = route.pattern.joined(separator: "/").replacing("{*}", with: "{}")
            return "\(route.method.description.lowercased()) \(prefix)\(pattern)"
        }
    }

    @Test func `every operation is described, and nothing else is`() throws {
        let aliased = FilesRoute.presigned.filter { $0.pattern.first == "files" }
        var routes = Self.operations(FilesRoute.all, under: "/v1/")
        routes += Self.operations(FilesRoute.presigned, under: "/")
        routes += Self.operations(aliased, under: "/dropbox/v1/")
        expectEqual(Set(routes).count, routes.count)
        expectEqual(Set(routes).symmetricDifference(try Self.described()), [])
    }

    @Test func `every operation has a row in the role table`() {
        let operations = Set(RoleTable.groups.values.joined().map(\.operation))
        let routes = Self.operations(FilesRoute.all, under: "/v1/")
        expectEqual(operations.symmetricDifference(routes), [])
    }

    @Test func `a path may have its slashes percent-encoded`() throws {
        try APIClient.run { _, ben in
            try await ben.expect(201, "PUT content/ben%2Fd%2Fa?parents=true", text: "a")
            for path in ["ben/d/a", "ben%2Fd%2Fa", "ben/d%2fa"] {
                expectEqual(try await ben.get("content/\(path)").text, "a")
            }
            try await ben.expect(200, "GET archive/ben%2Fd")
            try await ben.expect(400, "GET content/ben%2F..%2Fada")
        }
    }
}
