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

    func respond(_ names: [String]) async throws -> Download? {
        guard names.count > 1, let number = UInt64(names[1]) else { throw DAVProblem.notFound }
        let item = try await self.request.item(ofSyncID: number)
        guard names.count > 2 else {
            guard self.request.head.method == Method("PROPFIND") else { throw Self.notAllowed }
            try await self.list(item, as: names[1])
            return nil
        }
        let version = try await self.version(named: names[2], of: item)
        let (path, drive) = (ItemPath(from: item.number), try self.request.drive(item.drive))
        switch self.request.head.method.description {
        case "GET", "HEAD":
            let found = try await drive.find(path, version: version, withBytes: true)
            return try FileResponse.download(
                found, in: item.drive, for: self.request, isDownload: true)
        case "MOVE":
            // This restores the version. The current content is kept as another version.
            try await drive.copyFile(path, version: version, to: path)
            await self.request.respond(.noContent)
            return nil
        default: throw Self.notAllowed
        }
    }

    private static let notAllowed = DAVProblem(
        Refusal.methodNotAllowed(but: "PROPFIND, GET, HEAD, MOVE"))

    /// Resolves a version's ID, which exceeds 64 bits, or its time in seconds. The Android app
    /// ignores the listed URL, and builds one from the time.
    private func version(named name: String, of item: DriveItem) async throws -> VersionID {
        guard let seconds = Int64(name) else {
            guard let id = UInt128(name) else { throw DAVProblem.notFound }
            return VersionID(rawValue: id)
        }
        // Another version of that second may be all that remains of a list that the app shows.
        let (notes, key) = (NotedValues(self.request), Self.key(of: item, at: seconds))
        if let position = try await notes.meaning(of: "position \(key)"),
            let history = try await notes.meaning(of: "history \(key)")
        {
            return VersionID(position: position, history: history)
        }
        let matches = try await self.request.drive(item.drive).versions(
            of: ItemPath(from: item.number)
        )
        .map(\.file.head).filter { $0.modified.seconds == seconds }
        guard let match = matches.first else { throw DAVProblem.notFound }
        guard matches.count == 1 else { throw NotedValues.ambiguous }
        return match.version
    }

    private static func key(of item: DriveItem, at seconds: Int64) -> String {
        "\(item.drive):\(item.number) \(seconds)"
    }

    /// Notes which version each time stands for on this device.
    private func noteShown(_ versions: [ObjectHead], of item: DriveItem) async throws {
        var pairs: [(key: String, value: UInt64)] = []
        for head in versions where ClientQuirks(self.request.head).isAndroid {
            let key = Self.key(of: item, at: head.modified.seconds)
            pairs.append(("position \(key)", head.version.position))
            pairs.append(("history \(key)", head.version.history))
        }
        try await NotedValues(self.request).add(pairs)
    }

    private func list(_ item: DriveItem, as name: String) async throws {
        let wanted = try await self.request.selection()
        let fileName = try await self.request.drive(item.drive).find(ItemPath(from: item.number))
            .item.name
        var response = MultiStatus()
        let top = "\(self.base)/versions/\(name)/"
        wanted.describe([.resourceType(isFolder: true)], at: top, in: &response)
        var query = FileVersionsQuery(
            of: ItemPath(from: item.number), in: item.drive, for: self.request.subject)
        var hasMore = true
        try await self.request.respond(response) { response in
            guard hasMore else { return false }
            let page = try await self.request.query(query)
            (query.after, hasMore) = (page.next, page.hasMore)
            let versions = page.map(\.file.head)
            try await self.noteShown(versions, of: item)
            for head in versions {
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
            return true
        }
    }
}
