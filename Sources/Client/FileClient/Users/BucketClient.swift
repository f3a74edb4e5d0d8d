import APIDocuments
import HTTPSyntax

/// Manages the signed-in user's buckets and access keys.
///
/// Methods throw the errors of `DriveClient`.
package struct BucketClient {
    private let api: DriveClient

    package init(_ api: DriveClient) { self.api = api }

    package func buckets() async throws(FileClientError) -> [BucketDocument] {
        var (buckets, cursor) = ([BucketDocument](), String?.some(""))
        while let last = cursor {
            let page: BucketPageDocument = try await self.api.send(
                .get, ["buckets"], query: [("cursor", last)], about: "list of buckets"
            ).decode()
            buckets += page.buckets
            cursor = page.cursor
        }
        return buckets
    }

    package func create(_ name: String) async throws(FileClientError) {
        _ = try await self.api.send(.post, ["buckets"], Requests.NewBucket(name: name), about: name)
    }

    /// Deletes a bucket, or returns `false` if it has objects, versions or delete markers.
    ///
    /// - Throws: `.refused` if there is no such bucket, or the user may not delete it.
    package func deleteIfEmpty(_ name: String) async throws(FileClientError) -> Bool {
        do {
            try await ObjectClient(edges: self.api.edges).remove(RemotePath(bucket: name))
            return true
        } catch {
            if case .refused(let refusal, _) = error, refusal.code == "BucketNotEmpty" {
                return false
            }
            throw error
        }
    }

    package func setPublic(_ isPublic: Bool, _ name: String) async throws(FileClientError) {
        _ = try await self.api.send(
            .put, ["buckets", name, "access"], Requests.BucketAccess(public: isPublic), about: name)
    }

    /// Sets the expiry for a prefix, or removes it if `days` is `nil`.
    package func setExpiry(days: Int?, prefix: String, in name: String)
        async throws(FileClientError)
    {
        let document = Requests.BucketExpiry(
            days: .some(days.map { UInt64(clamping: $0) }), prefix: prefix)
        _ = try await self.api.send(.put, ["buckets", name, "expiry"], document, about: name)
    }

    package func keys() async throws(FileClientError) -> [AccessKeyDocument] {
        try await self.api.list(["access-keys"], about: "list of access keys")
    }

    package func createKey(bucket: String, prefix: String, access: String, lifetimeSeconds: Int?)
        async throws(FileClientError) -> NewAccessKeyDocument
    {
        let document = Requests.NewAccessKey(
            bucket: bucket, prefix: prefix, access: access,
            lifetimeSeconds: lifetimeSeconds.map { UInt64(clamping: $0) })
        return try await self.api.send(.post, ["access-keys"], document, about: bucket).decode()
    }

    package func deleteKey(_ id: String) async throws(FileClientError) {
        _ = try await self.api.send(.delete, ["access-keys", id], about: "access key \(id)")
    }
}
