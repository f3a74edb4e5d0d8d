import APITesting
import Formats
import HTTPSyntax
import MetaNode
import Primitives
import SimulatedRuntime
import Simulation

/// One user's next move in a `SharedFolder`, through the files API or WebDAV.
struct FolderUser {
    private typealias Place = FileAction.Place

    /// The names are few, so that requests collide.
    private static let fileNames = ["a.txt", "b.txt", "c.txt"]
    private static let folderNames = ["d", "e"]
    private static let maxDepth = 3
    private static let lockRequest = """
        <lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope>\
        <locktype><write/></locktype></lockinfo>
        """
    /// The longest that a server grants.
    static let lockSeconds = 3600

    private let folder: SharedFolder
    private let clients: FileClients
    private let user: APIClient
    private let usesWebDAV: Bool

    init(_ user: APIClient, in folder: SharedFolder, usesWebDAV: Bool) {
        self.folder = folder
        self.clients = folder.clients
        self.user = user
        self.usesWebDAV = usesWebDAV
    }

    func make(_ move: SharedFolder.Move) async {
        let listing = self.folder.listing
        let item = self.clients.random.pick(listing)
        let file = self.clients.random.pick(listing.filter { !$0.isFolder })
        switch move {
        case .createFolder: await self.createFolder()
        case .write: await self.write()
        case .edit: if let file { await self.edit(file) }
        case .upload: await self.upload()
        case .move: if let item { await self.transfer(item, isMove: true, replaces: false) }
        case .replace: if let file { await self.transfer(file, isMove: true, replaces: true) }
        case .copy:
            let replaces = self.clients.random.chance(0.5)
            if let file { await self.transfer(file, isMove: false, replaces: replaces) }
        case .delete: if let item { await self.delete(item) }
        case .restore, .purge: await self.changeTrash(restores: move == .restore)
        case .restoreVersion: if let file { await self.restoreVersion(of: file) }
        case .lock: if let item { await self.lock(item) }
        case .unlock: await self.unlock()
        case .read:
            let place = file.map(self.place) ?? self.newPlace(isFolder: false)
            await self.send(FileRequest(.read(place), "GET", self.url(place)))
        case .list:
            var request = FileRequest(.listRoot, "PROPFIND", "/dav/\(self.folder.path)/")
            request.headers = [("Depth", "1")]
            await self.send(self.usesWebDAV ? request : self.folder.treeRequest)
        case .listTrash: await self.send(self.folder.trashRequest)
        case .listLocks: await self.send(self.folder.locksRequest)
        }
    }

    // MARK: Writing

    private func createFolder() async {
        let place = self.newPlace(isFolder: true)
        await self.send(
            self.usesWebDAV
                ? FileRequest(.createFolder(place), "MKCOL", self.url(place))
                : FileRequest(
                    .createFolder(place), "POST", "/v1/folders", json: ["path": .text("\(place)")]))
    }

    private func write() async {
        let (place, bytes) = (self.newPlace(isFolder: false), self.clients.content())
        let isNew = self.clients.random.chance(0.3)
        let action = FileAction.write(place, HashedContent(bytes), if: isNew ? .absent : .none)
        var request = FileRequest(action, "PUT", self.url(place))
        request.headers = isNew ? [("If-None-Match", "*")] : []
        request.body = bytes
        await self.send(request)
    }

    /// Reads a file, and replaces it unless someone else has.
    private func edit(_ file: TreeItem) async {
        let (place, since) = (Place(start: file.id), self.folder.eventCount)
        let target = "/v1/content/\(place)"
        guard let old = await self.send(FileRequest(.read(place), "GET", target)) else { return }
        let bytes = self.clients.content()
        // `FolderModel` has no runs of saves, so each save keeps a version.
        let save = APIClient.saveTarget(of: bytes, to: file.id, keepsVersion: true)
        var request = FileRequest(
            .write(place, HashedContent(bytes), if: .content(HashedContent(old.body))), "PUT",
            self.clients.random.chance(0.5) ? save : target)
        request.headers = [("If-Match", old.headers.text("etag") ?? "")]
        request.body = bytes
        request.racesSince = since
        await self.send(request)
    }

    /// Sends a new file's parts to any edges, last first, and repeats those that fail.
    private func upload() async {
        let parent = self.clients.random.pick(self.folder.listing.filter(\.isFolder) + [nil]) ?? nil
        let name = self.clients.random.pick(Self.fileNames + [self.clients.name("u")]) ?? ""
        let place = Place(start: parent?.id ?? self.folder.id, names: [name])
        let partBytes = HashedContent.blockBytes
        let bytes = self.clients.content(
            sizeBytes: self.clients.random.chance(0.03) ? partBytes + 5000 : nil)
        let plan: JSONValue = [
            "path": .text("\(place)"), "size": .integer(bytes.count), "if_absent": true,
            "chunk_size": .integer(partBytes), "signed_urls": false,
        ]
        let timeout = self.clients.cluster.settings.sweep.uploadTimeout
        let expiry = self.clients.clocks.min().map { $0 + timeout }
        let opened = await self.user.send(
            "POST", "/v1/uploads", json: plan, through: self.clients.edge())
        guard opened?.isSuccess == true, let id = opened?.document?["id"]?.text else { return }
        if bytes.count > partBytes {
            let response = await self.user.send(
                "PUT", "/v1/uploads/\(id)/chunks/2", body: Array(bytes[partBytes...]),
                through: self.clients.edge())
            guard response?.isSuccess == true else { return }
        }
        var request = FileRequest(
            .completeUpload(place, HashedContent(bytes)), "PUT", "/v1/uploads/\(id)/chunks/1")
        request.body = Array(bytes.prefix(partBytes))
        request.uploadExpiry = expiry
        if await self.send(request) == nil, !self.folder.isRetired { await self.send(request) }
    }

