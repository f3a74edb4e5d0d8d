import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives
import WebDAV

/// The `versions` collection, which lists, downloads and restores earlier versions of files.
struct VersionCollection {
    let request: DAVRequest
    /// The percent-encoded path of the collection.
    let base: String

    func respond(_ names: [String]) async throws {
        guard names.count > 1, let number = UInt64(names[1]) else { throw DAVProblem.notFound }
        let item = try await self.request.item(ofSyncID: number)
        guard names.count > 2 else {
            guard self.request.head.method == Method("PROPFIND") else { throw Self.notAllowed }
            return try await self.list(item, as: names[1])
        }
        guard let version = UInt128(names[2]).map(VersionID.init) else { throw DAVProblem.notFound }
        switch self.request.head.method.description {
        case "GET", "HEAD": try await self.get(version, of: item)
        case "MOVE": try await self.restore(version, of: item)
        default: throw Self.notAllowed
        }
    }

    private static let notAllowed = DAVProblem(
        Refusal.methodNotAllowed(but: "PROPFIND, GET, HEAD, MOVE"))

    private func list(_ item: DriveItem, as name: String) async throws {
        let wanted = try PropertySelection(try await self.request.document())
        let versions = try await self.request.drive(item.drive)
            .versions(of: ItemPath(from: item.number))
        let fileName = try await self.request.drive(item.drive).find(ItemPath(from: item.number))
            .item.name
        var response = MultiStatus()
        let top = "\(self.base)/versions/\(name)/"
        wanted.describe([.resourceType(isFolder: true)], at: top, in: &response)
        for version in versions {
            let head = version.file.head
            let type = fileName.mediaType(with: head.attributes)
            wanted.describe(
                [
                    .resourceType(isFolder: false),
                    DAVProperty(.dav("getlastmodified"), HTTPDate.text(head.modified)),
                    DAVProperty(.dav("getcontentlength"), "\(head.size)"),
                    DAVProperty(.dav("getcontenttype"), type),
                    DAVProperty(.dav("getetag"), "\"\(item.number)-\(head.version)\""),
                    DAVProperty(.ownCloud("size"), "\(head.size)"),
                ], at: top + "\(head.version.rawValue)", in: &response)
        }
        try await self.request.respond(response)
    }

    private func get(_ version: VersionID, of item: DriveItem) async throws {
        let found = try await self.request.drive(item.drive)
            .find(ItemPath(from: item.number), version: version, withBytes: true)
        try await FileResponse.serve(
            found, in: item.drive, for: self.request.subject, of: self.request.drives,
            to: self.request.exchange, isDownload: true)
    }

    /// Restores a version. The current content is kept as another version.
    private func restore(_ version: VersionID, of item: DriveItem) async throws {
        let path = ItemPath(from: item.number)
        try await self.request.drive(item.drive).copyFile(path, version: version, to: path)
        await self.request.respond(.noContent)
    }
}
