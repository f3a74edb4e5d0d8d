import Formats
import HTTPSyntax
import Primitives

/// Configures versioning, and lists, restores and removes the versions in a bucket.
///
/// Requests throw `FileClientError.refused` if an edge rejects them, and `.retriesExhausted` if
/// every attempt fails.
package struct VersionClient: Sendable {
    let objects: ObjectClient

    private var edges: EdgeClient { self.objects.edges }

    private static let ruleID = "old versions"

    /// Enables versioning. Lifecycle rules that were set in another way stay.
    ///
    /// - Parameter days: How long to retain noncurrent versions, including existing ones, or `nil`
    ///   to keep them forever.
    package func enable(
        in bucket: RemotePath, days: Int?
    ) async throws(FileClientError) {
        let others = try await self.rules(of: bucket).filter { $0.first("ID")?.text != Self.ruleID }
        var document = XMLWriter(hasDeclaration: false)
        document.element("LifecycleConfiguration") { xml in
            for rule in others { xml.element(rule) }
            guard let days else { return }
            xml.element("Rule") { xml in
                xml.element("ID", Self.ruleID)
                xml.element("Filter")
                xml.element("Status", "Enabled")
                xml.element("Expiration") { $0.element("ExpiredObjectDeleteMarker", true) }
                xml.element("NoncurrentVersionExpiration") { $0.element("NoncurrentDays", days) }
            }
        }
        let isEmpty = others.isEmpty && days == nil
        _ = try await self.edges.fetch(
            EdgeRequest(isEmpty ? .delete : .put, bucket, query: [("lifecycle", "")]),
            body: isEmpty ? [] : document.bytes)
        try await self.setVersioning("Enabled", of: bucket)
    }

    private func rules(of bucket: RemotePath) async throws(FileClientError) -> [XMLElement] {
        var request = EdgeRequest(.get, bucket, query: [("lifecycle", "")])
        request.acceptedRefusals = [.notFound]
        let response = try await self.edges.fetch(request)
        return response.head.status == .notFound ? [] : try response.parse { $0.all("Rule") }
    }

    /// Suspends versioning. Existing versions are kept.
    package func suspend(in bucket: RemotePath) async throws(FileClientError) {
        try await self.setVersioning("Suspended", of: bucket)
    }

    private func setVersioning(
        _ status: String, of bucket: RemotePath
    ) async throws(FileClientError) {
        var document = XMLWriter(hasDeclaration: false)
        document.element("VersioningConfiguration") { $0.element("Status", status) }
        _ = try await self.edges.fetch(
            EdgeRequest(.put, bucket, query: [("versioning", "")]), body: document.bytes)
    }

    private func keepsVersions(_ bucket: RemotePath) async throws(FileClientError) -> Bool {
        let response = try await self.edges.fetch(
            EdgeRequest(.get, bucket, query: [("versioning", "")]))
        return response.document?.first("Status")?.text == "Enabled"
    }

    /// Returns one page of the versions of all keys that start with `path.key`.
    package func list(
        _ path: RemotePath, after cursor: VersionListingPage.Cursor? = nil
    ) async throws(FileClientError) -> VersionListingPage {
        var query = [
            ("versions", ""), ("encoding-type", "url"),
            ("max-keys", "\(TransferBounds.pageKeys)"), ("prefix", path.key),
        ]
        if let cursor {
            query += [("key-marker", cursor.key), ("version-id-marker", cursor.version)]
        }
        var request = EdgeRequest(.get, path.with(key: ""), query: query)
        request.subject = path.description
        let page = try await self.edges.fetch(request).parse(VersionListingPage.init)
        if let cursor, page.next == cursor { throw .malformedResponse(subject: path.description) }
        return page
    }

    /// Restores an old version by copying it. The current version is kept.
    ///
    /// - Parameter version: The version, or `nil` to undelete the latest one.
    /// - Returns: The version that was restored.
    /// - Throws: `.versioningDisabled`; without a version, `.noVersionToRestore` or `.notDeleted`.
    package func restore(
        _ path: RemotePath, version: String?
    ) async throws(FileClientError) -> String {
        let chosen: String
        if let version {
            chosen = version
        } else {
            guard let latest = try await self.latestKept(path) else {
                throw .noVersionToRestore(path)
            }
            guard !latest.isLatest else { throw .notDeleted(path) }
            chosen = latest.version
        }
        // Without versioning, the copy would overwrite the current version.
        guard try await self.keepsVersions(path.with(key: "")) else {
            throw .versioningDisabled(path)
        }
        try await self.objects.copy(version: chosen, of: path)
        return chosen
    }

    private func latestKept(
        _ path: RemotePath
    ) async throws(FileClientError) -> RemoteVersion? {
        var cursor: VersionListingPage.Cursor?
        repeat {
            let page = try await self.list(path, after: cursor)
            for version in page.versions {
                // Longer keys with this prefix sort after this key.
                guard version.key.utf8.elementsEqual(path.key.utf8) else { return nil }
                if !version.isDeleted { return version }
            }
            cursor = page.next
        } while cursor != nil
        return nil
    }

    /// Permanently removes all versions of the object `path.key` and of every object in the folder
    /// of that name. If `path` is a bucket, also removes the bucket.
    ///
    /// A key's latest version is removed last, so that an older one never becomes current. Stops
    /// after a version that can't be removed.
    package func remove(
        _ path: RemotePath, progress: TransferProgress,
        report: @escaping @Sendable (TransferEvent) -> Void
    ) async throws(FileClientError) {
        var cursor: VersionListingPage.Cursor?
        // A key's versions may continue on the next page. So its latest one waits here, and joins
        // `whole` only once the next key begins or the listing ends.
        var latest: ObjectToRemove?
        let failedBefore = progress.counts.filesFailed
        repeat {
            let page = try await self.list(path, after: cursor)
            cursor = page.next
            var older: [ObjectToRemove] = []
            var whole: [ObjectToRemove] = []
            for version in page.versions
            where version.key.utf8.elementsEqual(path.key.utf8)
                || version.key.utf8.starts(with: path.folderPrefix.utf8)
            {
                let object = ObjectToRemove(key: version.key, version: version.version)
                guard version.isLatest else {
                    older.append(object)
                    continue
                }
                if let latest { whole.append(latest) }
                latest = object
            }
            if cursor == nil, let latest { whole.append(latest) }
            progress.found(files: older.count + whole.count, bytes: 0)
            if cursor == nil { progress.foundAll() }
            for objects in [older, whole] {
                for batch in objects.batches(of: ObjectClient.keysPerRequest) {
                    try await self.objects.remove(
                        batch, in: path.bucket, progress: progress, report: report)
                }
                guard progress.counts.filesFailed == failedBefore else { return }
            }
        } while cursor != nil
        if path.isBucket { try await self.objects.remove(path) }
    }
}
