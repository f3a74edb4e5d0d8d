import Catalog
import DriveAccess
import HTTPSyntax
import ObjectAccess
import Primitives

/// Stored content that an API has found and authorized, and returns for the router to send.
///
/// The API decides what the response is, but not how it travels: as bytes to a client, or as a
/// lease to a cache node. Nothing has been sent yet, and the request's conditions and ranges are
/// still to be evaluated. `ops/design/access.md` shows the whole way.
package struct Download {
    package let head: ObjectHead
    var response: ObjectResponse
    /// Returns a reader of `head`'s version. It is called only if the content is needed.
    let open: (APIExchange) async throws -> ObjectReader
    var part: ObjectResponse.RequestedPart?
    var isInBucket = false
    /// Records a read, each time that a cache repeats the response.
    var audit: ReadAudit.Recorder?
    /// Run in order once the response has ended. If it has failed before it began, they run too,
    /// and the exchange has no `status`.
    package var completions: [() async -> Void] = []
}

extension Download {
    /// Creates the download of a version in a drive, whose head and manifest are known.
    package init(
        _ version: FoundObject, under permission: ReadPermission, as response: ObjectResponse
    ) {
        self.init(head: version.head, response: response) { _ in
            try await permission.open(version)
        }
    }

    /// Looks up an object. Returns `nil` if it has redirected the client to a cache node instead.
    ///
    /// - Throws: `Refusal` if the object or the part is missing, or `permission` doesn't cover the
    ///   version.
    package static func find(
        _ object: HashedObject, of store: any ObjectStore, as response: ObjectResponse,
        under permission: Permission, for exchange: APIExchange
    ) async throws -> Download? {
        let (version, age, loop) = (response.version, response.age, exchange.loop)
        if version == nil, await exchange.offerOwnURL() { return nil }
        let head: ObjectHead
        var reader: ObjectReader?
        // Part boundaries are only available from a reader.
        if exchange.head.method == .head, response.part == nil {
            head = try await store.head(
                object, version: version, age: age, on: loop, deadline: exchange.deadline)
        } else {
            let opened = try await store.read(
                object, version: version, age: age, on: loop, deadline: exchange.deadline)
            (head, reader) = (opened.head, opened)
        }
        // The object may have been replaced since the request was authorized, by one with other
        // tags or another ACL. So check the version that is about to be sent.
        try permission.check(head)
        if let only = response.onlyVersion, only != Array(head.version.description.utf8) {
            throw Refusal(.noSuchVersion)
        }
        var download = Download(head: head, response: response) { [reader] _ in
            guard let reader else { throw Refusal(.internalError, cause: "HEAD reads no content") }
            return reader
        }
        download.isInBucket = true
        if let reader { download.part = try await response.requestedPart(of: reader, exchange) }
        // `policy` sandboxes stored content, so that its scripts can't act as a signed-in user. A
        // bucket's own host is another origin than the web app's, so it needs no sandbox.
        if !exchange.bucketPrefix.isEmpty { download.response.policy = .unrestricted }
        // If the credential is in cookies, the object's own `Cache-Control` or `Expires` must be
        // private. A shared cache would otherwise serve it to anybody who has the bare URL.
        if exchange.requestClass.credential == .cloudFrontCookies,
            head.cacheControl(at: head.modified) != nil
        {
            let own = head.attributes.headers.first { $0.name == "cache-control" }?.value
            download.response.overrides.append(
                ObjectHeader(name: "cache-control", value: CacheControl.forBrowsersOnly(own ?? "")))
        }
        return download
    }

    /// Sends the bytes without a lease. It throws what `ObjectResponse.send` throws.
    func send(to exchange: APIExchange) async throws {
        let headers = exchange.makeHeaders()
        try await self.response.send(self.head, self.part, to: exchange, headers: headers) {
            let reader = try await self.open(exchange)
            if !self.isInBucket { reader.useCacheIfRepeated() }
            return reader
        }
    }
}
