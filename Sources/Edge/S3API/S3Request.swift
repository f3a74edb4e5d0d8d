import Catalog
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives
import Signing

/// An S3 request, with the state needed to serve it.
@Memberwise package final class S3Request {
    let exchange: APIExchange
    let query: S3Query
    /// The sender, or `nil` if the request is anonymous.
    let principal: Principal?
    /// What the signature says about the body, or `nil` for a form or an anonymous request.
    let signature: S3Signer?
    let stores: ObjectStores
    let authorizer: BucketAuthorizer
    let directory: UserDirectory
    /// The value of `LocationConstraint`. Signatures may name any region.
    let region: String
    /// The permission for the request's target, or `nil` until it is granted.
    var permission: Permission?

    var now: Timestamp { self.access.environment.wallClock }
    var headers: Headers { self.exchange.head.headers }
    var deadline: Instant { self.exchange.deadline }
    var access: ObjectAccess { self.stores.plain }

    func bucket(_ name: BucketName) -> BucketHandle {
        BucketHandle(name, of: self.access, deadline: self.deadline)
    }

    func store(of bucket: BucketName) async throws -> any ObjectStore {
        try await self.stores.store(of: bucket, deadline: self.deadline)
    }

    // MARK: Body

    private var payload: SigV4Payload {
        if let signature { return signature.payload }
        if self.headers.contains("x-amz-decoded-content-length") {
            return .unsignedChunksWithTrailer
        }
        return self.headers.text("x-amz-content-sha256").flatMap { Hex.decode($0) }.map {
            .hash($0)
        } ?? .unsigned
    }

    /// Parses the headers of an upload. The new object gets the controls that were authorized.
    func put(mayLackLength: Bool = false) throws -> PutRequest {
        var put = try PutRequest(
            self.exchange.head, payload: self.payload, mayLackLength: mayLackLength)
        put.options.attributes.controls = try self.granted.controls
        return put
    }

    /// The default body limit, which is enough for any configuration document.
    static let documentLimitBytes = 64 << 10

    func body(_ form: BodyFormat) -> S3RequestBody {
        S3RequestBody(ExchangeBody(self.exchange), form, chain: self.signature?.chain)
    }

    /// Reads a small XML body, and returns its root. Throws `MalformedXML` for another root.
    func document(_ name: String) async throws -> XMLElement {
        try XMLElement.read(name, request: try await self.collectBody())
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
            self.exchange.head, payload: self.payload, mayLackLength: true,
            statesChecksum: statesChecksum)
        let memory = self.exchange.memory
        let maxBytes = Int(min(self.exchange.head.contentLength ?? .max, UInt64(limitBytes)))
        let bytes = try await memory.collect(self.body(put.form), maxBytes: maxBytes)
        guard bytes.count <= maxBytes else { throw S3Refusal(.maxMessageLengthExceeded) }
        try await memory.reserve(forDocumentOf: bytes.count, growth: RequestMemory.xmlGrowth)
        return try await self.access.environment.process(bytes) {
            try put.check($0)
            return try parse($0)
        }
    }

    // MARK: Response

    private static let pieceBytes = 256 << 10

    /// Sends a response without a body.
    func respond(_ status: Status = .ok) async {
        await self.exchange.respond(status, self.exchange.makeHeaders())
    }

    /// Sends a 200 response with an XML document.
    func respond(_ root: StaticString, _ content: (inout XMLWriter) -> Void) async {
        await self.respond(XMLWriter(s3: root, content))
    }

    /// Sends a 200 response with XML for each element. A long one is generated while it is sent.
    func respond<Element>(
        _ root: StaticString, each elements: some Sequence<Element>,
        _ write: (Element, inout XMLWriter) -> Void
    ) async throws {
        var (xml, rest, isAtEnd) = (XMLWriter(), elements.makeIterator(), false)
        xml.raw("<\(root) xmlns=\"\(XMLWriter.s3Namespace)\">")
        func fill() {
            while xml.bytes.count < Self.pieceBytes, !isAtEnd {
                if let element = rest.next() {
                    write(element, &xml)
                } else {
                    xml.close(root)
                    isAtEnd = true
                }
            }
        }
        fill()
        if isAtEnd { return await self.respond(xml) }
        var headers = self.exchange.makeHeaders()
        headers.addChecked("Content-Type", "application/xml")
        try await self.exchange.stream(.ok, headers, lengthBytes: nil) {
            fill()
            return xml.bytes.isEmpty ? nil : xml.takeBytes()[...]
        }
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
