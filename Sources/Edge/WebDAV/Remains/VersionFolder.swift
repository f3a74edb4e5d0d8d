import Catalog
import Formats
import DriveAccess
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// The bytes that files had before, as sync clients list and restore them.
struct VersionFolder {
    private let request: DAVRequest
    private let path: DAVPath

    init(_ request: DAVRequest, _ path: DAVPath) {
        self.request = request
        self.path = path
    }

    func respond(_ names: [String]) async throws(DAVProblem) {
        guard names.count > 1, let number = UInt64(names[1]) else { throw .notFound }
        let item = try await self.request.item(ofSyncID: number)
        guard names.count > 2 else {
            guard self.request.head.method == Method("PROPFIND") else { throw Self.notAllowed }
            return try await self.list(item, as: names[1])
        }
        guard let version = UInt64(names[2]).map(VersionID.init) else { throw .notFound }
        switch self.request.head.method.description {
        case "GET", "HEAD": try await self.get(version, of: item)
        case "MOVE": try await self.restore(version, of: item)
        default: throw Self.notAllowed
        }
    }

    private static let notAllowed = DAVProblem(
        Refusal.methodNotAllowed(but: "PROPFIND, GET, HEAD, MOVE"))

    private func list(_ item: DriveItem, as name: String) async throws(DAVProblem) {
        let wanted = try PropertyOperations.Wanted(try await self.request.document())
        let query = FileVersionsQuery(
            of: ItemPath(from: item.number), in: item.drive, for: self.request.subject)
        let versions = try await mappingErrors { () throws(DriveError) in
            try await self.request.drives.ask(query, deadline: self.request.deadline)
        }
        let fileName = try await mappingErrors { () throws(DriveError) in
            try await self.request.drives.find(
                ItemPath(from: item.number), in: item.drive, for: self.request.subject,
                deadline: self.request.deadline)
        }.item.name
        var answer = MultiStatus()
        let top = "\(self.path.base)/versions/\(name)/"
        wanted.describe([(.dav("resourcetype"), "<d:collection/>")], at: top, in: &answer)
        for version in versions {
            let head = version.file.head
            let type = fileName.mediaType(with: head.attributes)
            wanted.describe(
                [
                    (.dav("resourcetype"), ""),
                    (.dav("getlastmodified"), HTTPDate.text(head.modified)),
                    (.dav("getcontentlength"), "\(head.size)"),
                    (.dav("getcontenttype"), type.escapedForXML),
                    (.dav("getetag"), "&quot;\(item.number)-\(head.version)&quot;"),
                    (XMLName(XMLName.ownCloud, "size"), "\(head.size)"),
                ], at: top + "\(head.version.rawValue)", in: &answer)
        }
        try await self.request.respond(answer)
    }

    private func get(_ version: VersionID, of item: DriveItem) async throws(DAVProblem) {
        let found = try await mappingErrors { () throws(DriveError) in
            try await self.request.drives.find(
                ItemPath(from: item.number), version: version, in: item.drive,
                for: self.request.subject, withBytes: true, deadline: self.request.deadline)
        }
        try await mappingErrors { () throws(Refusal) in
            try await FileResponse.serve(
                found, in: item.drive, for: self.request.subject, of: self.request.drives,
                to: self.request.exchange, isDownload: true)
        }
    }

    /// What the file has now is kept as a version.
    private func restore(_ version: VersionID, of item: DriveItem) async throws(DAVProblem) {
        let path = ItemPath(from: item.number)
        try await self.request.checkLocks(
            try await self.request.target(path, in: item.drive), .item)
        _ = try await self.request.change(
            CopyFile(path, version: version, to: path, in: item.drive, by: self.request.subject))
        await self.request.respond(.noContent)
    }
}
