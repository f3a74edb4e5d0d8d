import Catalog
import Formats
import DriveAccess
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives

typealias Member = JSONValue.Member

/// A request to the files API, with what an operation needs to answer it.
struct FilesRequest {
    let exchange: APIExchange
    let drives: DriveAccess
    let accounts: Accounts
    let users: UserAuthenticator
    /// Nil before signing in, and for signed URLs.
    private(set) var signedIn: SignedInUser?
    /// Who asked for the URL of the request, if it is signed.
    let signer: Subject?
    /// What stood in the path for each `{}` of the route, decoded.
    let captures: [String]
    /// The JSON body, if it was read before the operation began.
    var receivedDocument: FilesDocument?
    private let query: [(name: String, value: String)]

    init(
        _ exchange: APIExchange, _ drives: DriveAccess, _ accounts: Accounts,
        _ users: UserAuthenticator, _ signedIn: SignedInUser?, _ signer: Subject?,
        _ captures: [String]
    ) throws(Problem) {
        self.exchange = exchange
        self.drives = DriveAccess(drives, lease: exchange.lease)
        var accounts = accounts
        accounts.user = signedIn?.user.name
        accounts.origin = RequestOrigin(
            address: exchange.request.remoteAddress.host, label: signedIn?.session.label ?? "")
        self.accounts = accounts
        self.users = users
        self.signedIn = signedIn
        self.signer = signer
        self.captures = captures
        self.query = try Self.parameters(exchange.head.query)
    }

    /// The request with what its user may do now. For requests that last: a session may end meanwhile, and teams change.
    func renewed() async throws(Problem) -> FilesRequest {
        var request = self
        request.signedIn = try await mappingErrors { () throws(Refusal) in
            try await self.users.user(
                asking: self.exchange, deadline: self.exchange.loop.now + .seconds(10))
        }
        guard request.signedIn != nil else { throw .notSignedIn }
        return request
    }

    /// Lets the request wait until a watched drive changes, or the time is over. Then it is answered from the beginning, with
    /// what its user may do by then. False if it must be answered now.
    func hold(_ watch: DriveWatch, seconds: Int) -> Bool {
        let loop = self.exchange.loop
        let limit = self.exchange.request.heldUntil ?? loop.now + .seconds(Int64(seconds))
        guard loop.now < limit, let held = self.exchange.hold(until: limit) else { return false }
        let watchers = self.drives.bytes.driveWatchers
        held.whenOver { watchers.end(watch) }
        watch.whenChanged { held.wake() }
        return true
    }

    private static func parameters(
        _ query: ArraySlice<UInt8>?
    ) throws(Problem) -> [(name: String, value: String)] {
        var parameters: [(name: String, value: String)] = []
        var names: Set<String> = []
        for parameter in QueryParameter.split(query ?? []) {
            guard let name = Self.text(parameter.name), let value = Self.text(parameter.value ?? [])
            else { throw .invalid("query", "The query of the URL is not percent-encoded UTF-8") }
            guard names.insert(name).inserted else {
                throw .invalid(name, "The parameter \(name) is there twice")
            }
            parameters.append((name, value))
        }
        return parameters
    }

    static func text(_ escaped: ArraySlice<UInt8>) -> String? {
        PercentCoding.decode(escaped).flatMap { String(validating: $0, as: UTF8.self) }
    }

    // MARK: What it says

    var user: UserName {
        get throws(Problem) {
            guard let signedIn else { throw .notSignedIn }
            return signedIn.user.name
        }
    }

    /// The client's.
    var address: String { self.exchange.request.remoteAddress.host }

    /// Who asks drives for something.
    var subject: Subject {
        get throws(Problem) {
            if let signer { return signer }
            guard let signedIn else { throw .notSignedIn }
            return signedIn.subject(at: self.address)
        }
    }

    /// The right by which the request changes accounts.
    var right: Accounts.Right {
        .ofUser(secret: UserAuthenticator.token(of: self.exchange) ?? "")
    }

    func parameter(_ name: String) -> String? { self.query.first { $0.name == name }?.value }

    func number(_ name: String, in range: ClosedRange<Int>, else usual: Int) throws(Problem) -> Int
    {
        guard let text = self.parameter(name) else { return usual }
        guard let number = Int(text), range.contains(number) else {
            throw .invalid(
                name, "\(name) must be a number from \(range.lowerBound) to \(range.upperBound)")
        }
        return number
    }

