import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives
import WebDAV

/// The server status and the OCS (Open Collaboration Services) API below `/ocs/`.
enum OCSOperations {
    /// Returns the next elements of a list, or `nil` at its end.
    typealias Pages = () async throws -> [JSONValue]?

    /// A list with more elements is streamed. Escaping can give one with a long path 160 KB.
    private static let maxWholeElements = 16
    private static let pieceBytes = 256 << 10

    /// Returns the server version to report. Clients reject old servers, and Nextcloud and ownCloud
    /// number their versions differently. See `ops/reference/phone-apps.md` before raising it.
    private static func version(for head: RequestHead) -> [Int] {
        self.isNextcloud(head) ? [25, 0, 0] : [10, 11, 0]
    }

    private static func isNextcloud(_ head: RequestHead) -> Bool {
        head.userAgent?.lowercased().containsBytes("nextcloud") == true
    }

    /// Returns how often a client without push should poll: 60 seconds for Nextcloud clients, and
    /// 30,000 milliseconds for others.
    private static func pollInterval(for head: RequestHead) -> Int {
        self.isNextcloud(head) ? 60 : 30_000
    }

    static func status(for head: RequestHead, _ brand: PageBrand) -> JSONValue {
        let version = self.version(for: head).map(String.init).joined(separator: ".")
        return [
            "installed": true, "maintenance": false, "needsDbUpgrade": false,
            "version": .text("\(version).0"), "versionstring": .text(version), "edition": "",
            // Without `extendedSupport`, the mobile apps warn that the server is outdated.
            "productname": .text(brand.name), "extendedSupport": true,
        ]
    }

    /// Serves a request below `/ocs/`. Returns `false` for any other request.
    static func handle(_ request: DAVRequest, _ api: NextcloudAPI) async throws -> Bool {
        let path = String(repairing: request.head.path)
        let words = path.splitBytes(separator: "/").map(String.init)
        guard words.first == "ocs" else { return false }
        let isV2 = words.dropFirst().first == "v2.php"
        var (status, message) = (Status.ok, "OK")
        var data: JSONValue = []
        var rest: Pages?
        do {
            data = try await self.call(Array(words.dropFirst(2)), request, api, &rest)
        } catch {
            let problem = DAVProblem(of: error)
            if problem == .unknownEndpoint { api.unknown.note(request.head) }
            guard !problem.status.isTransient else { throw error }
            if problem.status == .notModified {
                await request.respond(.notModified)
                return true
            }
            (status, message) = (problem.status, problem.message)
            // Version 1 sends an error with HTTP 200, and the denial of a successful response is
            // recorded only if it is noted as partial.
            if isV2 {
                request.exchange.denial = problem.refusal.denial
            } else {
                request.exchange.noteRefusedEntry(problem.refusal)
            }
        }
        // OCS v1 always responds with HTTP 200, and has its own status codes.
        let code =
            isV2
            ? status.rawValue : status == .ok ? 100 : status == .notFound ? 998 : status.rawValue
        let meta: JSONValue = [
            "status": status == .ok ? "ok" : "failure", "statuscode": .integer(code),
            "message": .text(message),
        ]
        let query = request.head.query.map { String(repairing: $0) } ?? ""
        let accepts = request.head.headers.text("accept") ?? ""
        let isJSON = query.containsBytes("format=json") || accepts.containsBytes("application/json")
        let document: JSONValue = ["meta": meta, "data": data]
        if case .array(let first) = data, rest != nil || first.count > Self.maxWholeElements {
            try await self.stream(first, rest, meta: meta, isJSON: isJSON, request)
        } else if isJSON {
            await self.respond(request.exchange, ["ocs": document], isV2 ? status : .ok)
        } else {
            let body = Array(Self.declaration.utf8) + document.xml(named: "ocs")
            await self.respond(request.exchange, body, XMLWriter.contentType, isV2 ? status : .ok)
        }
        return true
    }

    /// The desktop client looks for the status only after exactly this.
    private static let declaration = "<?xml version=\"1.0\"?>\n"

