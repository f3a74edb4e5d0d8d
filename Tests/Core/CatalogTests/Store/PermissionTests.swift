import Catalog
import Primitives
import Signing
import TestSupport
import Testing

@Suite struct PermissionTests {
    private static func statement(
        _ effect: String = "Allow", who: String = #""Principal":"*""#,
        action: String = #""Action":"s3:GetObject""#,
        resource: String = #""Resource":"arn:aws:s3:::photos*""#, if condition: String = ""
    ) -> String {
        #"{"Effect":"\#(effect)",\#(who),\#(action),\#(resource),"Condition":{\#(condition)}}"#
    }

    private static let everything = #""Action":"s3:*""#

    private static func permissions(
        _ statements: String..., settings: BucketSettings = BucketSettings()
    ) throws -> BucketPermissions {
        var settings = settings
        if !statements.isEmpty {
            let text = #"{"Statement":[\#(statements.joined(separator: ","))]}"#
            _ = try BucketPolicy(text, of: photos)
            settings.policy = text
        }
        return BucketPermissions(
            Bucket(
                name: photos, version: photosVersion, owner: alice,
                created: Timestamp(milliseconds: 0), wrappedKey: [], settings: settings))
    }

    private static func request(
        _ action: S3Action = .getObject, _ name: String? = "a/é.jpg", by user: OwnerID? = nil,
        _ change: (inout AccessRequest) -> Void = { _ in }
    ) -> AccessRequest {
        var request = AccessRequest(action, name.map { key($0) })
        (request.user, request.time) = (user, Timestamp(milliseconds: 1_800_000_000_000))
        request.client = .init(
            address: "::ffff:10.1.2.3", isSecure: false, referer: "https://a.example/x",
            userAgent: nil)
        request.existing = ObjectControls(tags: [ObjectTag("Shown", "yes")])
        request.requested.tags = [ObjectTag("a", "1"), ObjectTag("b", "2")]
        change(&request)
        return request
    }

