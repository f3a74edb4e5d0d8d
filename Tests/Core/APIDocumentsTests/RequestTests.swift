import APIDocuments
import APISchema
import FilesAPI
import Formats
import Testing

@Suite struct RequestTests {
    private static let documents = SchemaTests.routes.compactMapValues {
        $0.types.request as? any RequestDocument.Type
    }

    /// The schemas of all JSON bodies. That of a configuration section has no fixed fields.
    private static let schemas: [String: Schema] = {
        var schemas: [String: Schema] = [:]
        let paths = Schema(Schema.root)["paths"]
        for path in paths.keys where path != "/v1/config/{section}" && !path.hasPrefix("/dropbox") {
            for method in paths[path].keys {
                schemas[SchemaTests.name(method, path)] = paths[path][method].body
            }
        }
        return schemas
    }()

    @Test func `every request has a document`() {
        #expect(Set(Self.schemas.keys).symmetricDifference(Self.documents.keys) == [])
    }

    @Test(arguments: Self.documents.keys.sorted())
    func `a document agrees with its schema`(name: String) throws {
        let (type, schema) = (try #require(Self.documents[name]), try #require(Self.schemas[name]))
        let full = try type.init(request: Self.withoutToken(schema.sample))
        #expect(!SchemaTests.hasNil(full))
        #expect(
            SchemaTests.sorted(full.json) == SchemaTests.sorted(Self.withoutToken(schema.sample)))
        // Where null has a meaning, the server itself requires the field.
        let checkedLater = ["days is missing", "quota_bytes is missing", "chunks is missing"]
        let differences = schema.variants.filter { change, value, isValid in
            let isAccepted = type.init(json: Self.withoutToken(value)) != nil
            return isValid
                ? !isAccepted
                : isAccepted && change.hasSuffix("is missing") && !checkedLater.contains(change)
        }
        #expect(differences.map(\.change) == [])
    }

    /// The server takes the credential out before it decodes a body.
    private static func withoutToken(_ value: JSONValue) -> JSONValue {
        guard case .object(let members) = value else { return value }
        return .object(members.filter { $0.name != "auth_token" })
    }

    @Test(arguments: [
        (#"{}"#, "changes", "changes is missing"),
        (#"{"changes": null}"#, "changes", "changes is missing"),
        (#"{"changes": {}}"#, "changes", "changes must be an array"),
        (#"{"changes": [1]}"#, "changes", "changes[0] must be an object"),
        (
            #"{"chnages": []}"#, "chnages",
            "chnages is not a field of this request. Use only restore_generation, atomic, changes"
        ),
        (
            #"{"changes": [{"action": "put"}, {"action": "put", "size": -1}]}"#, "size",
            "changes[1].size must be a whole number"
        ),
        (
            #"{"changes": [{"action": "move", "replace": 1}]}"#, "replace",
            "changes[0].replace must be true or false"
        ),
        (
            #"{"changes": [{"action": "move", "if_at": {"parent_id": 1}}]}"#, "if_at.parent_id",
            "changes[0].if_at.parent_id must be a string"
        ),
    ])
    func `an error names the field and says what is wrong`(
        body: String, field: String, message: String
    ) throws {
        let json = try #require(JSONValue(Array(body.utf8)))
        let error = #expect(throws: RequestError.self) { try Requests.Batch(request: json) }
        #expect([error?.field, error?.message] == [field, message])
    }

    @Test(
        arguments: [
            ([:], nil), (["quota_bytes": .null], .some(nil)), (["quota_bytes": .integer(7)], 7),
        ] as [(JSONValue, UInt64??)])
    func `a change tells a missing field from a null one`(json: JSONValue, quota: UInt64??) throws {
        #expect(try Requests.UserChange(request: json).quotaBytes == quota)
        #expect(Requests.UserChange(quotaBytes: quota).json == json)
    }
}