    func flag(_ name: String) throws(Problem) -> Bool {
        switch self.parameter(name) {
        case nil, "false": return false
        case "true": return true
        default: throw .invalid(name, "\(name) must be true or false")
        }
    }

    /// What must hold of the item that the request changes.
    func precondition() throws(Problem) -> ItemPrecondition {
        guard let conditions = Conditions(self.exchange.head.headers) else {
            throw .invalid("If-Match", "The condition is malformed")
        }
        guard conditions.unmodifiedSince == nil || conditions.match != nil else {
            throw .invalid("If-Unmodified-Since", "Writes take If-Match instead of a date")
        }
        if conditions.noneMatch != nil {
            guard conditions.noneMatch == .any, conditions.match == nil else {
                throw .invalid("If-None-Match", "Writes take only If-None-Match: *, by itself")
            }
            return .absent
        }
        switch conditions.match {
        case nil: return .none
        case .any: return .present
        case .tags(let tags):
            guard tags.count == 1 else {
                throw .invalid("If-Match", "Writes take one entity tag, as the server returned it")
            }
            // A tag that this server never made is that of no change.
            return .change(FileTag.change(tags[0]) ?? VersionID(rawValue: 0))
        }
    }

    /// Notes in the audit log of an account that somebody changed it. Nobody waits for this.
    ///
    /// - Parameter drive: whose log has the line; nil: that of the account.
    func audit(
        _ action: AuditAction, _ account: UserName, _ changes: [AccountChange] = [],
        in drive: BucketName? = nil
    ) {
        self.audit(
            action, name: AccountChange.text(changes, of: account.text), in: drive ?? account.drive)
    }

    /// Adds an entry to a drive's audit log. Nobody waits for this.
    func audit(_ action: AuditAction, name: String, in drive: BucketName) {
        guard let user = self.accounts.user, let origin = self.accounts.origin else { return }
        let entry = AuditEntry(
            action, by: user, from: origin, at: self.drives.environment.wallClock, name: name)
        self.drives.reads.note(entry, in: drive, on: self.exchange.loop)
    }

    // MARK: The body

    private static let documentLimitBytes = 64 << 10
    /// Enough for 10,000 chunks with a dozen members each.
    private static let maxDocumentValues = 1 << 17

    func document(
        limitBytes: Int = FilesRequest.documentLimitBytes
    ) async throws(Problem) -> FilesDocument {
        if let receivedDocument { return receivedDocument }
        return try await Self.readDocument(of: self.exchange, limitBytes: limitBytes)
    }

    static func readDocument(
        of exchange: APIExchange, limitBytes: Int
    ) async throws(Problem) -> FilesDocument {
        // Pages of other sites can send other types without asking first.
        let type = exchange.head.headers.text("content-type")?.lowercased() ?? ""
        guard type.isEmpty || type.hasPrefix("application/json") else {
            throw Problem(
                .unsupportedMediaType, "wrong-type", "The body must be application/json",
                field: "Content-Type")
        }
        let body = ExchangeBody(exchange, limitBytes: UInt64(limitBytes))
        var bytes: [UInt8] = []
        while true {
            let next: [UInt8]
            do throws(BodyError) { next = try await body.next(upTo: 64 << 10) } catch {
                throw Problem(body.refusal ?? Refusal(of: error))
            }
            if next.isEmpty { break }
            bytes += next
        }
        guard let value = JSONValue(bytes, maxValues: Self.maxDocumentValues), value.names != nil
        else {
            throw .invalid("body", "The body must be a JSON object")
        }
        return FilesDocument(value)
    }

    // MARK: The answer

    func respond(
        _ status: Status = .ok, _ document: JSONValue? = nil,
        headers add: (inout HeaderBlock) -> Void = { _ in }
    ) async {
        var headers = self.exchange.makeHeaders()
        headers.addChecked("Cache-Control", "no-store")
        add(&headers)
        guard let document else { return await self.exchange.respond(status, headers) }
        headers.addChecked("Content-Type", "application/json")
        var body = document.line
        if body.count >= Self.compressedBytes, Gzip.isTaken(by: self.exchange.head) {
            let plain = body
            let compressed = await self.drives.environment.blocking(.compute) {
                Gzip.compress(plain, with: .little)
            }
            if let compressed {
                headers.addChecked("Content-Encoding", "gzip")
                body = compressed
            }
        }
        await self.exchange.respond(status, headers, body: body)
    }

    /// Shorter answers fit into a few packets.
    private static let compressedBytes = 16 << 10
}

