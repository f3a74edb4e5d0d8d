import Catalog
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives

/// An authenticated S3 request, with the state needed to serve it.
package struct S3Request {
    let exchange: APIExchange
    let query: S3Query
    let requester: Requester
    let stores: ObjectStores
    let authority: Authority
    /// The value of `LocationConstraint`. Signatures may name any region.
    let region: String

    var owner: OwnerID { self.requester.principal.owner }
    var headers: Headers { self.exchange.head.headers }
    var deadline: Instant { self.exchange.deadline }
    var access: ObjectAccess { self.stores.plain }

    func bucket(_ name: BucketName) -> BucketHandle {
        BucketHandle(name, of: self.access, deadline: self.deadline)
    }

    func store(of bucket: BucketName) async throws -> any ObjectStore {
        try await self.stores.store(of: bucket, deadline: self.deadline)
    }

    /// Throws unless the requester may perform an action on a resource.
    ///
    /// - Parameters:
    ///   - action: Amazon's name for the operation.
    ///   - expectation: The header in which a client may name the expected bucket owner.
    func authorize(
        _ action: String, _ resource: Authority.Resource,
        expectation: StaticString = "x-amz-expected-bucket-owner"
    ) async throws {
        try await self.authority.authorize(
            self.requester.principal, to: action, resource, for: self.exchange)
        guard let expected = self.headers.nonEmptyText(expectation), expected != self.owner.text
        else {
            return
        }
        throw S3Refusal(.accessDenied, "The bucket does not belong to \(expected)")
    }

    // MARK: Body

    /// The default body limit, which is enough for any configuration document.
    static let documentLimitBytes = 64 << 10

    func body(_ form: BodyFormat) -> S3RequestBody {
        S3RequestBody(ExchangeBody(self.exchange), form, chain: self.requester.chain)
    }

    /// Reads and verifies a small body, like `document`.
    func collectBody(limitBytes: Int = S3Request.documentLimitBytes) async throws -> [UInt8] {
        try await self.document(limitBytes: limitBytes) { $0 }
    }

    /// Reads a whole body, verifies its signature and checksums, and parses it.
    ///
    /// - Parameter statesChecksum: Whether the checksum headers describe this body.
    /// - Throws: `MaxMessageLengthExceeded` beyond `limitBytes`, or the error of a failed check.
    func document<Document: Sendable>(
        limitBytes: Int, statesChecksum: Bool = true,
        parse: @escaping @Sendable ([UInt8]) throws -> Document
    ) async throws -> Document {
        let put = try PutRequest(
            self.exchange.head, payload: self.requester.payload, mayLackLength: true,
            statesChecksum: statesChecksum)
        let memory = RequestMemory(self.access, on: self.exchange.loop)
        defer { memory.release() }
        let maxBytes = Int(min(self.exchange.head.contentLength ?? .max, UInt64(limitBytes)))
        let bytes = try await memory.collect(self.body(put.form), maxBytes: maxBytes)
        guard bytes.count <= maxBytes else { throw S3Refusal(.maxMessageLengthExceeded) }
        return try await self.access.environment.process(bytes) {
            try put.check($0)
            return try parse($0)
        }
    }

    // MARK: Response

    /// Sends a response without a body.
    func respond(_ status: Status = .ok) async {
        await self.exchange.respond(status, self.exchange.makeHeaders())
    }

    /// Sends a 200 response with an XML body.
    ///
    /// - Parameter headers: The result of `makeHeaders()`, with any additions.
    func respond(_ xml: XMLWriter, _ headers: HeaderBlock? = nil) async {
        var headers = headers ?? self.exchange.makeHeaders()
        headers.addChecked("Content-Type", "application/xml")
        await self.exchange.respond(.ok, headers, body: xml.bytes)
    }
}