    @Test(arguments: [
        (#""IpAddress":{"aws:SourceIp":["::1","10.0.0.0/8"]}"#, true),
        (#""NotIpAddress":{"aws:SourceIp":["::1","10.0.0.0/8"]}"#, false),
        (#""Bool":{"aws:SecureTransport":false}"#, true),
        (#""Bool":{"AWS:securetransport":"true"}"#, false),
        (#""StringLike":{"aws:Referer":"https://?.example/*"}"#, true),
        (#""StringEquals":{"aws:Referer":"https://a.example/*"}"#, false),
        (#""StringEqualsIgnoreCase":{"aws:Referer":"HTTPS://a.example/X"}"#, true),
        (#""StringLike":{"aws:UserAgent":"*"}"#, false),
        (#""StringNotLike":{"aws:UserAgent":"*"}"#, true),
        (#""StringEqualsIfExists":{"aws:UserAgent":"x"}"#, true),
        (#""Null":{"aws:UserAgent":"true","aws:Referer":"true"}"#, false),
        (#""DateGreaterThan":{"aws:CurrentTime":"2027-01-15T08:59:59+01:00"}"#, true),
        (#""DateLessThan":{"aws:CurrentTime":"2027-01-15"}"#, false),
        (#""NumericLessThanEquals":{"aws:EpochTime":1800000000}"#, true),
        (#""StringEquals":{"s3:ExistingObjectTag/Shown":"yes"}"#, true),
        (#""StringEquals":{"s3:ExistingObjectTag/shown":"yes"}"#, false),
        (#""ForAllValues:StringEquals":{"s3:RequestObjectTagKeys":["a","c"]}"#, false),
        (#""ForAnyValue:StringEquals":{"s3:RequestObjectTagKeys":["a","c"]}"#, true),
    ])
    func `a condition holds as it does in IAM`(condition: String, holds: Bool) throws {
        let permissions = try Self.permissions(Self.statement(if: condition))
        #expect(
            permissions.decide(Self.request())
                == (holds ? .allowedPublicly : .denied(.nothingAllows)))
    }

    @Test(arguments: [
        statement("Deny", resource: #""Resource":"arn:aws:s3:::photos""#),
        statement("allow"), statement(who: #""NotPrincipal":{"AWS":"bob"}"#),
        statement(who: #""Principal":{"Service":"x"}"#), statement(who: #""Principal":{}"#),
        statement(who: #""Principal":{"AWS":"arn:aws:iam:::user/*"}"#),
        statement(who: #""Principal":"*","Conditions":{}"#),
        statement(action: #""Action":"s3:GetObjects""#), statement(action: #""NotAction":[]"#),
        statement(action: #""Action":"*","NotAction":"*""#),
        statement(resource: #""Resource":"arn:aws:s3:::other/*""#),
        statement(resource: #""Resource":"arn:aws:s3:::photos/${aws:username}/*""#),
        statement(if: #""StringEquals":{"aws:SourceVpc":"x"}"#),
        statement(if: #""ArnLike":{"aws:Referer":"x"}"#),
        statement(if: #""IpAddress":{"aws:SourceIp":"10.0.0"}"#),
        statement(if: #""DateLessThan":{"aws:CurrentTime":"soon"}"#),
        statement(action: everything, if: #""Null":{"s3:ExistingObjectTag/a":true}"#),
    ])
    func `what can't be evaluated is refused`(statement: String) {
        #expect(throws: PolicyError.self) { try Self.permissions(statement) }
    }

    @Test func `GetObject allows nothing else, not even listing or old versions`() throws {
        let permissions = try Self.permissions(Self.statement())
        expectEqual(
            S3Action.allCases.filter { permissions.decide(Self.request($0)).denial == nil },
            [
                .getObject
            ])
        expectEqual(
            permissions.decide(Self.request { $0.version = .null }), .denied(.nothingAllows))
    }

    @Test func `a Deny wins, also against the owner, who can still delete the policy`() throws {
        let permissions = try Self.permissions(
            Self.statement(), Self.statement("Deny", action: Self.everything))
        expectEqual(
            permissions.decide(Self.request(by: alice)), .denied(.statement(number: 2, sid: "")))
        expectEqual(permissions.decide(Self.request(.deleteBucketPolicy, nil, by: alice)), .allowed)
    }

    @Test func `the version null doesn't get around a Deny`() throws {
        let request = Self.request(by: alice) { $0.version = .null }
        try expectEqual(
            Self.permissions(Self.statement("Deny")).decide(request),
            .denied(.statement(number: 1, sid: "")))
    }

    @Test func `conditions without wildcards count against the budget too`() throws {
        let tests = (0..<500).map { #""s3:RequestObjectTag/\#($0)":true"# }.joined(separator: ",")
        let permissions = try Self.permissions(Self.statement(if: #""Null":{\#(tests)}"#))
        expectEqual(permissions.decide(Self.request()), .allowedPublicly)
        var budget = MatchBudget(steps: 20_000)
        expectEqual(permissions.decide(Self.request(), within: &budget), .denied(.policyTooComplex))
    }

    @Test func `the keys of a batch share a budget, and a spent one skips no Deny`() throws {
        let run = String(repeating: "a", count: 500)
        let permissions = try Self.permissions(
            Self.statement("Deny", resource: #""Resource":"arn:aws:s3:::photos/*\#(run)b*""#))
        var budget = MatchBudget(steps: 4_000)
        let decisions = [run + run, run + run, run + run, run + "b"].map {
            permissions.decide(Self.request(.getObject, $0, by: alice), within: &budget)
        }
        expectEqual(
            decisions, [.allowed, .allowed, .denied(.policyTooComplex), .denied(.policyTooComplex)])
    }

    @Test func `the largest ordinary policy needs little of the budget`() throws {
        let resources = (0..<280).map {
            #""arn:aws:s3:::photos/users/\#($0)/*","arn:aws:s3:::photos/*.e\#($0)""#
        }
        let permissions = try Self.permissions(
            Self.statement("Deny", resource: #""Resource":[\#(resources.joined(separator: ","))]"#))
        let name = "users/999/" + String(repeating: "a", count: 1_000)
        var budget = MatchBudget(steps: 20_000)
        expectEqual(
            permissions.decide(Self.request(.getObject, name, by: alice), within: &budget), .allowed
        )
    }

    @Test func `a batch is decided again once the policy or a condition on time changes`() throws {
        let statement = Self.statement(if: #""NumericLessThan":{"aws:EpochTime":1800000002}"#)
        let (earlier, same) = (try Self.permissions(statement), try Self.permissions(statement))
        let (old, other) = (Self.request(), try Self.permissions(Self.statement()))
        let requests = [
            Self.request { $0.time = old.time + .seconds(1) },
            Self.request { $0.time = old.time + .seconds(2) },
            Self.request { $0.allowsPublicAccess = false },
        ]
        expectEqual(
            requests.map { same.decidesAlike($0, as: old, by: earlier) }, [true, false, false])
        expectEqual(other.decidesAlike(old, as: old, by: earlier), false)
    }

    @Test func `a write's own headers don't allow the read that its condition implies`() throws {
        let permissions = try Self.permissions(
            Self.statement(action: Self.everything, if: #""Null":{"s3:RequestObjectTag/a":false}"#))
        let decisions = [ObjectPrecondition.absent, .present].map { condition in
            permissions.decide(Self.request(.putObject) { $0.precondition = condition })
        }
        expectEqual(decisions, [.allowedPublicly, .denied(.nothingAllows)])
    }

    @Test func `the Not forms exempt what they list`() throws {
        let permissions = try Self.permissions(
            Self.statement(action: Self.everything),
            Self.statement(
                "Deny", who: #""NotPrincipal":{"AWS":"arn:aws:iam:::user/bob"}"#,
                action: #""NotAction":"s3:Get*""#,
                resource: #""NotResource":"arn:aws:s3:::photos/in/?""#))
        let requests = [
            Self.request(.putObject), Self.request(.putObject, by: bob),
            Self.request(.putObject, "in/é"), Self.request(),
        ]
        expectEqual(
            requests.map { permissions.decide($0).denial == nil }, [false, true, true, true])
    }

    @Test func `a policy for everyone doesn't give the bucket away`() throws {
        let permissions = try Self.permissions(Self.statement(action: Self.everything))
        expectEqual(
            permissions.decide(Self.request(.putBucketPolicy, nil, by: bob)), .denied(.ownerOnly))
        for action in [S3Action.deleteBucket, .putObjectRetention, .bypassGovernanceRetention] {
            expectEqual(permissions.decide(Self.request(action)), .denied(.needsAccount))
        }
    }

    @Test(arguments: [
        #""NotIpAddress":{"aws:SourceIp":"::1"}"#, #""Null":{"aws:Referer":true}"#,
        #""BoolIfExists":{"aws:SecureTransport":true}"#, #""StringEquals":{"aws:Referer":"x"}"#,
    ])
    func `behind a cache node a condition on the client is decided against it`(condition: String)
        throws
    {
        let request = Self.request { $0.client = nil }
        try expectEqual(
            Self.permissions(Self.statement(if: condition)).decide(request), .denied(.nothingAllows)
        )
        try expectEqual(
            Self.permissions(Self.statement(), Self.statement("Deny", if: condition)).decide(
                request), .denied(.statement(number: 2, sid: "")))
    }

    @Test func `a Deny that is too expensive to match applies`() throws {
        let pattern = "*?" + String(repeating: "a", count: 5_000) + "b*"
        let deny = Self.statement("Deny", if: #""StringLike":{"aws:Referer":"\#(pattern)"}"#)
        let request = Self.request(by: alice) {
            $0.client = .init(
                address: "", isSecure: true, referer: String(repeating: "a", count: 20_000),
                userAgent: nil)
        }
        try expectEqual(Self.permissions(deny).decide(request), .denied(.policyTooComplex))
    }

    @Test(arguments: [("10.0.0.0/8", false), ("0.0.0.0/1", true), ("::/0", true)])
    func `only a narrow network makes a policy private`(network: String, isPublic: Bool) throws {
        let statement = Self.statement(if: #""IpAddress":{"aws:SourceIp":"\#(network)"}"#)
        try expectEqual(Self.permissions(statement).isPublic, isPublic)
    }

    @Test func `public-read allows GET on an object and listing on a bucket, unless it is blocked`()
        throws
    {
        let requests = [
            Self.request { $0.existing?.isPublic = true }, Self.request(.listBucket, nil),
            Self.request(),
        ]
        var settings = BucketSettings(isListable: true)
        try expectEqual(
            requests.map(Self.permissions(settings: settings).decide),
            [
                .allowedPublicly, .allowedPublicly, .denied(.nothingAllows),
            ])
        settings.publicAccessBlock = PublicAccessBlock(
            blocksACLs: false, ignoresACLs: true, blocksPolicy: false, restrictsPolicy: true)
        try expectEqual(
            requests.map(Self.permissions(Self.statement(), settings: settings).decide),
            [
                .denied(.publicAccessBlocked), .denied(.publicAccessBlocked),
                .denied(.publicAccessBlocked),
            ])
    }

    @Test(arguments: KeyScope.Access.allCases)
    func `no policy widens a scoped key`(access: KeyScope.Access) throws {
        let permissions = try Self.permissions(Self.statement(action: Self.everything))
        func allows(
            _ action: S3Action, _ name: String? = "a/b", prefix: String = "",
            bucket: BucketName = photos, expires: Timestamp? = nil
        ) -> Bool {
            let request = Self.request(action, name, by: alice) {
                $0.scope = KeyScope(bucket: bucket, prefix: "a/", access: access, expires: expires)
                $0.values[.prefix] = prefix
            }
            return permissions.decide(request).denial == nil
        }
        #expect(allows(.getObject) == (access != .write))
        #expect(allows(.listBucket, nil, prefix: "a/x") == (access != .write))
        #expect(allows(.putObject) == (access != .read))
        #expect(allows(.deleteObject) == (access == .readWrite))
        #expect(allows(.putObjectTagging) == (access == .readWrite))
        #expect(!allows(.listBucket, nil, prefix: "a"))
        for action in [S3Action.getObject, .putObject] {
            #expect(
                !allows(action, "ab", prefix: "a/") && !allows(action, bucket: bucketName("other")))
            #expect(!allows(action, expires: Self.request().time))
        }
        let wider: [S3Action] = [
            .putBucketPolicy, .putObjectAcl, .manageSignedURLs, .putLifecycleConfiguration,
            .putBucketNotification, .bypassGovernanceRetention, .putObjectLegalHold,
        ]
        expectEqual(wider.filter { allows($0) }, [])
    }
}
