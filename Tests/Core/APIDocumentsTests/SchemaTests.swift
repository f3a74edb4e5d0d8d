import APIDocuments
import APISchema
import Formats
import Testing

@Suite struct SchemaTests {
    private static let documents: [String: any JSONConvertible.Type] = [
        "Problem": ProblemDocument.self,
        "Fetched": FetchedDocument.self,
        "post /v1/sessions": NewSessionDocument.self,
        "get /v1/sessions": DocumentList<SessionDocument>.self,
        "post /v1/me/file-sessions": NewSessionDocument.self,
        "get /v1/me": AccountDocument.self,
        "patch /v1/me": UserDocument.self,
        "put /v1/me/password": NewSessionDocument.self,
        "get /v1/me/two-factor": TwoFactorDocument.self,
        "post /v1/me/two-factor": TwoFactorSecretDocument.self,
        "put /v1/me/two-factor": RecoveryCodesDocument.self,
        "get /v1/sso": SignOnDocument.self,
        "post /v1/sso/sign-ins": AuthorizationDocument.self,
        "post /v1/me/sso": AuthorizationDocument.self,
        "post /v1/invitations": NewSessionDocument.self,
        "get /v1/access-keys": DocumentList<AccessKeyDocument>.self,
        "post /v1/access-keys": NewAccessKeyDocument.self,
        "get /v1/buckets": BucketPageDocument.self,
        "get /v1/webhooks": DocumentList<WebhookDocument>.self,
        "post /v1/webhooks": NewWebhookDocument.self,
        "post /v1/webhooks/{id}/test": WebhookDeliveryDocument.self,
        "get /v1/cluster/webhooks": DocumentPage<WebhookDocument>.self,
        "post /v1/users": NewUserDocument.self,
        "get /v1/users": UsersDocument.self,
        "get /v1/directory": DirectoryDocument.self,
        "get /v1/branding": BrandingDocument.self,
        "get /v1/config": DocumentList<ConfigSectionDocument>.self,
        "patch /v1/config/{section}": ConfigSectionDocument.self,
        "post /v1/config/{section}/test": DocumentList<ConfigFindingDocument>.self,
        "get /v1/policy": PolicyDocument.self,
        "post /v1/users/{name}/invitation": InvitationDocument.self,
        "get /v1/teams": DocumentPage<TeamDocument>.self,
        "post /v1/teams": NameDocument.self,
        "get /v1/teams/{name}": TeamDocument.self,
        "post /v1/teams/{name}/drives": NameDocument.self,
        "get /v1/cluster/setup": SetupDocument.self,
        "get /v1/cluster/packages": DocumentList<PackageDocument>.self,
        "get /v1/cluster/health": DocumentList<HealthDocument>.self,
        "get /v1/cluster": ClusterDocument.self,
        "get /v1/edges": EdgesDocument.self,
        "get /v1/drives": DocumentPage<DriveDocument>.self,
        "patch /v1/files/{id}": JobDocument.self,
        "post /v1/batch": BatchDocument.self,
        "post /v1/download-urls": DownloadURLsDocument.self,
        "get /v1/files/{id}/children": ChildrenDocument.self,
        "post /v1/files/{id}/copy": JobDocument.self,
        "get /v1/files/{id}/text": OpenedTextDocument.self,
        "put /v1/files/{id}/text": SavedTextDocument.self,
        "get /v1/files/{id}/replaced-saves/{hash}": ReplacedSaveDocument.self,
        "get /v1/files/{id}/encoding": EncodingDocument.self,
        "get /v1/files/{id}/sums": BlockHashesDocument.self,
        "get /v1/files/{id}/versions": DocumentPage<VersionDocument>.self,
        "get /v1/files/{id}/rewind": RewindDocument.self,
        "post /v1/files/{id}/rewind": JobDocument.self,
        "get /v1/files/{id}/rewind/activity": RewindActivityDocument.self,
        "get /v1/files/{id}/locks": DocumentList<LockDocument>.self,
        "post /v1/files/{id}/fences/{writer}": FenceDocument.self,
        "get /v1/access": AccessExplanationDocument.self,
        "get /v1/files/{id}/access": AccessListDocument.self,
        "get /v1/files/{id}/grants": DocumentPage<GrantDocument>.self,
        "get /v1/rules": RulesDocument.self,
        "get /v1/links": ShareLinksDocument.self,
        "get /v1/scanning/findings": FindingsDocument.self,
        "get /v1/me/links": ShareLinksDocument.self,
        "post /v1/user-imports": UserImportDocument.self,
        "get /v1/files/{id}/nested-links": NestedShareLinksDocument.self,
        "get /v1/files/{id}/links": DocumentList<ShareLinkDocument>.self,
        "post /v1/files/{id}/links": ShareLinkURLDocument.self,
        "patch /v1/files/{id}/links/{link}": ShareLinkDocument.self,
        "post /v1/files/{id}/links/{link}/reveal": ShareLinkURLDocument.self,
        "get /v1/files/{id}/activity": ItemActivityDocument.self,
        "get /v1/shares/with-me": SharedWithMeDocument.self,
        "get /v1/shares/by-me": SharedByMeDocument.self,
        "get /v1/me/notifications": InboxDocument.self,
        "get /v1/me/mail": MailPreferencesDocument.self,
        "patch /v1/me/mail": MailPreferencesDocument.self,
        "get /v1/search": SearchDocument.self,
        "get /v1/photos": SearchDocument.self,
        "get /v1/photos/months": PhotoMonthsDocument.self,
        "get /v1/files/{id}/locations": PhotoLocationsDocument.self,
        "get /v1/me/photo-folders": PhotoFoldersDocument.self,
        "get /v1/favorites": FavoritesDocument.self,
        "get /v1/uploads": DocumentPage<UploadDocument>.self,
        "post /v1/uploads": UploadProgressDocument.self,
        "get /v1/uploads/{id}": UploadProgressDocument.self,
        "put /v1/uploads/{id}/chunks/{number}": StoredPartDocument.self,
        "get /v1/jobs": DocumentList<JobDocument>.self,
        "get /v1/jobs/{id}": JobDocument.self,
        "get /v1/audit": AuditDocument.self,
        "get /v1/trash": TrashDocument.self,
        "get /v1/drives/{name}/backlog": BacklogDocument.self,
        "get /v1/drives/{name}/usage": DriveUsageDocument.self,
        "get /v1/drives/{name}/usage/largest": LargestItemsDocument.self,
        "get /v1/drives/{name}/usage/links": LinkUsageDocument.self,
        "get /v1/cluster/usage": ClusterUsageDocument.self,
        "get /v1/cluster/usage/accounts": AccountUsageDocument.self,
        "get /v1/tree/{id}": TreeDocument.self,
        "get /v1/mounts": MountsDocument.self,
        "get /v1/changes": ChangesDocument.self,
        "get /v1/notifications": FolderChangesDocument.self,
    ]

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
                    schemas["\(method) \(path)"] = schema
                }
            }
        }
        return schemas
    }()

    @Test func `every response has a document`() {
        #expect(Set(Self.schemas.keys).symmetricDifference(Self.documents.keys) == [])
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
