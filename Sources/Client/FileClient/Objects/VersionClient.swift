import Formats
import HTTPSyntax
import Primitives

/// Older versions of objects, which a bucket keeps if it is asked to.
package struct VersionClient: Sendable {
    let objects: ObjectClient

    private var edges: EdgeClient { self.objects.edges }

    /// Keeps older versions of the bucket's objects from now on.
    ///
    /// - Parameter days: how long to keep them; nil: permanently. Applies to existing versions too.
    package func keep(
        in bucket: RemotePath, days: Int?
    ) async throws(FileClientError) {
        if let days {
            var document = XMLWriter(hasDeclaration: false)
            document.element("LifecycleConfiguration") { xml in
                xml.element("Rule") { xml in
                    xml.element("Status", "Enabled")
                    xml.element("NoncurrentVersionExpiration") {
                        $0.element("NoncurrentDays", days)
                    }
                }
            }
            _ = try await self.edges.fetch(
                EdgeRequest(.put, bucket, query: [("lifecycle", "")]), body: document.bytes)
        } else {
            _ = try await self.edges.fetch(EdgeRequest(.delete, bucket, query: [("lifecycle", "")]))
        }
        try await self.setVersioning("Enabled", of: bucket)
    }

    /// Stops keeping older versions. Existing ones stay.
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
        let answer = try await self.edges.fetch(
            EdgeRequest(.get, bucket, query: [("versioning", "")]))
        return answer.document?.first("Status")?.text == "Enabled"
    }

    /// One page of the versions of all keys that begin with `path.key`.
    package func list(
        _ path: RemotePath, after place: VersionListingPage.Place? = nil
    ) async throws(FileClientError) -> VersionListingPage {
        var query = [
            ("versions", ""), ("encoding-type", "url"),
            ("max-keys", "\(TransferBounds.pageKeys)"), ("prefix", path.key),
        ]
        if let place {
            query += [("key-marker", place.key), ("version-id-marker", place.version)]
        }
        var request = EdgeRequest(.get, path.with(key: ""), query: query)
        request.subject = path.description
        let answer = try await self.edges.fetch(request)
        guard let document = answer.document, let page = VersionListingPage(document),
            page.next == nil || page.next != place
        else { throw .malformedAnswer(subject: path.description) }
        return page
    }

    /// Makes an older version of an object the current one, by a copy. The present version is kept.
    ///
    /// - Parameter version: nil: the latest one, if a delete marker hides it.
    /// - Returns: the version that was restored.
    package func restore(
        _ path: RemotePath, version: String?
    ) async throws(FileClientError) -> String {
        let chosen: String
        if let version {
            chosen = version
        } else {
            guard let latest = try await self.latestKept(path) else { throw .nothingKept(path) }
            guard !latest.isLatest else { throw .notDeleted(path) }
            chosen = latest.version
        }
        // Otherwise the copy would replace the present version.
        guard try await self.keepsVersions(path.with(key: "")) else { throw .keepsNoVersions(path) }
        try await self.objects.copy(version: chosen, of: path)
        return chosen
    }

    private func latestKept(
        _ path: RemotePath
    ) async throws(FileClientError) -> ListedVersion? {
        var place: VersionListingPage.Place?
        repeat {
            let page = try await self.list(path, after: place)
            for version in page.versions {
                // Other keys with this prefix come after this one.
                guard version.key.utf8.elementsEqual(path.key.utf8) else { return nil }
                if !version.isDeleted { return version }
            }
            place = page.next
        } while place != nil
        return nil
    }

    /// Removes every version of the object with the key `path.key` and of all objects in the folder
    /// of that name, permanently. For a bucket alone, removes all versions and then the bucket.
    /// Removes the latest version last; otherwise an older one would become current. Ends if one
    /// cannot be removed.
    package func remove(
        _ path: RemotePath, progress: TransferProgress,
        report: @escaping @Sendable (TransferEvent) -> Void
    ) async throws(FileClientError) {
        var place: VersionListingPage.Place?
        var latest: ObjectToRemove?
        let failedBefore = progress.counts.filesFailed
        repeat {
            let page = try await self.list(path, after: place)
            place = page.next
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
            if place == nil, let latest { whole.append(latest) }
            progress.found(files: older.count + whole.count, bytes: 0)
            if place == nil { progress.foundAll() }
            for objects in [older, whole] {
                try await self.remove(objects, in: path.bucket, progress: progress, report: report)
                guard progress.counts.filesFailed == failedBefore else { return }
            }
        } while place != nil
        if path.isBucket { try await self.objects.remove(path) }
    }

    private func remove(
        _ objects: [ObjectToRemove], in bucket: String, progress: TransferProgress,
        report: (TransferEvent) -> Void
    ) async throws(FileClientError) {
        for some in ObjectClient.removals(objects) {
            let left = try await self.objects.remove(some, in: bucket)
            for _ in 0..<(some.count - left.count) { progress.finished() }
            for error in left {
                progress.failed(bytes: 0)
                report(.failed(error))
            }
        }
    }
}
