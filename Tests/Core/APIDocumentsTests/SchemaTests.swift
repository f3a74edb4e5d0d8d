import APIDocuments
import APISchema
import FilesAPI
import Formats
import HTTPSyntax
import Testing

@Suite struct SchemaTests {
    /// The server's routes, which have the declared types, by a name such as `get /v1/files/{}`.
    static let routes: [String: FilesRoute] = {
        var routes: [String: FilesRoute] = [:]
        for (prefix, table) in [("/v1/", FilesRoute.all), ("/", FilesRoute.presigned)] {
            for route in table {
                let path = prefix + route.pattern.joined(separator: "/")
                routes[Self.name(route.method.description, path)] = route
            }
        }
        return routes
    }()

    static func name(_ method: String, _ path: String) -> String {
        "\(method.lowercased()) \(path.replacing(/{[\w*]+}/, with: "{}"))"
    }

    private static let documents: [String: any JSONConvertible.Type] = {
        var documents = Self.routes.compactMapValues {
            $0.types.response as? any JSONConvertible.Type
        }
        documents = documents.filter { $0.value != FileDocument.self }
        documents["Problem"] = ProblemDocument.self
        documents["Fetched"] = FetchedDocument.self
        // These respond with a job instead of a file if the client prefers that.
        documents["patch /v1/files/{}"] = JobDocument.self
        documents["post /v1/files/{}/copy"] = JobDocument.self
        return documents
    }()

    /// The schemas of all JSON responses under `/v1`, except those that are just a file. The
    /// presigned API has no document types, so `test_openapi.py` compares its actual responses.
    /// Neither has a spreadsheet's grid, which a decoder writes and `test_office.py` checks.
    private static let schemas: [String: Schema] = {
        var schemas = ["Problem": Schema(named: "Problem"), "Fetched": Schema(named: "Fetched")]
        let paths = Schema(Schema.root)["paths"]
        for path in paths.keys where path.hasPrefix("/v1/") && !path.hasSuffix("/pages/{number}") {
            for method in paths[path].keys {
                let responses = paths[path][method]["responses"]
                for status in responses.keys where status.hasPrefix("2") {
                    let schema = responses[status]["content"]["application/json"]["schema"]
                    guard schema.type != nil, !schema.includes("Entry") else { continue }
                    schemas[Self.name(method, path)] = schema
                }
            }
        }
        return schemas
    }()

    @Test func `every response has a document`() {
        #expect(Set(Self.schemas.keys).symmetricDifference(Self.documents.keys) == [])
    }

    @Test func `exactly the endpoints that are described with a file declare one`() {
        let paths = Schema(Schema.root)["paths"]
        for path in paths.keys where path.hasPrefix("/v1/") {
            for method in paths[path].keys {
                guard let route = Self.routes[Self.name(method, path)] else { continue }
                let isFile = ["200", "201"].contains {
                    paths[path][method]["responses"][$0]["content"]["application/json"]["schema"]
                        .includes("Entry")
                }
                #expect(isFile == (route.types.response == FileDocument.self), "\(method) \(path)")
            }
        }
    }

    @Test(arguments: Self.documents.keys.sorted())
    func `a document agrees with its schema`(name: String) throws {
        let (type, schema) = (try #require(Self.documents[name]), try #require(Self.schemas[name]))
        #expect(Self.differences(type, schema) == [])
    }

    @Test func `a file has the members of its schema`() {
        // Only `/v1/files` and `/v1/me/photo-folders` add the last two.
        let described =
            ["Entry", "Photo"].flatMap { Schema(named: $0).properties.map(\.name) } + [
                "children", "included",
            ]
        #expect(FileDocument.Field.allCases.map(\.rawValue).sorted() == described.sorted())
    }

    private struct Example: APIDocument {
        let fileID: String
        @Omittable var count: Int?
    }

    @Test(arguments: [
        ("file_id", "count: {type: integer}", true),
        ("file_id", "", false),
        ("file_id", "count: {type: integer}, more: {type: string}", false),
        ("file_id", "count: {type: string}", false),
        ("file_id", "count: {type: integer, nullable: true}", false),
        ("file_id, count", "count: {type: integer}", false),
        ("", "count: {type: integer}", false),
    ])
    func `a change on one side is noticed`(required: String, others: String, agrees: Bool) {
        let text = "{required: [\(required)], properties: {file_id: {type: string}, \(others)}}"
        #expect(Self.differences(Example.self, Schema(YAMLReader.read(text))).isEmpty == agrees)
    }

    /// A document must reproduce each value that its schema allows, and reject the others.
    private static func differences(_ type: any JSONConvertible.Type, _ schema: Schema) -> [String]
    {
        guard let full = type.init(json: schema.sample), !self.hasNil(full),
            self.sorted(full.json) == self.sorted(schema.sample)
        else { return ["the names or types differ"] }
        return schema.variants.filter { _, value, isValid in
            type.init(json: value).map { self.sorted($0.json) }
                != (isValid ? self.sorted(value) : nil)
        }.map(\.change)
    }

    static func hasNil(_ value: Any) -> Bool {
        let mirror = Mirror(reflecting: value)
        if mirror.displayStyle == .optional, mirror.children.isEmpty { return true }
        return !(value is FileDocument) && mirror.children.contains { self.hasNil($0.value) }
    }

    static func sorted(_ value: JSONValue) -> JSONValue {
        if case .array(let values) = value { return .array(values.map(self.sorted)) }
        guard let names = value.names else { return value }
        return .object(names.sorted().map { .init($0, self.sorted(value[$0] ?? .null)) })
    }
}
