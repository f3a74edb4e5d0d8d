import APITesting
import Formats
import Primitives
import SimulatedRuntime

/// An HTTP request for a `FileAction`, and how to read its response.
struct FileRequest {
    let action: FileAction
    let method: String
    let target: String
    var headers: APIClient.HeaderList = []
    var body: [UInt8] = []
    /// See `FolderHistory.Operation.racesSince`.
    var racesSince: Int?
    /// The earliest time at which the cluster may abort the request's upload as abandoned.
    var uploadExpiry: Timestamp?

    var isWebDAV: Bool { self.target.hasBytePrefix("/dav/") }

    init(_ action: FileAction, _ method: String, _ target: String, json: JSONValue? = nil) {
        self.action = action
        self.method = method
        self.target = target
        guard let json else { return }
        self.headers = [("Content-Type", "application/json")]
        self.body = json.bytes
    }

    /// Sends the request once. WebDAV takes the session's token as a password.
    func send(as user: APIClient, through machine: SimulatedNode) async -> APIResponse? {
        var headers = self.headers
        if self.isWebDAV {
            let credentials = Array("\(user.name):\(user.token)".utf8)
            headers.append(("Authorization", "Basic \(Base64.encode(credentials))"))
        }
        return await user.send(
            self.method, self.target, headers: headers, body: self.body, through: machine)
    }

    /// Interprets a response. Returns `nil` if no state of the folder could justify it.
    ///
    /// - Parameter root: The path of the folder that the model covers.
    func outcome(of response: APIResponse?, root: String) -> FileOutcome? {
        let unknown: FileOutcome = self.action.isRead ? .failed : .unknown
        guard let response else { return unknown }
        switch response.statusCode {
        case 200..<300: return self.result(in: response, root: root)
        case 404: return .refused([.missing])
        // WebDAV reports a missing folder or a moved item with these too.
        case 403, 405, 409, 412:
            let type = response.document?["type"]?.text ?? ""
            // A jump of the clock can end the recent sign-in that a purge needs.
            if type.hasByteSuffix("/reauthentication-required") { return .failed }
            let isVague = self.isWebDAV || type.hasByteSuffix("/folder-gone")
            return .refused(isVague ? [.conflict, .missing] : [.conflict])
        case 423: return .refused([.locked])
        case 408, 429: return .failed
        // These promise that nothing was written. A lock's empty file may have been.
        case 503, 507: return self.method == "LOCK" ? .unknown : .failed
        case 500...: return unknown
        default: return nil
        }
    }

    private func result(in response: APIResponse, root: String) -> FileOutcome? {
        if case .read = self.action { return .saw([HashedContent(response.body).description]) }
        if self.action == .listRoot { return Self.names(inMultiStatus: response.body) }
        let json = self.isWebDAV ? nil : response.document
        if case .listVersions = self.action {
            return json?["versions"]?.elements.map { .saw($0.map(\.fileSummary)) }
        }
        if self.action == .listLocks {
            return json?["locks"]?.elements.map { .saw($0.map { _ in "lock" }) }
        }
        if self.action == .listTree {
            return TreeItem.tree(json).map { .saw($0.map(\.line), ids: $0.map(\.id)) }
        }
        if self.action == .listTrash {
            // The trash is the whole drive's. One page is a snapshot, several are not.
            guard json?["next_cursor"] == .null else { return .failed }
            let lines = json?["files"]?.elements?.compactMap { file -> String? in
                guard let path = file["path"]?.text, path.hasBytePrefix(root + "/") else {
                    return nil
                }
                return "\(path.dropFirst(root.count + 1)) \(file.fileSummary)"
            }
            return lines.map { .saw($0.sorted()) }
        }
        return .changed(id: (json?["file"] ?? json)?["id"]?.text)
    }

    private static func names(inMultiStatus body: [UInt8]) -> FileOutcome? {
        let document: XMLElement
        do { document = try XMLElement.read(body) } catch { return nil }
        let names = document.all("response").dropFirst().map {
            String($0.first("href")?.text.splitBytes(separator: "/").last ?? "")
        }
        return .saw(names.sorted())
    }
}

/// An item in a response of `/v1/tree`.
struct TreeItem {
    let id: String
    let parentID: String
    /// The names below the listed folder.
    let names: [String]
    let document: JSONValue

    var isFolder: Bool { self.document["kind"] == "folder" }
    var path: String { self.names.joined(separator: "/") }
    var line: String { "\(self.path) \(self.document.fileSummary)" }

    /// Returns the items of a complete listing, sorted by path, or `nil` if it is malformed.
    static func tree(_ json: JSONValue?) -> [TreeItem]? {
        guard let files = json?["files"]?.elements, json?["next_cursor"] == .null,
            let root = json?["folder"]?["id"]?.text
        else { return nil }
        var paths: [String: [String]] = [root: []]
        var listed: [TreeItem] = []
        for file in files {
            guard let id = file["id"]?.text, let name = file["name"]?.text,
                let parent = file["parent_id"]?.text, let above = paths[parent]
            else { return nil }
            paths[id] = above + [name]
            listed.append(
                TreeItem(id: id, parentID: parent, names: above + [name], document: file))
        }
        return listed.sorted { $0.line < $1.line }
    }
}

extension JSONValue {
    var id: String { self["id"]?.text ?? "" }
    /// The drive of a file's document.
    var drive: String { String(self.id.prefix { $0 != ":" }) }
    var elements: [JSONValue]? { if case .array(let elements) = self { elements } else { nil } }

    /// The content that a file's or a version's document describes.
    var fileContent: HashedContent {
        HashedContent(
            hash: self["content_hash"]?.text ?? "",
            sizeBytes: self["size"]?.integer(as: Int.self) ?? -1)
    }

    /// A file's content or a folder's size, as `FolderModel` prints them.
    var fileSummary: String {
        self["kind"] == "folder" ? "\(self.fileContent.sizeBytes)" : self.fileContent.description
    }
}
