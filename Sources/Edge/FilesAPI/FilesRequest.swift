import APIDocuments
import Catalog
import ClusterClient
import Compression
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives
import Signing

/// An authenticated request to the files API, with everything that an operation needs to serve it.
struct FilesRequest: DriveRequest {
    enum Caller {
        case user(SessionUser)
        case signedURL(DriveURLs.Verified)
        /// The request has no valid session, for this reason.
        case anonymous(Denial)
    }

    let exchange: APIExchange
    let gateway: Gateway
    let drives: DriveAccess
    var users: UserAuthenticator { self.gateway.users }
    var urls: DriveURLs { self.gateway.driveURLs }
    /// The user and session, or `nil` for anonymous requests and signed URLs.
    private(set) var signedIn: SessionUser?
    /// The request's credential, if it is a signed URL.
    private(set) var signedURL: DriveURLs.Verified?
    /// The decoded path segments that matched each `{}` of the route.
    var captures: [String]
    /// Whether the first capture was a fingerprint, before an ID took its place.
    var isByFingerprint = false
    /// The upload that a fingerprint in the path stands for.
    var matchedUpload: LocatedUpload?
    /// The version that a fingerprint in a download's path stands for. The file may get another.
    var matchedVersion: VersionID?
    let began: Instant
    /// The JSON body, if it was read before the operation began.
    var receivedBody: [UInt8]?
    /// When the operation began, if its response has a `Server-Timing` header.
    var timedSince: Instant?
    private let query: [String: String]

    init(
        _ exchange: APIExchange, _ gateway: Gateway, _ caller: Authorized<Caller>,
        _ captures: [String]
    ) throws {
        (self.exchange, self.gateway, self.drives) = (exchange, gateway, caller.drives)
        self.captures = captures
        self.began = exchange.loop.now
        self.query = try Self.parameters(exchange.head.query)
        switch caller.holder {
        case .user(let signedIn): self.signedIn = signedIn
        case .signedURL(let url): self.signedURL = url
        case .anonymous: break
        }
    }

    /// Returns the problem of one entry of a successful response.
    func problem(ofEntry error: any Error) -> ProblemDocument {
        let refusal = Refusal(of: error)
        self.exchange.noteRefusedEntry(refusal)
        return refusal.document(self.exchange.id)
    }

    /// Authenticates a long-running request again, since its session may be revoked and its teams
    /// may change.
    func renewed() async throws -> FilesRequest {
        var request = self
        do {
            request.signedIn = try await self.gateway.authorizeSession(of: self.exchange).holder
        } catch let denial as Denial { throw Refusal.notSignedIn.because(denial) }
        return request
    }

    private static func parameters(_ query: ArraySlice<UInt8>?) throws -> [String: String] {
        var parameters: [String: String] = [:]
        for parameter in QueryParameter.split(query ?? []) {
            guard
                let name = PercentCoding.decodeForm(parameter.name).flatMap({ String(checking: $0) }
                ),
                let value = PercentCoding.decodeForm(parameter.value ?? []).flatMap({
                    String(checking: $0)
                })
            else { throw Refusal.invalid("query", "The URL's query is not percent-encoded UTF-8") }
            guard parameters.updateValue(value, forKey: name) == nil else {
                throw Refusal.invalid(name, "The parameter \(name) appears more than once")
            }
        }
        return parameters
    }

    var cluster: ClusterView { ClusterView(self.drives) }
    var uploads: FileUploads { FileUploads(self.drives) }

    // MARK: Reading from drives

    /// Looks up an item that the user can see. It may be in the trash.
    func find(
        _ file: FileReference, version: VersionID? = nil, withBytes: Bool = false
    ) async throws -> FoundItem {
        try await self.drive(file.drive).find(file.path, version: version, withBytes: withBytes)
    }

    /// Looks up an item, and throws 404 if it is in the trash.
    func findPresent(_ file: FileReference) async throws -> LocatedItem {
        let item = try await self.find(file).located
        guard item.isPresent else { throw DriveRefusal.noSuchItem }
        return item
    }

    // MARK: Caller and parameters

    /// The item whose ID is the first capture of the path.
    var file: FileReference {
        get throws { try FileReference(id: self.captures[0], field: "id") }
    }

    /// The parameter `version_id`, unless a fingerprint names the version.
    var version: VersionID? {
        get throws {
            let text = self.parameter("version_id")
            guard let matchedVersion else { return try text.map(VersionOperations.id) }
            try RequestValue.refuse(text, "version_id", "with a fingerprint")
            return matchedVersion
        }
    }

    /// Returns the username in one of the path's captures.
    func username(at index: Int) throws -> UserName {
        guard let name = UserName(typed: self.captures[index]) else {
            throw Refusal(.notFound, code: "no-such-user", "Invalid username")
        }
        return name
    }

    /// Like `signedIn`, but throws 401 if there is none.
    var caller: SessionUser {
        get throws {
            guard let signedIn else { throw Refusal.notSignedIn }
            return signedIn
        }
    }

    var user: UserName { get throws { try self.caller.user.name } }

    /// The client's address.
    var address: String { self.exchange.clientAddress }

    /// The subject for permission checks in drives.
    var subject: Subject {
        get throws {
            if let signedURL { return signedURL.subject }
            var subject = try self.caller.subject(at: self.address)
            subject.fencingToken = try FenceOperations.token(in: self.exchange.head)
            return subject
        }
    }

    /// Returns the path and query of a signed URL for each target, which acts as the caller.
    func sign(_ targets: [DriveURLs.Target], _ options: DriveURLs.Options) async throws -> [String]
    {
        try await self.urls.sign(targets, options, for: self.caller, deadline: self.deadline)
    }

