import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives

/// S3 access keys that users create for themselves.
enum AccessKeyOperations {
    static func list(_ request: FilesRequest) async throws -> DocumentList<AccessKeyDocument> {
        let user = try request.user
        let keys = try await request.accounts.accessKeys(of: user.owner)
        let now = request.drives.environment.wallClock
        let documents = keys.map { key in
            AccessKeyDocument(
                id: key.id.text, active: key.state == .active, bucket: key.scope?.bucket.text,
                prefix: key.scope?.prefix, access: key.scope?.access.name,
                expiresAt: key.scope?.expires.map { ISOTime.text($0) },
                expired: key.scope?.hasExpired(at: now) ?? false)
        }
        return DocumentList(documents)
    }

    static func create(_ request: FilesRequest, _ body: Requests.NewAccessKey) async throws
        -> NewAccessKeyDocument
    {
        let user = try request.user
        let scope = try await self.scope(in: body, request)
        let key = try await request.accounts.createAccessKey(for: user.owner, scope: scope)
        return NewAccessKeyDocument(id: key.id.text, secret: key.secret)
    }

    private static func scope(in body: Requests.NewAccessKey, _ request: FilesRequest) async throws
        -> KeyScope?
    {
        guard body.json != [:] else { return nil }
        guard let access = KeyScope.Access.named(body.access ?? "read-write") else {
            throw Refusal.invalid("access", "access must be read, write or read-write")
        }
        let bucket = try RequestValue.required(body.bucket ?? nil, "bucket")
        var scope = KeyScope(
            bucket: try RequestValue.bucket(bucket, "bucket"),
            prefix: try RequestValue.keyPrefix(body.prefix), access: access)
        if let seconds = body.lifetimeSeconds.map({ Int64(clamping: $0) }) {
            guard KeyScope.lifetimeSeconds.contains(seconds) else {
                throw Refusal.invalid("lifetime_seconds", "A key can last 1 second to 10 years")
            }
            scope.expires = request.drives.environment.wallClock + .seconds(seconds)
        }
        // The key couldn't create its bucket.
        _ = try await request.drives.objects.buckets.bucket(
            scope.bucket, deadline: request.deadline)
        return scope
    }

    static func delete(_ request: FilesRequest) async throws {
        let user = try request.user
        guard let id = AccessKeyID(request.captures[0]) else {
            throw AccountError.noSuchKey
        }
        try await request.accounts.deleteAccessKey(id, of: user.owner)
    }
}
