import APIDocuments
import FileClient
import IORuntime
import Primitives

extension FuzzTarget {
    private static let content = Array("a".utf8)
    private static let hashes = BlockHashes(bytes: Self.content)
    private static let time = #""2026-01-01T00:00:00.000Z""#
    private static let file = """
        {"id":"d:2","parent_id":"d:1","path":"d/a","name":"a","kind":"file","size":1,"change":"3",\
        "version_id":"v","content_hash":"\(Hex.encode(Self.hashes.contentHash))","role":"editor",\
        "updated_at":\(Self.time),"modified_at":\(Self.time),"deleted_at":\(Self.time),\
        "deleted_by":"ada"}
        """
    private static let folder = """
        {"id":"d:1","path":"d","name":"d","kind":"folder","size":"1","files":1,"folders":0,\
        "change":"3","updated_at":\(Self.time)}
        """
    private static let page = """
        {"files":[\(Self.file)],"interrupted":["d:4"],"indexing":[],"unavailable":["e"],\
        "digest":"00ff","folder":\(Self.folder),"change":"3","total":1,"next_cursor":null}
        """
    private static let feed = """
        {"restore_generation":"l","cursor":"c",\
        "time":\(Self.time),"folder":\(Self.folder),"reset":false,\
        "changes":[{"kind":"changed","file":\(Self.file)},{"kind":"left","id":"d:5"}],\
        "role":"editor","has_more":false}
        """
    private static let problem = """
        {"type":"/errors/no-such-file","title":"t","status":404,"detail":"x","request_id":"r"}
        """
    private static let drive = """
        {"name":"d","id":"d:1","owner":"d","member_links":false,\
        "role":"editor","quota_bytes":null,"file_bytes":1,"version_bytes":0,\
        "trash_bytes":0,"upload_bytes":"2","bucket_bytes":0,"files":1,"folders":0,"change":"3"}
        """
    private static let account = """
        {"username":"ada","display_name":"","email":"","email_confirmed":false,"disabled":false,\
        "administrator":true,"may_create_buckets":true,"created_at":"t","needs_two_factor":false,\
        "sso":false,"may_have_password":true,"suspended":false,"drive":\(Self.drive)}
        """
    private static let versions = """
        {"versions":[{"version_id":"w","size":1,"content_hash":"00","uploaded_by":"ada",\
        "uploaded_at":"t","replaced_at":"t"}],"next_cursor":null}
        """
    private static let teams = """
        {"teams":[{"name":"t","display_name":"T","created_at":"t",\
        "members":[{"username":"ada","display_name":"","role":"editor"}]}],"next_cursor":null}
        """
    private static let shares = """
        {"shares":[{"file":\(Self.file),"shared_by":"ada","team":null,"shared_at":"t",\
        "state":"accepted"}],"next_cursor":null}
        """
    private static let grants = """
        {"grants":[{"username":"ada","display_name":null,"role":"editor","granted_by":"ada",\
        "granted_at":"t","expires_at":null,"through":\(Self.file)}],"links":[],\
        "next_cursor":null}
        """
    private static let audit = """
        {"entries":[{"time":"t","action":"a","username":"u","name":"n","description":"d","count":2,\
        "changes":[],"details":{"a":"b"},"file_id":null,"address":"a","session":"s"}],\
        "next_cursor":null}
        """
    private static let linkList = """
        {"links":[{"id":"k","label":"","created_by":"ada","created_at":"t",\
        "expires_at":null,"password":false,"role":"viewer","max_downloads":2,"status":"active",\
        "downloads":1,"public_cache_seconds":null,"detail":null}]}
        """
    private static let rewind = """
        {"changes":[{"action":"move","id":"d:2","path":"a","past_path":"b"}],"total":1,\
        "counts":{"move":1},"may_evict_history":false,"next_cursor":null}
        """
    private static let job = """
        {"id":"j","status":"running","kind":"rewind","undo_to":"t","name":"d","source_id":"d:1",\
        "parent_id":"d:1","file_id":null,"detail":null,"items":0,"total_items":1,"bytes":0,\
        "total_bytes":1,"created_at":"t","updated_at":"t"}
        """
    private static let mounts = """
        {"mounts":[{"name":"d (ada)","id":"d:1","origin":"share"}],"revoked":["d:3"],\
        "hidden":["f:1"],"own_drive":"g"}
        """
    private static let downloadURLs = """
        {"files":[{"url":"http://h/f/a","origin_url":"u","expires_at":"t","id":"d:2","size":1,\
        "version_id":"v","executable":false,"content_hash":null,"sha256":null}]}
        """
    private static let upload = """
        {"id":"u","username":"ada","file_id":"d:2","name":"a","parent_id":"d:1","size":1,\
        "chunk_size":4194304,"chunk_count":1,"received":0,"status":"uploading","created_at":"t",\
        "modified_at":null,"missing":[[1,1]],"file":null}
        """
    private static let blocks = """
        {"version_id":"v","size":1,"blocks":"\(Base64.encode(Self.hashes.blocks[0]))",\
        "next_offset":null}
        """
    private static let drives = #"{"drives":[\#(Self.drive),\#(Self.drive)],"next_cursor":null}"#
    private static let fetched = #"{"version_id":"v","size":1,"length":1}\#na"#
    private static let path: RemotePath = {
        var path = RemotePath(bucket: "d", key: "a")
        path.home = .sharedDrive
        return path
    }()

