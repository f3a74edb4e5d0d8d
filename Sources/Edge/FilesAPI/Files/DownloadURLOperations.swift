import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives
import Signing

/// Creates download URLs: `/f/DRIVE:ID/VERSION`, signed for one user.
///
/// The path is the same for every user, so a cache that has a small file can say so before it knows
/// whether the URL is valid. `SignedURLAPI` serves them.
enum DownloadURLOperations {
    private static let maxConcurrentLookups = 16
    private static let lifetimeSeconds: ClosedRange<UInt64> = 1...604_800
    /// A URL without `expires_in` ends with the window after the current one. Asking again in one
    /// window returns the same URL, which caches and browsers still know.
    private static let windowSeconds: Int64 = 3_600
    /// Where the `LinkRules` allow no URL to be a link, it must fit `maxTransferTime`.
    private static let transferWindowSeconds: Int64 = 300

    private struct Wanted: Sendable {
        let file: FileReference
        let version: VersionID?
        let thumbnail: ThumbnailSize?
    }

    private struct Found: Sendable {
        let path: String
        let content: DownloadURLsDocument.Content
    }

    /// `POST /v1/download-urls`.
    static func create(_ request: FilesRequest, _ body: Requests.DownloadURLs) async throws
        -> DownloadURLsDocument
    {
        let rules = try await request.drives.objects.linkRules(deadline: request.deadline)
        let options = try self.options(
            in: body, at: request.drives.environment.wallClock, rules)
        let (wanted, drive) = try await self.files(in: body, request)
        try await request.checkRestoreGeneration(body.restoreGeneration, of: drive)
        let (drives, subject, deadline) = (request.drives, try request.subject, request.deadline)
        let results = await wanted.concurrentResults(limit: Self.maxConcurrentLookups) {
            wanted in
            try await Self.find(wanted, for: subject, drives, deadline)
        }
        var targets: [DriveURLs.Target] = []
        for case .success(let found) in results { targets.append(DriveURLs.Target(found.path)) }
        var signed = try await request.sign(targets, options)[...]
        let (nearest, origin) = (self.nearestOrigin(request), request.exchange.origin)
        let expiry = ISOTime.textInSeconds(Timestamp(milliseconds: options.expirySeconds * 1_000))
        let files = results.map { result -> EntryResult<DownloadURLsDocument.Signed> in
            switch result {
            case .success(let found):
                let target = signed.removeFirst()
                return .success(
                    .init(
                        url: nearest + target, originURL: origin + target, expiresAt: expiry,
                        content: found.content))
            case .failure(let error):
                return .failure(request.problem(ofEntry: error))
            }
        }
        return DownloadURLsDocument(files: files)
    }

    /// Returns the origin from which the client should download.
    static func nearestOrigin(_ request: FilesRequest) -> String {
        request.exchange.downloadOrigin() ?? request.exchange.origin
    }

    private static func options(
        in body: Requests.DownloadURLs, at now: Timestamp, _ rules: LinkRules
    ) throws
        -> DriveURLs.Options
    {
        let isRestricted = rules.violation(hasPassword: false) != nil
        let window = isRestricted ? Self.transferWindowSeconds : Self.windowSeconds
        var expiry = (now.seconds / window + 2) * window
        if let seconds = body.expiresIn {
            guard Self.lifetimeSeconds.contains(seconds) else {
                throw Refusal.invalid("expires_in", "expires_in must be from 1 to 604800 seconds")
            }
            expiry = now.seconds + Int64(seconds)
        }
        var options = DriveURLs.Options(.read, expirySeconds: expiry)
        if let text = body.network {
            guard let network = IPNetwork(text) else {
                throw Refusal.invalid("network", "network must be an IP address or a CIDR range")
            }
            options.network = network
        }
        options.isBoundToSession = body.bindSession ?? true
        return options
    }

    private static func files(
        in body: Requests.DownloadURLs, _ request: FilesRequest
    ) async throws -> ([Wanted], BucketName) {
        var files: [Wanted] = []
        for entry in body.files {
            let file: FileReference
            let version: VersionID?
            if let path = entry.path {
                try RequestValue.refuse(entry.id, "id", "together with path")
                file = try FileReference(path: path, field: "path")
                version = try entry.versionID.map(VersionOperations.id)
            } else {
                (file, version) = try await request.content(
                    id: RequestValue.required(entry.id, "id"), version: entry.versionID,
                    in: files.first?.file.drive)
            }
            files.append(
                Wanted(
                    file: file, version: version,
                    thumbnail: try entry.thumbnail.map { name in
                        try ThumbnailOperations.size(named: name, field: "thumbnail")
                    }))
        }
        guard let drive = files.first?.file.drive, files.allSatisfy({ $0.file.drive == drive })
        else {
            throw Refusal.invalid("files", "files must have at least one entry, all in one drive")
        }
        return (files, drive)
    }

    private static func find(
        _ wanted: Wanted, for subject: Subject, _ drives: DriveAccess, _ deadline: Instant
    ) async throws -> Found {
        let drive = wanted.file.drive
        // Only the head of an old version isn't part of its item.
        let found = try await drives.find(
            wanted.file.path, version: wanted.version, in: drive, for: subject,
            withBytes: wanted.version != nil, deadline: deadline)
        guard found.located.isPresent else { throw DriveRefusal.noSuchItem }
        try found.scan?.requireReadable()
        guard let latest = found.item.file else { throw DriveRefusal.wrongKind }
        let head = found.object?.head ?? latest.head
        // An item's details describe its current version, so they must not be reported for an old
        // one. Likewise, the file's hashes don't match the bytes of a thumbnail.
        let details = head.version == latest.head.version ? latest.details : FileDetails()
        func hash(_ bytes: [UInt8]?) -> String? {
            wanted.thumbnail != nil ? nil : bytes.map { Hex.encode($0) }
        }
        let path = DriveURLs.path(of: found.item.number, head.version, in: drive)
        return Found(
            path: wanted.thumbnail.map { "\(path)/thumbnail/\($0.name)" } ?? path,
            content: .init(
                id: FileDocument.id(found.item.number, in: drive),
                versionID: head.version.description, size: head.size,
                executable: details.isExecutable == true, contentHash: hash(details.contentHash),
                sha256: hash(head.sha256)))
    }
}
