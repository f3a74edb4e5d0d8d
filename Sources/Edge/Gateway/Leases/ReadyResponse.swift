import Catalog
import HTTPSyntax
import ObjectAccess
import Primitives
import Synchronization
import Wire

/// Whether a lease was issued or reused, which determines `Age` and `Cache-Status`.
@Memberwise package struct LeaseUse: Sendable {
    package enum Source: Sendable {
        /// The lease was cached.
        case reused
        /// The lease was issued for this request.
        case issued
        /// The lease was issued for this request, and the content came with it.
        case issuedWithContent
        /// The object must not be stored.
        case uncacheable
    }

    @Label("_") package var source: Source
    /// The time since the lease was issued.
    package var age: Duration = .zero
    /// The time since the lease was last known to be valid.
    package var staleness: Duration = .zero

    /// Returns the `Cache-Status` of a response whose first bytes came from `tier`, or from no
    /// cache if that is `nil`.
    func status(from tier: CacheTier?) -> CacheStatus {
        let tier: CacheStatus.Tier? = tier.map { $0 == .memory ? .memory : .disk }
        switch self.source {
        case .reused: return tier.map { .hit($0) } ?? .partial
        case .issued: return tier.map { .validated($0) } ?? .miss
        case .issuedWithContent: return .miss
        case .uncacheable: return .bypass
        }
    }
}