    /// The client's parsers of JSON responses.
    static let responses = Self.accountResponses + Self.fileResponses + Self.syncResponses

    private static let accountResponses: [FuzzTarget] = [
        ScriptedEdge.target("sign-in", #"{"token":"t","id":"s","user":{"username":"ada"}}"#) {
            try await SignIn($0.client).session(for: "ada", password: "p", label: "l")
        },
        ScriptedEdge.target("account", Self.account) {
            try await $0.drives.fetch(API.getAccount(about: "a"))
        },
        ScriptedEdge.target("teams", Self.teams) {
            try await $0.drives.list(API.listTeams(about: "t"), \.elements)
        },
        ScriptedEdge.target("shares", Self.drives, Self.shares) {
            try await $0.drives.sharedItems()
        },
        ScriptedEdge.target("grants", Self.grants) {
            try await $0.drives.list(API.listSharedByMe(about: "g"), \.grants)
        },
        ScriptedEdge.target("audit", Self.audit) {
            try await $0.drives.list(API.listAudit(about: "a"), \.entries)
        },
        ScriptedEdge.target("signed-url", #"{"path":"/f/d/a","expires":\#(Self.time)}"#) {
            try await $0.client.signedURLs.create(SignedURLOptions(Self.path, expiresInSeconds: 1))
        },
    ]

    private static let fileResponses: [FuzzTarget] = [
        ScriptedEdge.target("problem", "404 " + Self.problem) {
            do { return try await $0.drives.file(at: Self.path) } catch { return "\(error)" }
        },
        ScriptedEdge.target("listing", Self.folder, Self.page) {
            try await $0.client.store(of: Self.path).usage(of: Self.path.with(key: ""), depth: 1) {
                _ in true
            }
        },
        ScriptedEdge.target("hashes", #"{"id":"d:1","kind":"folder","children":\#(Self.page)}"#) {
            try await $0.drives.hashes(inFolder: RemotePath(bucket: "d", key: ""))
        },
        ScriptedEdge.target("search", Self.page) {
            try await RemoteSearch($0.drives, query: []).run { _ in true }
        },
        ScriptedEdge.target("trash", Self.page, Self.file) {
            try await $0.drives.restore($0.drives.deleted("d/a"), name: nil)
        },
        ScriptedEdge.target("remove", Self.folder, "{}") {
            try await $0.client.removeFolder(Self.path, progress: TransferProgress()) { _ in }
        },
        ScriptedEdge.target("versions", Self.file, Self.versions) {
            try await $0.drives.versions(of: $0.drives.existing("d/a"))
        },
        ScriptedEdge.target(
            "locks", Self.file,
            #"{"locks":[{"id":"k","file_id":"d:2","locked_by":"ada","expires_at":"t"}]}"#
        ) { try await $0.drives.fetch(API.listLocks($0.drives.existing("d/a").id, about: "a")) },
        ScriptedEdge.target(
            "links", Self.file, Self.linkList,
            #"{"id":"k","url":"u","path":"/s/k"}"#
        ) {
            let id = try await $0.drives.existing("d/a").id
            _ = try await $0.drives.fetch(API.listLinks(id, about: "a"))
            return try await $0.drives.linkURL(from: API.revealLink(id, "k", about: "a"))
        },
        ScriptedEdge.target(
            "rewind", Self.folder,
            #"{"earliest":"t","activity":[{"last_at":"t","first_at":"t","changes":2,"actions":["#
                + #"{"action":"moved","username":"a","device":"d","count":2,"name":"n"}]}]}"#,
            Self.rewind,
            "202 " + Self.job, Self.job.replacing("running", with: "finished")
        ) {
            let id = try await $0.drives.existing("d").id
            _ = try await $0.drives.fetch(API.getRewindActivity(id, about: "d"))
            _ = try await $0.drives.fetch(API.previewRewind(id, about: "d"))
            let job = try await $0.drives.fetch(API.rewind(id, body: .init(to: "t"), about: "d"))
            return try await $0.drives.finish(job, about: "d")
        },
        // The first request is for the folder's ignore file.
        ScriptedEdge.target("get", "404 " + Self.problem, Self.folder, Self.page, Self.fetched) {
            try await $0.client.get(
                Self.path.with(key: ""), into: "/local", progress: TransferProgress()
            ) { _ in }
        },
        ScriptedEdge.target("put", Self.file) {
            try await $0.client.store(of: Self.path).put(bytes: Self.content, as: Self.path)
        },
    ]

