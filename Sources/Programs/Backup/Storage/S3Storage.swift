import Cryptography
import FileClient
import Formats
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives
import Signing

/// Keeps a repository's files under a prefix of an S3 bucket, which it addresses by path. The
/// service must list an object as soon as it is written, as Amazon S3 does.
struct S3Storage: RepositoryStorage {
    struct Bucket: Sendable {
        let endpoint: EdgeAddress
        let name: String
        /// Empty, or ends with a slash.
        let prefix: String
        let region: String
        let signer: SigV4Signer
        let sessionToken: String?
    }

    /// The pauses before the retries of a request, in seconds.
    private static let retryPauses = [1, 2, 4, 8, 15]
    /// The time for a response's head, to which each 32 KiB of the request add a second.
    private static let timeout = Duration.seconds(60)
    private static let maxDocumentBytes = 8 << 20
    /// The most pages of a listing, each of up to 1,000 names.
    private static let maxListPages = 100_000
    /// How much of a body is sent or received in one step.
    private static let stepBytes = 64 << 10
    /// The bodies up to this size are sent at once. Socket buffers would take them even for a
    /// silent service, so that each retry would pass for progress.
    private static let smallBodyBytes = 1 << 20

    let location: String
    let steps = StepCounter()
    let bucket: Bucket
    private let environment: any Environment
    private let http: HTTPClient
    private(set) var lock: BucketLock?

    init(
        _ bucket: Bucket, location: String, security: (any ChannelSecurity)?,
        proxies: ProxySettings, environment: any Environment
    ) {
        (self.bucket, self.location, self.environment) = (bucket, location, environment)
        var settings = HTTPClientSettings()
        settings.proxies = proxies
        self.http = HTTPClient(
            environment, loop: environment.loops[0], security: security, settings: settings)
    }

    var place: String { "s3://\(self.bucket.name)/\(self.bucket.prefix)" }

    func entries(in directory: String) async throws -> [RepositoryEntry] {
        var entries: [RepositoryEntry] = []
        try await self.list(directory.isEmpty ? "" : directory + "/", versions: false) { entry, _ in
            if !entry.name.isEmpty { entries.append(entry) }
        }
        return entries.sorted { $0.name < $1.name }
    }

    /// Calls `found` for each element of a listing, with the rest of its name after `start`.
    func list(
        _ start: String, versions: Bool, _ found: (RepositoryEntry, XMLElement) -> Void
    ) async throws {
        let prefix = self.bucket.prefix + start
        let markers =
            versions
            ? [("key-marker", "NextKeyMarker"), ("version-id-marker", "NextVersionIdMarker")]
            : [("continuation-token", "NextContinuationToken")]
        // Directories are expected only at the root and directly in `packs/`. Anywhere else, one
        // that an attacker has planted would pass for a file, and has no date.
        let hasDirectories = start.isEmpty || start.hasByteSuffix(RepositoryFormat.packs + "/")
        var next: [(String, String)] = []
        for _ in 0..<Self.maxListPages {
            var request = self.request(.get, key: nil)
            request.append(versions ? "versions" : "list-type", versions ? "" : "2")
            request.append("delimiter", "/")
            // One planted name that XML can't express would make the whole listing unreadable.
            request.append("encoding-type", "url")
            request.append("prefix", prefix)
            for (name, value) in next { request.append(name, value) }
            let reply = try await self.send(.get, request)
            guard reply.status == .ok, let page = reply.document,
                page.name == (versions ? "ListVersionsResult" : "ListBucketResult")
            else { throw self.failure("list", start, reply) }
            let isEncoded = page.first("EncodingType")?.text == "url"
            for element in page.children where hasDirectories || element.name != "CommonPrefixes" {
                guard let key = element.first("Key") ?? element.first("Prefix") else { continue }
                let name = (ListingPage.decode(key, isEncoded) ?? "").utf8.dropFirst(
                    prefix.utf8.count
                )
                .prefix { $0 != UInt8(ascii: "/") }
                let entry = RepositoryEntry(
                    name: String(repairing: name),
                    sizeBytes: element.first("Size").flatMap { UInt64($0.text) } ?? 0)
                found(entry, element)
            }
            guard page.first("IsTruncated")?.text == "true" else { return }
            next = markers.map {
                ($0, ListingPage.decode(page.first($1), isEncoded && $0 == "key-marker") ?? "")
            }.filter { !$1.isEmpty }
            if next.isEmpty { break }
        }
        throw BackupError.storage("cannot list \(self.location): the listing doesn't end")
    }