/// The response to an authorized download, except for its bytes. Edges and cache nodes evaluate
/// each request's conditions, ranges and origin against it.
package final class ReadyResponse: Sendable {
    package let head: ObjectHead
    /// Whether caches may keep the content.
    package let mayStore: Bool
    private let settings: ObjectResponse
    /// The headers that the API adds to its responses.
    private let apiHeaders: HeaderBlock
    /// The bucket's CORS rules. At an edge there are none, since its router applies them.
    private let crossOrigin: [CrossOriginRule]
    /// The time from the lease's issue after which no copy may be fresh, if there is one.
    private let validity: Duration?
    /// Whether the response has the object's own lifetime, which is also that of the lease.
    private let hasLifetime: Bool
    /// The headers of a response to an unconditional GET of the whole, uncompressed content.
    private let wholeHeaders: HeaderBlock
    /// `wholeHeaders` as last sent: after `Age`, and with the `max-age` that the expiry allows.
    private let rendered = Mutex<(age: Int64, maxAge: Int64?, headers: HeaderBlock)?>(nil)
    private let isCompressible: Bool

    init(
        _ head: ObjectHead, _ settings: ObjectResponse, apiHeaders: HeaderBlock,
        crossOrigin: [CrossOriginRule], validity: Duration?
    ) {
        // Permission to read an object doesn't cover its tags.
        var head = head
        head.attributes.controls = ObjectControls()
        self.head = head
        self.settings = settings
        self.apiHeaders = apiHeaders
        self.crossOrigin = crossOrigin
        self.validity = validity
        let control = head.cacheControl(at: head.modified)
        self.mayStore = control?.mayStore ?? true
        self.hasLifetime = control?.lifetime != nil && !settings.isPublic
        self.wholeHeaders = settings.wholeHeaders(of: head)
        self.isCompressible = settings.isCompressible(head)
    }

    /// The approximate memory footprint.
    package var sizeBytes: Int {
        1_024 + 4 * self.wholeHeaders.bytes.count + self.apiHeaders.bytes.count
            + self.crossOrigin.reduce(0) { $0 + 256 + 4 * $1.encoded.count }
    }

    /// Responds to a GET or HEAD, or completes the response that `HotPath` has begun.
    ///
    /// - Parameter reader: A new reader of the lease's content.
    /// - Throws: `Refusal` if the content is unreadable, a precondition fails, or the range is
    ///   unsatisfiable. Nothing has been sent then.
    package func serve(
        _ reader: ObjectReader, to exchange: APIExchange, as use: LeaseUse
    ) async throws {
        if let offset = exchange.resumeResponse() {
            reader.usesCache = true
            return try await exchange.stream(
                .ok, HeaderBlock(), .one(offset..<self.head.size), of: reader)
        }
        exchange.extendHeaders { self.addAPIHeaders(for: exchange.head, to: &$0) }
        try await self.send(reader, to: exchange, as: use)
    }

    /// Adds the API's and the CORS headers.
    func addAPIHeaders(for request: RequestHead, to headers: inout HeaderBlock) {
        headers.add(self.apiHeaders)
        guard !self.crossOrigin.isEmpty, let request = CrossOriginRequest(request) else { return }
        self.crossOrigin.first(allowing: request)?.addAllowHeaders(for: request, to: &headers)
    }

    /// Adds the other headers for `HotPath`, or returns `false` if it can't serve the request.
    func addHotHeaders(
        for request: RequestHead, as use: LeaseUse, to headers: inout HeaderBlock
    ) -> Bool {
        guard self.mayStore, !(self.isCompressible && request.headers.contains("accept-encoding"))
        else { return false }
        headers.add(self.wholeHeaders(as: use))
        return true
    }

    /// Returns the value of the `Age` header.
    ///
    /// An object's own lifetime counts from the lease's issue. For any other response, each
    /// confirmation of the lease counts as a revalidation, and resets the age.
    private func ageSeconds(_ use: LeaseUse) -> Int64 {
        max(0, (self.hasLifetime ? use.age : min(use.age, use.staleness)).components.seconds)
    }

    /// Returns a shorter `max-age`, if browsers would keep the response beyond the URL's expiry.
    /// It is 0 if `Age` has used it up.
    private func shortenedMaxAge(_ use: LeaseUse) -> Int64? {
        guard let full = self.settings.defaultMaxAge, full > 0 else { return nil }
        let maxAge = min(full, self.validity.map { ($0 - use.age).components.seconds } ?? full)
        if maxAge <= self.ageSeconds(use) { return 0 }
        return maxAge < full ? maxAge : nil
    }

    private func wholeHeaders(as use: LeaseUse) -> HeaderBlock {
        let (age, maxAge) = (self.ageSeconds(use), self.shortenedMaxAge(use))
        return self.rendered.withLock { last in
            if let last, last.age == age, last.maxAge == maxAge { return last.headers }
            var headers = HeaderBlock()
            headers.add("Age", number: age)
            if let maxAge {
                var settings = self.settings
                settings.defaultMaxAge = maxAge
                headers.add(settings.wholeHeaders(of: self.head))
            } else {
                headers.add(self.wholeHeaders)
            }
            last = (age, maxAge, headers)
            return headers
        }
    }

    /// Responds to a request that already has the API's and the CORS headers.
    func send(_ reader: ObjectReader, to exchange: APIExchange, as use: LeaseUse) async throws {
        var use = use
        if !self.mayStore { use.source = .uncacheable }
        reader.mayStore = self.mayStore
        reader.usesCache = true
        var headers = exchange.makeHeaders()
        if self.wantsWhole(exchange.head) {
            headers.add(self.wholeHeaders(as: use))
            return try await exchange.stream(
                .ok, headers, .one(0..<self.head.size), of: reader, as: use)
        }
        headers.add("Age", number: self.ageSeconds(use))
        var settings = self.settings
        if let maxAge = self.shortenedMaxAge(use) { settings.defaultMaxAge = maxAge }
        try await settings.send(self.head, to: exchange, headers: headers, as: use) { reader }
    }

    private func wantsWhole(_ request: RequestHead) -> Bool {
        let headers = request.headers
        return request.method == .get && Conditions(headers)?.isEmpty == true
            && !headers.contains("range")
            && headers.first("authorization")?.starts(with: "AWS".utf8) != true
            && !(self.isCompressible && headers.contains("accept-encoding"))
    }

    // MARK: Encoding

    @Wire struct Encoded: WireMessage {
        let head: ObjectHead
        let settings: ObjectResponse
        @Limit(Int.max) let apiHeaders: [UInt8]
        @Limit(CatalogLimits.crossOriginRules) let crossOrigin: [CrossOriginRule]
        let validity: Duration?
    }

    func encode(into writer: inout ByteWriter) {
        Encoded(
            head: self.head, settings: self.settings, apiHeaders: self.apiHeaders.bytes,
            crossOrigin: self.crossOrigin, validity: self.validity
        ).encode(into: &writer)
    }

    func measure(into tally: inout WireTally) {
        tally.add(encoding: self.encode, decoding: ReadyResponse.init(from:))
    }

    convenience init(from reader: inout ByteReader) throws(FormatError) {
        let sent = try Encoded(from: &reader)
        self.init(
            sent.head, sent.settings, apiHeaders: HeaderBlock(lines: sent.apiHeaders[...]),
            crossOrigin: sent.crossOrigin, validity: sent.validity)
    }
}

extension ObjectHead {
    /// Returns what the object's own headers allow caches, or `nil` if it has none on that subject.
    func cacheControl(at now: Timestamp) -> CacheControl? {
        let headers = self.attributes.headers
        let control = headers.first { $0.name == "cache-control" }?.value
        let expires = headers.first { $0.name == "expires" }?.value
        guard control != nil || expires != nil else { return nil }
        return CacheControl(cacheControl: control, expires: expires, now: now)
    }
}

extension HeaderBlock {
    /// Adds `Cache-Status` to a response that has a lease. See `LeaseUse.status`.
    mutating func add(_ use: LeaseUse?, from tier: CacheTier?) {
        if let use { self.addChecked("Cache-Status", use.status(from: tier).description) }
    }

    /// Copies headers from their wire format, leaving out any that are invalid.
    init(lines: ArraySlice<UInt8>) {
        self.init()
        for line in lines.split(whereSeparator: { $0 == 0x0d || $0 == 0x0a }) {
            let name = line.prefix { $0 != UInt8(ascii: ":") }
            self.addChecked(
                String(repairing: name),
                String(repairing: line.dropFirst(name.count + 2)))
        }
    }
}