    private static let syncResponses: [FuzzTarget] = [
        ScriptedEdge.target("mount", Self.mounts, Self.folder, Self.feed) {
            try await RemoteFolder.open("d (ada)", createsMissing: false, client: $0.client)
        },
        ScriptedEdge.target("revocation", "404 " + Self.problem, Self.mounts) {
            try await $0.folder.isRevoked()
        },
        ScriptedEdge.target("fence", #"{"token":"t"}"#) { try await $0.folder.fence(writer: 1) },
        ScriptedEdge.target("changes", Self.feed) {
            try await $0.folder.changes(since: "b") { _ in false }
        },
        ScriptedEdge.target("poll", Self.feed) {
            await RemoteWatcher($0.folder).poll(after: .init(rawValue: 2))
        },
        ScriptedEdge.target("notification", #"{"id":"d:2"}"#) {
            let watcher = RemoteWatcher($0.folder)
            defer { watcher.close() }
            // The first wait ends as soon as the WebSocket is open.
            for _ in 0..<2 { await watcher.wait(after: .init(rawValue: 2)) }
            return nil
        },
        ScriptedEdge.target("tree", Self.feed, Self.page) {
            try await $0.folder.items(below: 1) { _ in }
        },
        ScriptedEdge.target("digest", Self.page) { try await $0.folder.digest() },
        ScriptedEdge.target("content-hashes", Self.file, Self.versions) {
            try await $0.folder.contentHashes(ofVersionsOf: 2)
        },
        ScriptedEdge.target(
            "batch", #"{"results":[{"file":\#(Self.file)},{"problem":\#(Self.problem)}]}"#
        ) {
            try await $0.folder.apply([2, 3].map { .createFolder(.init(parent: $0, name: "a")) })
        },
        ScriptedEdge.target("fetch", Self.drives, Self.downloadURLs, Self.fetched) {
            // The first response names the cache node.
            _ = try await $0.drives.names()
            return try await $0.folder.fetch([(2, "v", 64 << 10)])
        },
        ScriptedEdge.target(
            "upload", Self.upload, #"{"status":"uploaded","offset":1,"file":null}"#,
            Self.file
        ) { user in
            try await user.withFile(Self.content) {
                try await user.folder.upload(
                    $0, Self.hashes, FileAttributes(modifiedNanoseconds: 0),
                    to: .new(RemotePlace(parent: 1, name: "a")))
            }
        },
        ScriptedEdge.target(
            "download", Self.blocks,
            #"{"files":[{"problem":\#(Self.problem)}]}"#, Self.fetched
        ) { user in
            try await user.withFile([]) {
                try await user.folder.download(2, version: "v", into: $0, base: nil)
            }
        },
    ]
}