    func read(_ path: String, _ range: Range<Int>) async throws -> [UInt8] {
        try await self.read(path, range, version: nil)
    }

    func read(_ path: String, _ range: Range<Int>, version: String?) async throws -> [UInt8] {
        guard !range.isEmpty else { return [] }
        var request = self.request(.get, key: path)
        if let version { request.append("versionId", version) }
        request.headers.append(.init("range", "bytes=\(range.lowerBound)-\(range.upperBound - 1)"))
        let reply = try await self.send(.get, request, limit: range.count)
        switch reply.status {
        case .partialContent: return reply.body
        case .ok where range.lowerBound == 0: return Array(reply.body.prefix(range.count))
        case .rangeNotSatisfiable: return []
        case .notFound: throw BackupError.notFound(path: "\(self.location)/\(path)")
        default: throw self.failure("read", path, reply)
        }
    }

    func write(_ path: String, _ bytes: [UInt8]) async throws {
        var request = self.request(.put, key: path)
        if let lock, let until = self.lockedUntil.map(ISOTime.textInSeconds) {
            request.headers.append(.init("x-amz-object-lock-mode", lock.mode))
            request.headers.append(.init("x-amz-object-lock-retain-until-date", until))
        }
        let reply = try await self.send(.put, request, body: bytes)
        guard reply.status == .ok else { throw self.failure("write", path, reply) }
    }

    func remove(_ path: String) async throws {
        let reply = try await self.send(.delete, self.request(.delete, key: path))
        guard reply.status.isSuccess || reply.status == .notFound else {
            throw self.failure("delete", path, reply)
        }
    }

    /// Backblaze B2 keeps all versions by default, so that a prune would free nothing. A locked
    /// bucket has a lifecycle rule for this.
    func expireRemoved(in directories: [String], before time: Timestamp) async throws {
        var request = self.request(.get, key: nil)
        request.append("versioning", "")
        guard self.lock == nil,
            try await self.send(.get, request).document?.first("Status") != nil
        else { return }
        for directory in directories {
            var expired = Set<String>()
            var (versions, markers) = ([(String, String)](), [(String, String)]())
            try await self.list(directory + "/", versions: true) { entry, element in
                guard let id = element.first("VersionId")?.text else { return }
                let isMarker = element.name == "DeleteMarker"
                if isMarker {
                    markers.append((entry.name, id))
                } else {
                    versions.append((entry.name, id))
                }
                let since = element.first("LastModified").flatMap {
                    BackupRecord.parseTime($0.text)
                }
                if isMarker, element.first("IsLatest")?.text == "true", since ?? time < time {
                    expired.insert(entry.name)
                }
            }
            // A marker goes last, or its file would reappear.
            for (name, id) in versions + markers where expired.contains(name) {
                var delete = self.request(.delete, key: "\(directory)/\(name)")
                delete.append("versionId", id)
                let reply = try await self.send(.delete, delete)
                guard reply.status.isSuccess else { throw self.failure("delete", name, reply) }
            }
        }
    }

    // MARK: Object Lock

