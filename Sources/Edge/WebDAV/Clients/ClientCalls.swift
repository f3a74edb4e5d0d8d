import Catalog
import Formats
import DriveAccess
import Gateway
import HTTPSyntax
import Primitives

/// What sync clients ask beside WebDAV: what the server is, what it can do, and who is signed in.
enum ClientCalls {
    /// Answers what needs no sign-in. False if the request asks for something else.
    static func answerStranger(_ exchange: APIExchange) async throws(DAVProblem) -> Bool {
        let head = exchange.head
        if head.method == .options {
            await WebDAVAPI.describe(exchange)
            return true
        }
        guard head.method == .get || head.method == .head else { return false }
        switch String(decoding: head.path, as: UTF8.self) {
        case "/status.php":
            await self.respond(exchange, self.status(for: head))
        // Phones ask it to find out whether they have a network.
        case "/index.php/204": await exchange.respond(.noContent, exchange.makeHeaders())
        default: return false
        }
        return true
    }

    /// Clients refuse servers that are older than they can work with. Each kind counts in its own way.
    private static func version(for head: RequestHead) -> [Int] {
        self.isNextcloud(head) ? [25, 0, 0] : [10, 11, 0]
    }

    private static func isNextcloud(_ head: RequestHead) -> Bool {
        head.headers.text("user-agent")?.lowercased().contains("nextcloud") == true
    }

    /// How often a client asks for changes if it has no push: a minute for those of Nextcloud, which count in seconds,
    /// and half a minute for others, in milliseconds.
    private static func pollInterval(for head: RequestHead) -> Int {
        self.isNextcloud(head) ? 60 : 30_000
    }

    private static func status(for head: RequestHead) -> JSONValue {
        let version = self.version(for: head).map(String.init).joined(separator: ".")
        return [
            "installed": true, "maintenance": false, "needsDbUpgrade": false,
            "version": .text("\(version).0"), "versionstring": .text(version), "edition": "",
            // Otherwise phones tell users that the server is too old to be safe.
            "productname": "Holdfast", "extendedSupport": true,
        ]
    }

    /// Answers calls below `/ocs/`. False if the request asks for something else.
    static func answer(
        _ request: DAVRequest, _ unknown: UnknownCalls
    ) async throws(DAVProblem) -> Bool {
        let path = String(decoding: request.head.path, as: UTF8.self)
        let words = path.splitBytes(separator: "/").map(String.init)
        guard words.first == "ocs" else { return false }
        let isSecond = words.dropFirst().first == "v2.php"
        var (status, message) = (Status.ok, "OK")
        var data: JSONValue = []
        do throws(DAVProblem) {
            data = try await self.call(Array(words.dropFirst(2)), request)
        } catch {
            if error == .noSuchCall { unknown.note(request.head) }
            guard error.status.rawValue < 500 else { throw error }
            (status, message) = (error.status, error.message)
        }
        // The first version of these calls has codes of its own, and an answer with 200 for each.
        let code =
            isSecond
            ? status.rawValue : status == .ok ? 100 : status == .notFound ? 998 : status.rawValue
        let document: JSONValue = [
            "meta": [
                "status": status == .ok ? "ok" : "failure", "statuscode": .integer(code),
                "message": .text(message),
            ],
            "data": data,
        ]
        let query = request.head.query.map { String(decoding: $0, as: UTF8.self) } ?? ""
        let accepts = request.head.headers.text("accept") ?? ""
        if query.contains("format=json") || accepts.contains("application/json") {
            await self.respond(
                request.exchange, JSONValue.object([.init("ocs", document)]).line,
                "application/json", isSecond ? status : .ok)
        } else {
            let text = "<?xml version=\"1.0\"?>\n<ocs>\(document.elements)</ocs>\n"
            await self.respond(
                request.exchange, Array(text.utf8), MultiStatus.contentType,
                isSecond ? status : .ok)
        }
        return true
    }

