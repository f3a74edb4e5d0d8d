import APIDocuments
import Catalog
import FileClient
import IORuntime
import Primitives
import Settings

/// `holdfast bucket`: manages the signed-in user's buckets and their access keys.
enum BucketCommand {
    /// The summary of `key`, `bucket` and `access`, which share a row in the command list.
    static let summary = "manage keys and S3 buckets; explain access"

    static let subcommand = Subcommand(
        name: "bucket", summary: Self.summary,
        help: """
            \(Self.verbs.usage(of: "bucket"))

            Manage your S3 buckets and their access keys. Requires holdfast login.

            \(Self.verbs.summaries)

              --prefix PREFIX  only objects whose names start with PREFIX, such as logs/
              --access MODE    for a key: read, write (only upload) or read-write (default)
              --expires WHEN   for a key: a duration such as 90d, or a date

            Connection options: holdfast help connection

            """,
        verbs: Self.verbs, shared: ClientSettings.optionNames)

    private static let verbs: [Verb] = [
        Verb("list") { call in
            let buckets = try await Self.buckets(call)
            try call.list(buckets, json: \.self, cells: Self.bucketCells)
        },
        Verb("create", "BUCKET") { call in
            let name = call.operands[0]
            try await call.drives().send(API.createBucket(body: .init(name: name), about: name))
            try OutputLine.report("created the private bucket \(name)")
        }.unless(.alreadyExists) { call in
            try await Self.buckets(call).contains { $0.name == call.operands[0] }
        },
        Verb(
            "delete", "BUCKET", help: "delete an empty bucket, and its unfinished uploads",
            run: Self.delete
        ).unless(.alreadyAbsent) { call in
            try await Self.buckets(call).allSatisfy { $0.name != call.operands[0] }
        },
        Verb("public", "BUCKET", help: "let anyone download its objects, but not list them") {
            call in
            try await Self.setPublic(true, call)
            try OutputLine.report("anyone can now download the objects in \(call.operands[0])")
        },
        Verb(
            "private", "BUCKET",
            help: "block all public access, and delete the policy's statements that allow it"
        ) {
            call in
            try await Self.setPublic(false, call)
            try OutputLine.report("\(call.operands[0]) is now private")
        },
        Verb(
            "expire", "BUCKET DAYS|never [OPTIONS]", also: "[--prefix PREFIX]…",
            help: "permanently delete objects DAYS after their upload, including existing ones, "
                + "and old versions DAYS after they were replaced",
            run: Self.expire),
        Verb("key create", "BUCKET [OPTIONS]", also: KeyCommand.scopeOptions) { call in
            let now = call.environment.wallClock
            let scope = try KeyCommand.scope(in: call.operands[0], call.options, from: now)
            let wanted = Requests.NewAccessKey(
                bucket: scope.bucket.text, prefix: scope.prefix, access: scope.access.name,
                lifetimeSeconds: scope.expires.map { UInt64(clamping: $0.seconds - now.seconds) })
            let key = try await call.drives().fetch(
                API.createAccessKey(body: wanted, about: scope.bucket.text))
            KeyCommand.report((key.id, key.secret), nil)
        },
        Verb("key list") { call in
            let keys = try await Self.keys(call)
            try call.list(keys, json: \.self, cells: Self.keyCells)
        },
        Verb("key delete", "ID") { call in
            let id = call.operands[0]
            try await call.drives().send(API.deleteAccessKey(id, about: "access key \(id)"))
            try OutputLine.report("deleted access key \(id)")
        }.unless(.alreadyAbsent) { call in
            try await Self.keys(call).allSatisfy { $0.id != call.operands[0] }
        },
    ]

    private static func buckets(_ call: Invocation) async throws -> [BucketDocument] {
        try await call.drives().list(
            API.listBuckets(about: "list of buckets"), hasLimit: false, \.buckets)
    }

    private static func keys(_ call: Invocation) async throws -> [AccessKeyDocument] {
        try await call.drives().fetch(API.listAccessKeys(about: "list of access keys")).elements
    }

    private static func setPublic(_ isPublic: Bool, _ call: Invocation) async throws {
        let name = call.operands[0]
        try await call.drives().send(
            API.setBucketAccess(name, body: .init(public: isPublic), about: name))
    }

    private static func delete(_ call: Invocation) async throws {
        let name = call.operands[0]
        // With a key after the name, the same request would delete an object.
        guard BucketName(name) != nil else {
            throw CommandError.usage("invalid bucket name '\(name)'")
        }
        let (client, drives) = try await ClientCommand.signedIn(
            call.options, call.environment, for: call.command)
        guard try await !drives.names().contains(name) else {
            throw CommandError.usage("\(name) is a drive, not a bucket")
        }
        do throws {
            try await client.objects.remove(RemotePath(bucket: name))
        } catch FileClientError.refused(let refusal, _) where refusal.code == "BucketNotEmpty" {
            throw CommandError.failed(
                "\(name) is not empty; to delete it permanently with all objects and versions, "
                    + "run holdfast rm -r --versions /\(name)", code: .refused)
        }
        try OutputLine.report("deleted the bucket \(name)")
    }

    private static func expire(_ call: Invocation) async throws {
        let (name, days) = (call.operands[0], Int(call.operands[1]))
        guard days != nil || call.operands[1] == "never" else {
            throw CommandError.usage(
                "expected a number of days or never, not '\(call.operands[1])'")
        }
        let prefix = try KeyCommand.prefix(call.options)
        let rule = Requests.BucketExpiry(
            days: .some(days.map { UInt64(clamping: $0) }), prefix: prefix)
        try await call.drives().send(API.setBucketExpiry(name, body: rule, about: name))
        try OutputLine.report(
            days.map { Self.expiry(of: "\(name)/\(prefix)", days: $0) }
                ?? "removed the expiry of \(name)/\(prefix)*")
    }

    private static func expiry(of prefix: String, days: Int) -> String {
        "\(prefix)* expires after \(TransferText.counted(days, "day"))"
    }

    private static func bucketCells(_ bucket: BucketDocument) -> [String] {
        var notes = bucket.expiry.map { Self.expiry(of: $0.prefix, days: $0.days) }
        if bucket.otherRules > 0 {
            notes.append(TransferText.counted(bucket.otherRules, "custom lifecycle rule"))
        }
        if let time = bucket.lastExpiredAt {
            notes.append("\(bucket.expiredCount) expired, last on \(ListTime.text(time))")
        }
        if bucket.customPolicy { notes.append("custom policy") }
        if let lock = bucket.objectLock { notes.append(lock) }
        let access =
            ["per-object": "objects can be public", "custom-public": "public by custom rules"][
                bucket.access] ?? bucket.access
        return [bucket.name, TransferText.size(bucket.size), access, notes.joined(separator: "; ")]
    }

    private static func keyCells(_ key: AccessKeyDocument) -> [String] {
        let objects = key.bucket.map { "\($0)/\(key.prefix ?? "")*" } ?? "*"
        let state = key.expired ? "expired" : key.active ? "active" : "disabled"
        let end = key.expiresAt.map { "until \(ListTime.text($0))" } ?? ""
        return [key.id, objects, key.access ?? "full", state, end]
    }
}