    func forWriting() async throws -> any RepositoryStorage {
        var request = self.request(.get, key: nil)
        request.append("object-lock", "")
        let reply = try await self.send(.get, request)
        // Services refuse in many ways if they have no locks, or the key may not ask.
        guard !reply.isTransient else {
            throw self.failure("read the Object Lock of", "", reply)
        }
        guard reply.document?.first("ObjectLockEnabled")?.text == "Enabled" else { return self }
        let rule = reply.document?.first("Rule")?.first("DefaultRetention")
        func number(_ name: String) -> UInt32 { UInt32(UInt16(rule?.first(name)?.text ?? "") ?? 0) }
        var storage = self
        storage.lock = BucketLock(
            days: number("Days") + 365 * number("Years"),
            isCompliance: rule?.first("Mode")?.text == "COMPLIANCE")
        return storage
    }

    func versionCounts(in directory: String) async throws -> [String: Int] {
        guard self.lock != nil else { return [:] }
        var counts: [String: Int] = [:]
        try await self.list(directory + "/", versions: true) { entry, element in
            if element.name == "Version" { counts[entry.name, default: 0] += 1 }
        }
        return counts
    }

    /// All writers compute the same steps, and the service refuses the signatures of one whose
    /// clock is wrong.
    var lockedUntil: Timestamp? { self.lock?.end(from: self.environment.wallClock) }

    func extendLock(of path: String) async throws -> Bool {
        guard let lock, let until = self.lockedUntil else { return true }
        var (put, get) = (self.request(.put, key: path), self.request(.get, key: path))
        put.append("retention", "")
        get.append("retention", "")
        if BlobIndex.headerBytes(of: RepositoryFormat.original(of: path)) != nil {
            // A pack is written once, so any later version is an attacker's.
            // S3 lists versions newest first, so the last one is the original.
            var oldest: String?
            try await self.list(path, versions: true) { entry, element in
                guard entry.name.isEmpty, element.name == "Version" else { return }
                oldest = element.first("VersionId")?.text
            }
            guard let oldest else { throw BackupError.notFound(path: "\(self.location)/\(path)") }
            put.append("versionId", oldest)
            get.append("versionId", oldest)
        }
        func extend(_ mode: String) async throws -> Reply {
            let body =
                "<Retention xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\"><Mode>\(mode)</Mode>"
                + "<RetainUntilDate>\(ISOTime.textInSeconds(until))</RetainUntilDate></Retention>"
            return try await self.send(.put, put, body: Array(body.utf8))
        }
        if try await extend(lock.mode).status.isSuccess { return true }
        // An earlier rule may have locked it for longer, or in a mode that can't be changed.
        let current = try await self.send(.get, get).document
        let end = current?.first("RetainUntilDate").flatMap { BackupRecord.parseTime($0.text) }
        let mode = current?.first("Mode")?.text ?? lock.mode
        if lock.isCompliance, mode != lock.mode { return false }
        if let end, end >= until { return true }
        let reply = try await extend(mode)
        guard reply.status.isSuccess else { throw self.failure("lock", path, reply) }
        return true
    }

    // MARK: Requests

    private struct Reply {
        let status: Status
        let body: [UInt8]
        let retryAfter: Duration?
        /// The bucket's region, which Amazon names if the request was for another.
        let region: String?

        /// Whether a retry may succeed, as botocore and minio-go judge it. 499 is nginx's, and 520
        /// to 524 are Cloudflare's.
        var isTransient: Bool {
            switch self.status.rawValue {
            case 408, 429, 499, 500, 502...504, 520...524: true
            case 400: self.document?.first("Code")?.text.hasBytePrefix("RequestTimeout") == true
            default: false
            }
        }

        var document: XMLElement? {
            do { return try XMLElement.read(self.body) } catch { return nil }
        }
    }

    private func request(_ method: Method, key: String?) -> SignableRequest {
        let path = "/\(self.bucket.name)" + (key.map { "/\(self.bucket.prefix)\($0)" } ?? "")
        return SignableRequest(
            method: method.description,
            rawPath: PercentCoding.encode(path.utf8, keepingSlashes: true),
            headers: [.init("host", self.bucket.endpoint.host)]
                + (self.bucket.sessionToken.map { [.init("x-amz-security-token", $0)] } ?? []))
    }