    private static func call(
        _ words: [String], _ request: DAVRequest
    ) async throws(DAVProblem) -> JSONValue {
        switch (request.head.method.description, words.joined(separator: "/")) {
        case ("GET", "cloud/capabilities"): return self.capabilities(for: request.exchange)
        case ("GET", "cloud/user"): return try await self.user(request)
        case ("DELETE", "core/apppassword"):
            try await request.endSession()
            return []
        case ("GET", "config"): return ["version": "1.7", "website": "Holdfast", "ssl": "false"]
        case ("GET", _) where words.starts(with: ["search", "providers"]):
            return try await SearchOperations.call(words.dropFirst(2), request)
        default:
            guard words.starts(with: ShareCalls.prefix) else { throw .noSuchCall }
            return try await ShareCalls(request).answer(
                Array(words.dropFirst(ShareCalls.prefix.count)))
        }
    }

    /// Clients switch features on by this list alone. So it has only what tests cover (`dav_calls.py`).
    private static func capabilities(for exchange: APIExchange) -> JSONValue {
        let numbers = self.version(for: exchange.head)
        // http becomes ws, and https becomes wss.
        let push = "ws" + exchange.url(of: PushConnection.path).dropFirst("http".count)
        var dav: [JSONValue.Member] = [.init("chunking", "1.0")]
        if ClientQuirks(exchange.head).sendsManyFiles { dav.append(.init("bulkupload", "1.0")) }
        return [
            "version": [
                "major": .integer(numbers[0]), "minor": .integer(numbers[1]),
                "micro": .integer(numbers[2]),
                "string": .text(numbers.map(String.init).joined(separator: ".")), "edition": "",
                "extendedSupport": true,
            ],
            "capabilities": [
                // Phones read nothing of this list if the interval is missing.
                "core": [
                    "webdav-root": "remote.php/webdav",
                    "pollinterval": .integer(self.pollInterval(for: exchange.head)),
                ],
                "dav": .object(dav),
                "files": ["bigfilechunking": true, "undelete": true, "versioning": true],
                "files_sharing": ShareCalls.capabilities,
                "notify_push": ["type": ["files"], "endpoints": ["websocket": .text(push)]],
                "checksums": [
                    "supportedTypes": ["SHA1", "MD5"], "preferredUploadType": "SHA1",
                ],
                // Otherwise a conflict copy stays on its device, and the client deletes it with its folder.
                "uploadConflictFiles": true,
            ],
        ]
    }

    private static func user(_ request: DAVRequest) async throws(DAVProblem) -> JSONValue {
        let use = try await mappingErrors { () throws(DriveError) in
            try await request.drives.ask(
                DriveQuery(request.user.drive, for: request.subject), deadline: request.deadline)
        }
        let used = use.root.bytes + use.row.reservedBytes
        var quota: [JSONValue.Member] = [.init("used", .integer(used))]
        if let total = use.row.quotaBytes {
            let share = total > 0 ? Double(used) / Double(total) * 100 : 100
            quota += [
                .init("free", .integer(total - min(total, used))), .init("total", .integer(total)),
                .init("relative", .number("\((share * 100).rounded() / 100)")),
                .init("quota", .integer(total)),
            ]
        } else {
            // -3: unlimited.
            quota += [.init("relative", .integer(0)), .init("quota", .integer(-3))]
        }
        let name = JSONValue.text(request.user.text)
        return [
            "id": name, "display-name": name, "displayname": name, "email": "",
            "enabled": true, "quota": .object(quota),
        ]
    }

    static func respond(
        _ exchange: APIExchange, _ document: JSONValue, _ status: Status = .ok
    ) async {
        await self.respond(exchange, document.line, "application/json", status)
    }

    private static func respond(
        _ exchange: APIExchange, _ body: [UInt8], _ type: String, _ status: Status = .ok
    ) async {
        var headers = exchange.makeHeaders()
        headers.addChecked("Content-Type", type)
        headers.addChecked("Cache-Control", "no-store")
        await exchange.respond(status, headers, body: body)
    }
}

extension JSONValue {
    /// The same as XML, as clients get it that don't ask for JSON.
    fileprivate var elements: String {
        switch self {
        case .null: ""
        case .bool(let flag): flag ? "1" : ""
        case .number(let digits): digits
        case .text(let text): text.escapedForXML
        case .array(let values): values.map { "<element>\($0.elements)</element>" }.joined()
        case .object(let members):
            members.map { "<\($0.name)>\($0.value.elements)</\($0.name)>" }.joined()
        }
    }
}
