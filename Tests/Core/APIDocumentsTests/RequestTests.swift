import APIDocuments
import APISchema
import Formats
import Testing

@Suite struct RequestTests {
    private static let documents: [String: any RequestDocument.Type] = [
        "post /v1/sessions": Requests.SignIn.self,
        "post /v1/me/file-sessions": Requests.FileSession.self,
        "post /v1/sso/sign-ins": Requests.SignOn.self,
        "post /v1/me/sso": Requests.SignOnConfirmation.self,
        "patch /v1/me": Requests.Profile.self,
        "post /v1/me/reauthenticate": Requests.Reauthentication.self,
        "put /v1/me/password": Requests.PasswordChange.self,
        "patch /v1/me/mail": Requests.MailPreferences.self,
        "put /v1/me/email-confirmation": Requests.EmailConfirmation.self,
        "put /v1/me/two-factor": Requests.TwoFactor.self,
        "post /v1/password-reset": Requests.ForgottenPassword.self,
        "put /v1/password-reset": Requests.PasswordReset.self,
        "post /v1/invitations": Requests.Invitation.self,
        "post /v1/access-keys": Requests.NewAccessKey.self,
        "post /v1/buckets": Requests.NewBucket.self,
        "put /v1/buckets/{name}/access": Requests.BucketAccess.self,
        "put /v1/buckets/{name}/expiry": Requests.BucketExpiry.self,
        "post /v1/webhooks": Requests.NewWebhook.self,
        "post /v1/user-imports": Requests.UserImport.self,
        "post /v1/users": Requests.NewUser.self,
        "patch /v1/users/{name}": Requests.UserChange.self,
        "put /v1/branding": Requests.Branding.self,
        "post /v1/config/{section}/test": Requests.ConfigTest.self,
        "patch /v1/policy": Requests.Policy.self,
        "post /v1/teams": Requests.NewTeam.self,
        "patch /v1/teams/{name}": Requests.TeamChange.self,
        "put /v1/teams/{name}/members/{username}": Requests.Membership.self,
        "post /v1/teams/{name}/drives": Requests.NewDrive.self,
        "patch /v1/cluster/setup": Requests.Setup.self,
        "patch /v1/drives/{name}": Requests.DriveChange.self,
        "patch /v1/files/{id}": Requests.MoveOrCopy.self,
        "post /v1/files/{id}/copy": Requests.MoveOrCopy.self,
        "post /v1/folders": Requests.NewFolder.self,
        "post /v1/batch": Requests.Batch.self,
        "post /v1/fetch": Requests.Fetch.self,
        "post /v1/download-urls": Requests.DownloadURLs.self,
        "post /v1/files/{id}/rewind": Requests.Rewind.self,
        "post /v1/files/{id}/grants": Requests.Grant.self,
        "post /v1/files/{id}/links": Requests.ShareLink.self,
        "patch /v1/files/{id}/links/{link}": Requests.ShareLink.self,
        "post /v1/files/{id}/links/{link}/mail": Requests.LinkMail.self,
        "patch /v1/shares/with-me/{id}": Requests.ShareAnswer.self,
        "post /v1/me/notifications/read": Requests.ReadNotifications.self,
        "put /v1/me/photo-folders": Requests.PhotoFolders.self,
        "post /v1/uploads": Requests.NewUpload.self,
        "post /v1/uploads/{id}/complete": Requests.UploadCompletion.self,
        "post /v1/trash/{id}/restore": Requests.Restore.self,
        "post /files/presigned-url": Requests.UploadInParts.self,
        "post /files/upload": Requests.PresignedUpload.self,
        "patch /files/{id}/chunks": Requests.PartReport.self,
        "post /files/share": Requests.PresignedShare.self,
        "post /api/initiate-upload": Requests.NewMultipartUpload.self,
        "post /api/get-presigned-url": Requests.PartURL.self,
        "post /api/complete-upload": Requests.MultipartCompletion.self,
    ]

    /// The schemas of all JSON bodies. That of a configuration section has no fixed fields.
    private static let schemas: [String: Schema] = {
        var schemas: [String: Schema] = [:]
        let paths = Schema(Schema.root)["paths"]
        for path in paths.keys where path != "/v1/config/{section}" && !path.hasPrefix("/dropbox") {
            for method in paths[path].keys {
                schemas["\(method) \(path)"] = paths[path][method].body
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
            "chnages is not a field of this request. Use only restore_generation, changes"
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