    /// Sends a request, and retries after failures of the connection or the server.
    private func send(
        _ method: Method, _ request: SignableRequest, body: [UInt8]? = nil, limit: Int = 0
    ) async throws -> Reply {
        let (hash, md5) = await self.environment.blocking(.compute) {
            (SHA256.hash(body ?? []), body.map { MD5.hash($0) })
        }
        var request = request
        // Buckets with Object Lock demand a checksum, and every service knows this one.
        if let md5 { request.headers.append(.init("content-md5", Base64.encode(md5))) }
        var pauses = Self.retryPauses[...]
        var overload = EdgeAttempts(edgeCount: 1, first: 0)
        while true {
            var pause: Duration?
            do {
                let reply = try await self.attempt(method, request, body, hash: hash, limit: limit)
                guard reply.isTransient else { return reply }
                if reply.status == .tooManyRequests
                    || reply.document?.first("Code")?.text == "SlowDown"
                {
                    let step = overload.failed(
                        .overloaded(retryAfter: reply.retryAfter), at: self.environment.now,
                        jitter: self.environment.randomNumber())
                    guard case .again(_, let wait) = step else { return reply }
                    pause = wait
                } else if pauses.isEmpty {
                    return reply
                }
            } catch {
                if pauses.isEmpty { throw BackupError.storage("\(self.bucket.endpoint): \(error)") }
            }
            try await self.environment.loops[0].pause(for: pause ?? .seconds(pauses.removeFirst()))
        }
    }

    private func attempt(
        _ method: Method, _ request: SignableRequest, _ body: [UInt8]?, hash: [UInt8], limit: Int
    ) async throws -> Reply {
        var request = request
        self.bucket.signer.sign(&request, payload: .hash(hash), at: self.environment.wallClock)
        var headers = HeaderBlock()
        for header in request.headers where header.name != "host" {
            try headers.add(header.name, bytes: header.value[...])
        }
        let response = try await self.http.send(
            try OutgoingRequest(
                method, target: request.target, host: self.bucket.endpoint.host, headers: headers),
            to: self.bucket.endpoint.endpoint, body: self.requestBody(body),
            deadline: self.environment.now + Self.timeout + .seconds((body?.count ?? 0) >> 15))
        defer { response.close() }
        var bytes: [UInt8] = []
        while true {
            self.steps.advance()
            let part = try await response.read(upTo: Self.stepBytes)
            if part.isEmpty { break }
            bytes += part
            guard bytes.count <= max(limit, Self.maxDocumentBytes) else {
                throw HTTPClientError.responseTooLarge(limit: max(limit, Self.maxDocumentBytes))
            }
        }
        let seconds = response.head.headers.text("retry-after").flatMap { UInt32($0) }
        return Reply(
            status: response.head.status, body: bytes, retryAfter: seconds.map { .seconds($0) },
            region: response.head.headers.text("x-amz-bucket-region"))
    }

    private func requestBody(_ bytes: [UInt8]?) -> RequestBody {
        guard let bytes else { return .none }
        guard bytes.count > Self.smallBodyBytes else { return .bytes(bytes) }
        var rest = bytes[...]
        return .stream(length: UInt64(bytes.count)) { () -> ArraySlice<UInt8>? in
            self.steps.advance()
            let part = rest.prefix(Self.stepBytes)
            rest = rest.dropFirst(part.count)
            return part.isEmpty ? nil : part
        }
    }

    private func failure(_ verb: String, _ path: String, _ reply: Reply) -> BackupError {
        let details = ["Code", "Message"].compactMap { reply.document?.first($0)?.text }
        var text =
            "cannot \(verb) \(self.location)/\(path): "
            + (["\(reply.status)"] + details).joined(separator: ": ")
        if let region = reply.region, region != self.bucket.region {
            text += "; set AWS_REGION=\(TransferText.printable(region.prefix(bytes: 64)))"
        }
        let isOverQuota = details.first?.hasByteSuffix("QuotaExceeded") == true
        return isOverQuota || reply.status.rawValue == 507 ? .full(text) : .storage(text)
    }
}
