import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// Old versions of files, which are kept until their retention ends.
enum VersionOperations {
    static func list(_ request: FilesRequest) async throws -> DocumentPage<VersionDocument> {
        let file = try request.file
        try await request.checkRestoreGeneration(
            request.parameter("restore_generation"), of: file.drive)
        let subject = try request.subject
        let page = try await RequestedPage<FileVersion, KeySuffix>(request) { after, limit in
            try await request.visiblePage(after: after, limit: limit) {
                (after: KeySuffix?, limit: Int, deadline: Instant) -> Page<FileVersion, KeySuffix>
                in
                let query = FileVersionsQuery(
                    of: file.path, in: file.drive, for: subject, limit: limit, after: after)
                return try await request.drives.query(query, deadline: deadline)
            }
        }
        let documents = page.items.map(Self.describe)
        return DocumentPage(documents, nextCursor: page.nextCursor)
    }

    private static func describe(_ version: FileVersion) -> VersionDocument {
        let (head, details) = (version.file.head, version.file.details)
        return VersionDocument(
            versionID: head.version.description, size: head.size,
            contentHash: details.contentHash.map { Hex.encode($0) },
            uploadedBy: version.updatedBy.text, uploadedAt: ISOTime.text(head.modified),
            replacedAt: ISOTime.text(version.replaced), sentBy: details.sender,
            damaged: details.hashState == .damaged ? true : nil,
            unchecked: version.file.mayBeForged ? true : nil,
            scan: version.file.scan.map { ScanDocument($0) })
    }

    /// Finds a save that a later one has replaced, by its content hash.
    static func findReplaced(_ request: FilesRequest) async throws -> ReplacedSaveDocument {
        let file = try request.file
        guard let hash = FilesRequest.fingerprint(request.captures[1]) else {
            throw Refusal.invalid("hash", "hash must be a content hash, in hexadecimal")
        }
        let save = try await request.query(
            ReplacedSaveQuery(hash, of: file.path, in: file.drive, for: try request.subject))
        return ReplacedSaveDocument(versionID: save.version.description)
    }

    static func id(_ text: String) throws -> VersionID {
        guard let version = UInt128(text, radix: 16) else {
            throw Refusal.invalid("version_id", "version_id is not a valid version ID")
        }
        return VersionID(rawValue: version)
    }

    /// Permanently deletes the version that the path names, or all old versions of the file.
    static func delete(_ request: FilesRequest) async throws {
        let file = try request.file
        let version = request.captures.count > 1 ? try self.id(request.captures[1]) : nil
        try await request.perform(as: .manager, on: file) {
            try await request.drive(file.drive).deleteVersions(version, of: file.path)
        }
    }

    /// Makes an old version current again. The replaced content is kept as a version.
    static func restore(_ request: FilesRequest) async throws -> FileDocument {
        let file = try request.file
        let version = try self.id(request.captures[1])
        let restored = try await request.perform(as: .editor, on: file) {
            try await request.drive(file.drive).copyFile(
                file.path, version: version, to: file.path, precondition: try request.precondition()
            )
        }
        return FileOperations.document(restored, in: file.drive, request)
    }
}