    /// Sends a list piece by piece. An error after the first closes the connection.
    private static func stream(
        _ first: [JSONValue], _ rest: Pages?, meta: JSONValue, isJSON: Bool, _ request: DAVRequest
    ) async throws {
        let frame =
            isJSON
            ? (#"{"ocs":{"meta":"#, #","data":["#, "]}}\n")
            : (Self.declaration + "<ocs>", "<data>", "</data></ocs>")
        var piece = Array(frame.0.utf8)
        piece += isJSON ? meta.bytes : meta.xml(named: "meta")
        piece += frame.1.utf8
        var (pending, isFirst, isAtEnd) = (first[...], true, false)
        let headers = self.headers(
            request.exchange, isJSON ? "application/json" : XMLWriter.contentType)
        try await request.exchange.stream(.ok, headers, lengthBytes: nil) {
            while piece.count < Self.pieceBytes, !isAtEnd {
                if let element = pending.popFirst() {
                    if isJSON, !isFirst { piece.append(UInt8(ascii: ",")) }
                    piece += isJSON ? element.bytes : element.xml(named: "element")
                    isFirst = false
                } else if let page = try await rest?() {
                    // The page was read with the teams that the user had when the request began.
                    try await request.confirmCredential()
                    pending = page[...]
                } else {
                    piece += frame.2.utf8
                    isAtEnd = true
                }
            }
            defer { piece = [] }
            return piece.isEmpty ? nil : piece[...]
        }
    }

    private static func call(
        _ words: [String], _ request: DAVRequest, _ api: NextcloudAPI, _ rest: inout Pages?
    ) async throws -> JSONValue {
        switch (request.head.method.description, words.joined(separator: "/")) {
        case ("GET", "cloud/capabilities"):
            let rules = try await request.drive(request.user.drive).linkRules()
            let brand = await request.directory.brand()
            return self.capabilities(for: request.exchange, rules, brand)
        case ("GET", _) where OCSAccount.handles(words):
            return try await OCSAccount.call(words, request)
        case ("DELETE", "core/apppassword"):
            _ = try await api.dav.users.revoke(
                request.signedIn.session.token, of: request.user, for: request.exchange)
            return []
        case (_, _) where words.starts(with: OCSNotifications.prefix):
            return try await OCSNotifications(request).call(words)
        case (_, _) where words.starts(with: OCSPendingShares.prefix):
            return try await OCSPendingShares(request).call(words)
        case ("GET", _) where words.starts(with: OCSActivity.prefix):
            return try await OCSActivity(request).call(words)
        case ("POST", "apps/dav/api/v1/direct"):
            return try await OCSDirectDownloads.call(request, api.urls)
        // The mobile apps ask for these three lists regardless of the capabilities.
        case ("GET", "apps/dashboard/api/v1/widgets"): return [:]
        case ("GET", "apps/files/api/v1/directEditing"): return ["editors": [:], "creators": [:]]
        case ("GET", "apps/user_status/api/v1/predefined_statuses"): return []
        case ("GET", "config"): return ["version": "1.7", "website": "Holdfast", "ssl": "false"]
        case ("GET", _) where words.starts(with: ["search", "providers"]):
            return try await SearchMethods.call(words.dropFirst(2), request)
        default:
            guard words.starts(with: OCSShareOperations.prefix) else {
                throw DAVProblem.unknownEndpoint
            }
            return try await OCSShareOperations(request).call(
                Array(words.dropFirst(OCSShareOperations.prefix.count)), rest: &rest)
        }
    }

    /// Returns the capabilities. Clients enable features from this list alone, so it has only
    /// features that are tested.
    private static func capabilities(
        for exchange: APIExchange, _ rules: LinkRules, _ brand: PageBrand
    ) -> JSONValue {
        let numbers = self.version(for: exchange.head)
        // http becomes ws, and https becomes wss.
        let push = "ws" + exchange.url(of: PushConnection.path).dropFirst("http".count)
        var dav: [JSONValue.Member] = [.init("chunking", "1.0")]
        if BulkUpload.isSupported(by: exchange.head) { dav.append(.init("bulkupload", "1.0")) }
        let files: [JSONValue.Member] = [
            .init("bigfilechunking", true), .init("undelete", true), .init("versioning", true),
            .init("locking", "1.0"), .init("api-feature-lock-type", "1.0"),
        ]
        return [
            "version": [
                "major": .integer(numbers[0]), "minor": .integer(numbers[1]),
                "micro": .integer(numbers[2]),
                "string": .text(numbers.map(String.init).joined(separator: ".")), "edition": "",
                "extendedSupport": true,
            ],
            "capabilities": [
                // The mobile apps ignore all capabilities if `pollinterval` is missing.
                "core": [
                    "webdav-root": "remote.php/webdav",
                    "pollinterval": .integer(self.pollInterval(for: exchange.head)),
                ],
                "dav": .object(dav),
                "files": .object(files),
                "files_sharing": OCSShareOperations.capabilities(under: rules, for: exchange.head),
                "notify_push": PushConnection.capabilities(at: String(push)),
                "notifications": OCSNotifications.capabilities,
                "activity": OCSActivity.capabilities,
                "checksums": [
                    "supportedTypes": ["SHA1", "MD5"], "preferredUploadType": "SHA1",
                ],
                "theming": OCSAccount.theming(brand, exchange),
                // Otherwise a conflicted copy stays local, and the client deletes it with its
                // folder.
                "uploadConflictFiles": true,
            ],
        ]
    }

    static func respond(
        _ exchange: APIExchange, _ document: JSONValue, _ status: Status = .ok
    ) async {
        await self.respond(exchange, document.line, "application/json", status)
    }

    private static func respond(
        _ exchange: APIExchange, _ body: [UInt8], _ type: String, _ status: Status
    ) async {
        await exchange.respond(status, self.headers(exchange, type), body: body)
    }

    private static func headers(_ exchange: APIExchange, _ type: String) -> HeaderBlock {
        var headers = exchange.makeHeaders()
        headers.addChecked("Content-Type", type)
        headers.addChecked("Cache-Control", "no-store")
        return headers
    }
}

extension JSONValue {
    fileprivate func xml(named name: StaticString) -> [UInt8] {
        Array(XMLWriter.fragment { xml in xml.element(name) { self.write(to: &$0) } }.utf8)
    }

    /// Writes the value in the XML form of OCS, for clients that don't ask for JSON.
    private func write(to xml: inout XMLWriter) {
        switch self {
        case .null, .bool(false), .encodedObject: break
        case .bool(true): xml.text("1")
        case .number(let text), .text(let text): xml.text(text)
        case .array(let values):
            for value in values { xml.element("element") { value.write(to: &$0) } }
        case .object(let members):
            for member in members {
                xml.element(XMLName("", member.name)) { member.value.write(to: &$0) }
            }
        }
    }
}