    private func restoreVersion(of file: TreeItem) async {
        let response = await self.send(self.folder.versionsRequest(file))
        guard
            let version = self.clients.random.pick(response?.document?["versions"]?.elements ?? []),
            let id = version["version_id"]?.text
        else { return }
        await self.send(
            FileRequest(
                .restoreVersion(Place(start: file.id), version.fileContent), "POST",
                "/v1/files/\(file.id)/versions/\(id)/restore"))
    }

    // MARK: Moving and deleting

    private func transfer(_ item: TreeItem, isMove: Bool, replaces: Bool) async {
        let (source, target) = (self.place(item), self.newPlace(isFolder: item.isFolder))
        let action: FileAction =
            isMove
            ? .move(source, to: target, replaces: replaces)
            : .copy(source, to: target, replaces: replaces)
        guard self.usesWebDAV else {
            let json: JSONValue = ["path": .text("\(target)"), "replace": .bool(replaces)]
            let path = "/v1/files/\(item.id)" + (isMove ? "" : "/copy")
            await self.send(FileRequest(action, isMove ? "PATCH" : "POST", path, json: json))
            return
        }
        guard source != target else { return }
        var request = FileRequest(action, isMove ? "MOVE" : "COPY", self.url(source))
        request.headers = [("Destination", self.url(target)), ("Overwrite", replaces ? "T" : "F")]
        await self.send(request)
    }

    private func delete(_ item: TreeItem) async {
        let place = self.place(item)
        self.folder.deleted.append(item.id)
        await self.send(
            FileRequest(
                .delete(place), "DELETE", self.usesWebDAV ? self.url(place) : "/v1/files/\(place)"))
        // What a deleted folder contains can be restored alone.
        self.folder.deleted += self.folder.listing.filter { $0.parentID == item.id }.map(\.id)
    }

    private func changeTrash(restores: Bool) async {
        guard let id = self.clients.random.pick(Array(self.folder.deleted.suffix(3))) else {
            return
        }
        let place = Place(start: id)
        guard restores else {
            let request = FileRequest(.purge(place), "DELETE", "/v1/trash/\(id)")
            await self.folder.perform(request, as: self.clients.owner)
            return
        }
        var request = FileRequest(.restore(place), "POST", "/v1/trash/\(id)/restore")
        request.racesSince = self.folder.eventCount
        await self.send(request)
    }

    // MARK: Locks

    private func lock(_ item: TreeItem) async {
        let place = Place(start: self.folder.id, names: item.names)
        var request = FileRequest(
            item.isFolder ? .lockExisting(place) : .lock(place), "LOCK", self.webDAVURL(place))
        request.headers = [("Timeout", "Second-\(Self.lockSeconds)")]
        // Otherwise a folder that has moved would leave its name to an empty file.
        if item.isFolder { request.headers.append(("If-Match", "*")) }
        request.body = Array(Self.lockRequest.utf8)
        let number = self.folder.history.operations.count
        guard let token = await self.send(request)?.headers.text("lock-token") else { return }
        self.folder.locks.append(.init(number: number, file: item, token: token, user: self.user))
    }

    /// Writes with a lock's token, and releases the lock.
    private func unlock() async {
        guard let lock = self.folder.locks.popLast() else { return }
        let locked = Place(start: self.folder.id, names: lock.file.names)
        var place = locked
        if lock.file.isFolder { place.names.append(Self.fileNames[0]) }
        let bytes = self.clients.content()
        let write = FileAction.write(place, HashedContent(bytes), if: .none)
        var request = FileRequest(
            .requireLock(lock.number, on: place, then: write), "PUT", self.webDAVURL(place))
        request.headers = [("If", "(\(lock.token))")]
        request.body = bytes
        await self.folder.perform(request, as: lock.user)
        request = FileRequest(.unlock(locked, lock: lock.number), "UNLOCK", self.webDAVURL(locked))
        request.headers = [("Lock-Token", lock.token)]
        await self.folder.perform(request, as: lock.user)
    }

    // MARK: Places

    /// WebDAV names an item by its path, and the files API by its ID.
    private func place(_ item: TreeItem) -> Place {
        self.usesWebDAV ? Place(start: self.folder.id, names: item.names) : Place(start: item.id)
    }

    /// Returns a name in some folder. It may be taken.
    private func newPlace(isFolder: Bool) -> Place {
        let folders = self.folder.listing.filter { $0.isFolder && $0.names.count < Self.maxDepth }
        let parent = self.clients.random.pick(folders + [nil]) ?? nil
        var place = parent.map(self.place) ?? Place(start: self.folder.id)
        place.names.append(
            self.clients.random.pick(isFolder ? Self.folderNames : Self.fileNames) ?? "")
        return place
    }

    private func url(_ place: Place) -> String {
        self.usesWebDAV ? self.webDAVURL(place) : "/v1/content/\(place)"
    }

    private func webDAVURL(_ place: Place) -> String {
        (["/dav", self.folder.path] + place.names).joined(separator: "/")
    }

    @discardableResult
    private func send(_ request: FileRequest) async -> APIResponse? {
        await self.folder.perform(request, as: self.user)
    }
}
