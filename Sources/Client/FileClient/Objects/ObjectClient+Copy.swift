import Formats
import HTTPSyntax
import Primitives

extension ObjectClient {
    /// Up to this size an object is copied between buckets by one request.
    private static let wholeCopyLimitBytes: UInt64 = 64 << 20
    private static let copyPartBytes: UInt64 = 64 << 20

    /// Copies an object inside the cluster, if it is still the version with this entity tag.
    func copy(
        _ source: RemotePath, etag: String, sizeBytes: UInt64, to target: RemotePath
    ) async throws(FileClientError) {
        if source.isFolder, sizeBytes == 0, target.isFolder {
            return try await self.copyFolder(source, to: target)
        }
        if source.home == .sharedDrive || target.home == .sharedDrive {
            guard source.home != .bucket, target.home != .bucket else {
                throw .refused(
                    EdgeRefusal(
                        status: Status.conflict.rawValue, code: "not-copied",
                        message: "no edge copies between buckets and what others share "
                            + "(\(target)); get it, and put it there"),
                    subject: source.description)
            }
            return try await self.drives.copyFile(source, to: target)
        }
        // A copy inside a bucket shares the bytes, so its size does not matter.
        guard source.bucket == target.bucket || sizeBytes <= Self.wholeCopyLimitBytes else {
            return try await self.copyInParts(source, etag: etag, to: target)
        }
        var request = EdgeRequest(.put, target)
        request.headers = Self.copyHeaders(source, etag: etag)
        request.subject = source.description
        _ = try await self.expectingSameVersion(of: source, request)
    }

    /// Copies an empty folder, which drives list as a key and cannot copy by it. In a bucket it may be any object.
    private func copyFolder(
        _ source: RemotePath, to target: RemotePath
    ) async throws(FileClientError) {
        if source.home == .bucket, target.home == .bucket {
            var request = EdgeRequest(.put, target)
            request.headers = [("x-amz-copy-source", Self.copySource(source))]
            request.acceptedRefusals = [.notFound]
            if try await self.edges.fetch(request).head.status.isSuccess { return }
        }
        try await self.makeFolder(target)
    }

    /// Makes an empty folder: in a bucket, an object whose key ends in a slash.
    func makeFolder(_ path: RemotePath) async throws(FileClientError) {
        guard path.home == .bucket else {
            return try await self.drives.makeFolder(path.description)
        }
        try await self.put(bytes: [], as: path)
    }

    /// Copies an object between buckets. The edge reads, encrypts and stores the bytes again, so
    /// this copies in parts, and no single request takes long.
    private func copyInParts(
        _ source: RemotePath, etag: String, to target: RemotePath
    ) async throws(FileClientError) {
        guard let facts = try await self.facts(source) else { throw .nothingThere(source) }
        guard facts.etag == etag else { throw .changedWhileRead(source) }
        let plan = PartPlan(sizeBytes: facts.sizeBytes, wanted: Self.copyPartBytes)
        let ownField = "\(PartPlan.metadataField)"
        let headers =
            facts.headers.filter { $0.name != ownField }
            + (facts.contentType.map { [("content-type", $0)] } ?? [])
        let upload = try await self.openUpload(
            of: target, partBytes: plan.partBytes, headers: headers)
        do throws(FileClientError) {
            var parts: [UploadedPart] = []
            for index in 0..<plan.partCount {
                let range = plan.range(index)
                var request = upload.request(forPart: index + 1)
                request.subject = source.description
                request.headers =
                    Self.copyHeaders(source, etag: etag) + [
                        (
                            "x-amz-copy-source-range",
                            "bytes=\(range.lowerBound)-\(range.upperBound - 1)"
                        )
                    ]
                let answer = try await self.expectingSameVersion(of: source, request)
                guard let tag = answer.document?.first("ETag")?.text else {
                    throw .malformedAnswer(subject: source.description)
                }
                parts.append(
                    UploadedPart(
                        number: index + 1, etag: tag,
                        sizeBytes: range.upperBound - range.lowerBound, sha256: ""))
            }
            try await upload.complete(parts, checksum: nil)
        } catch {
            await upload.abandon()
            throw error
        }
    }

    /// Makes an older version of an object the current one.
    func copy(version: String, of path: RemotePath) async throws(FileClientError) {
        var request = EdgeRequest(.put, path)
        request.headers = [
            ("x-amz-copy-source", Self.copySource(path) + "?versionId=\(version)")
        ]
        _ = try await self.edges.fetch(request)
    }

    private static func copyHeaders(
        _ source: RemotePath, etag: String
    ) -> [(name: String, value: String)] {
        [
            ("x-amz-copy-source", Self.copySource(source)),
            ("x-amz-copy-source-if-match", etag),
        ]
    }

    private static func copySource(_ source: RemotePath) -> String {
        String(
            decoding: PercentCoding.encode("/\(source)".utf8, keepingSlashes: true),
            as: UTF8.self)
    }

    func expectingSameVersion(
        of source: RemotePath, _ request: EdgeRequest
    ) async throws(FileClientError) -> EdgeAnswer {
        do throws(FileClientError) { return try await self.edges.fetch(request) } catch {
            if case .refused(let refusal, _) = error, refusal.status == 412 {
                throw .changedWhileRead(source)
            }
            throw error
        }
    }
}