    /// The accounts, for one operation that starts now on behalf of the caller.
    var accounts: Accounts {
        var accounts = Accounts(
            self.drives,
            by: .signedInUser(secret: UserAuthenticator.token(of: self.exchange) ?? ""),
            deadline: self.deadline)
        accounts.user = self.signedIn?.user.name
        accounts.origin = self.origin
        return accounts
    }

    private var origin: RequestOrigin {
        RequestOrigin(address: self.address, label: self.signedIn?.session.label ?? "")
    }

    /// Throws 400 if the request has a parameter or a condition that its route would ignore.
    func requireDeclared(by route: FilesRoute) throws {
        let signature =
            self.signedURL == nil ? [] : [SignedURL.policyParameter, SignedURL.signatureParameter]
        if let known = route.parameters,
            let name = self.query.keys.filter({ !known.contains($0) && !signature.contains($0) })
                .min()
        {
            throw Refusal.invalid(.unknown(name, "parameter", known: known))
        }
        let head = self.exchange.head
        for header: StaticString in [
            "x-amz-checksum-crc32", "x-amz-checksum-crc32c", "x-amz-checksum-crc64nvme",
            "x-amz-checksum-sha1", "x-amz-checksum-sha256",
        ] where head.headers.contains(header) {
            throw Refusal.invalid(
                "\(header)", "Only S3 verifies \(header). Use Content-Digest or Content-MD5")
        }
        guard head.method != .get, head.method != .head, !route.isConditional else { return }
        let conditions: [(StaticString, String)] = [
            ("if-match", "If-Match"), ("if-none-match", "If-None-Match"),
            ("if-unmodified-since", "If-Unmodified-Since"),
        ]
        for (header, name) in conditions where head.headers.contains(header) {
            throw Refusal.invalid(name, "This request doesn't support \(name)")
        }
    }

    /// Returns the path of a new file or folder, with what `Holdfast-Spelling` requires of it.
    func spelled(_ path: ItemPath) throws -> ItemPath {
        guard let value = self.exchange.head.headers.text("holdfast-spelling") else { return path }
        guard value == API.exactSpelling.1 else {
            throw Refusal.invalid("Holdfast-Spelling", "Holdfast-Spelling must be exact")
        }
        return path.requiring(.exact, of: self.drives)
    }

    func parameter(_ name: String) -> String? { self.query[name] }

    func number(_ name: String, in range: ClosedRange<Int>, default defaultValue: Int)
        throws -> Int
    {
        guard let text = self.parameter(name) else { return defaultValue }
        guard let number = Int(text), range.contains(number) else {
            throw Refusal.invalid(
                name, "\(name) must be a number from \(range.lowerBound) to \(range.upperBound)")
        }
        return number
    }

    func flag(_ name: String) throws -> Bool { try self.choice(name) ?? false }

    func choice(_ name: String) throws -> Bool? {
        switch self.parameter(name) {
        case nil: return nil
        case "false": return false
        case "true": return true
        default: throw Refusal.invalid(name, "\(name) must be true or false")
        }
    }

    /// Returns the precondition in `If-Match` or `If-None-Match`.
    func precondition() throws -> ItemPrecondition {
        guard let conditions = Conditions(self.exchange.head.headers) else {
            throw Refusal.invalid("If-Match", "The condition is malformed")
        }
        guard !self.exchange.head.headers.contains("if-unmodified-since") || conditions.match != nil
        else {
            throw Refusal.invalid(
                "If-Unmodified-Since", "Writes don't support this header. Use If-Match")
        }
        if conditions.noneMatch != nil {
            guard conditions.noneMatch == .any, conditions.match == nil else {
                throw Refusal.invalid(
                    "If-None-Match", "Writes support only If-None-Match: *, without If-Match")
            }
            return .absent
        }
        switch conditions.match {
        case nil: return .none
        case .any: return .present
        case .tags(let tags):
            guard tags.count == 1 else {
                throw Refusal.invalid(
                    "If-Match", "Writes support exactly one ETag, as the server returned it")
            }
            // An ETag that this server didn't issue matches no change.
            return .change(FileETag.change(tags[0]) ?? VersionID(rawValue: 0))
        }
    }

    /// Like `precondition`, but throws 412 at once if the file violates it. An upload is
    /// checked when it completes, which would be after the client has sent all of it.
    func precondition(checkedAt file: FileReference) async throws -> ItemPrecondition {
        let precondition = try self.precondition()
        guard precondition != .none else { return precondition }
        let query = ItemQuery(file.path, in: file.drive, for: try self.subject)
        let found = try await self.drives.objects.metadata.query(query, deadline: self.deadline)
            .found
        guard precondition.holds(for: found?.located.isPresent == true ? found?.item : nil) else {
            throw DriveRefusal.changed
        }
        return precondition
    }

    // MARK: Response

    /// Sends a response. Most operations return their document instead, and their route sends it.
    func respond(_ status: Status, _ document: JSONValue? = nil) async {
        var headers = self.exchange.makeHeaders()
        headers.addChecked("Cache-Control", "no-store")
        if let timedSince {
            // What else the client measures is the network, so it can tell whether to compress.
            let busy = max(self.exchange.loop.now - timedSince - self.exchange.bodyWait, .zero)
            headers.addChecked("Server-Timing", "edge;dur=\(busy.wholeNanoseconds / 1_000_000)")
        }
        guard let document else { return await self.exchange.respond(status, headers) }
        headers.addChecked("Content-Type", "application/json")
        // `line` would copy a large body.
        var body = document.bytes
        body.append(UInt8(ascii: "\n"))
        let coding = body.count < Compressibility.minBodyBytes ? nil : self.exchange.generatedCoding
        await self.exchange.respond(status, headers, body: body, as: coding)
    }
}