/// The JSON object that a client sent.
struct FilesDocument {
    private let value: JSONValue
    init(_ value: JSONValue) { self.value = value }

    /// Nil where there is no such member, or it is null.
    func text(_ name: String, limitBytes: Int = 4_096) throws(Problem) -> String? {
        guard let member = self.value[name], member != .null else { return nil }
        guard let text = member.text else { throw .invalid(name, "\(name) must be a text") }
        guard text.utf8.count <= limitBytes else {
            throw .invalid(name, "\(name) must have at most \(limitBytes) bytes")
        }
        return text
    }

    func requiredText(_ name: String, limitBytes: Int = 4_096) throws(Problem) -> String {
        guard let text = try self.text(name, limitBytes: limitBytes) else {
            throw .invalid(name, "\(name) is missing")
        }
        return text
    }

    /// Nil where there is no such member, or it is null or empty.
    func mediaType(_ name: String) throws(Problem) -> String? {
        guard let text = try self.text(name, limitBytes: CatalogLimits.userLabelBytes),
            !text.isEmpty
        else { return nil }
        // It becomes a field of each answer with the file.
        guard text.utf8.allSatisfy({ (0x20...0x7e).contains($0) }) else {
            throw .invalid(name, "\(name) must be a media type such as text/plain")
        }
        return text
    }

    func flag(_ name: String) throws(Problem) -> Bool { try self.choice(name) ?? false }

    /// Nil where there is no such member, or it is null.
    func choice(_ name: String) throws(Problem) -> Bool? {
        switch self.value[name] {
        case nil, .null: return nil
        case .bool(let flag): return flag
        default: throw .invalid(name, "\(name) must be true or false")
        }
    }

    func has(_ name: String) -> Bool { self.value[name] != nil }

    /// Rejects all other members. A request that grants access calls this, so that a misspelled or
    /// unsupported restriction isn't silently dropped.
    func allow(only names: [String]) throws(Problem) {
        guard let unknown = self.value.names?.first(where: { !names.contains($0) }) else { return }
        throw .invalid(unknown, "Unknown member. This request supports only \(names)")
    }

    /// A number, or a text with its digits. Nil where there is no such member, or it is null.
    func number(_ name: String) throws(Problem) -> UInt64? {
        switch self.value[name] {
        case nil, .null: return nil
        case .number(let digits), .text(let digits):
            if let number = UInt64(digits) { return number }
        default: break
        }
        throw .invalid(name, "\(name) must be a whole number")
    }

    /// Nil where there is no such member, or it is null.
    func document(_ name: String) throws(Problem) -> FilesDocument? {
        guard let member = self.value[name], member != .null else { return nil }
        guard member.names != nil else { throw .invalid(name, "\(name) must be an object") }
        return FilesDocument(member)
    }

    /// Nil where there is no such member, or it is null.
    func list(_ name: String, limit: Int) throws(Problem) -> [JSONValue]? {
        guard let member = self.value[name], member != .null else { return nil }
        guard case .array(let values) = member else {
            throw .invalid(name, "\(name) must be a list")
        }
        guard values.count <= limit else {
            throw .invalid(name, "\(name) can have at most \(limit) entries")
        }
        return values
    }

    /// A list, or one value alone.
    func members(_ name: String, limit: Int) throws(Problem) -> [JSONValue] {
        guard let member = self.value[name], member != .null else { return [] }
        if case .array = member { return try self.list(name, limit: limit) ?? [] }
        return [member]
    }

    /// Nil where there is no such member, or it is null.
    func role(_ name: String) throws(Problem) -> DriveRole? {
        guard let word = try self.text(name) else { return nil }
        guard let role = DriveRole.allCases.first(where: { "\($0)" == word }) else {
            throw .invalid(
                name,
                "\(name) must be one of \(DriveRole.allCases.map { "\($0)" }.joined(separator: ", "))"
            )
        }
        return role
    }

    /// In nanoseconds since 1970. Nil where there is no such member, or it is null.
    func time(_ name: String) throws(Problem) -> Int64? {
        guard let text = try self.text(name) else { return nil }
        guard let time = ISOTime.nanoseconds(of: text) else {
            throw .invalid(name, "\(name) must be a time such as 2026-11-20T09:00:00Z")
        }
        return time
    }

    func user(_ name: String) throws(Problem) -> UserName {
        guard let user = UserName(try self.requiredText(name)) else {
            throw .invalid(
                name,
                "Enter a \(name) such as ada: 3 to 40 letters a-z, digits and hyphens")
        }
        return user
    }
}
