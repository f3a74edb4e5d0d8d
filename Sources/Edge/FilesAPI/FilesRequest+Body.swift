import APIDocuments
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives

/// Reading JSON bodies, within the edge's memory budgets.
extension FilesRequest {
    static let defaultMaxBodyBytes = 64 << 10
    /// Enough for 10,000 parts with a dozen members each.
    private static let maxValues = 1 << 17

    /// Reads and decodes the body.
    ///
    /// - Parameter bufferBytes: The memory that the operation needs besides the document.
    /// - Throws: 400 if it doesn't match the document.
    func document<Body: RequestDocument>(
        maxBytes: Int = FilesRequest.defaultMaxBodyBytes, bufferBytes: Int = 0
    ) async throws -> Body {
        let head = self.exchange.head
        if Body.isOptional, head.contentLength == 0 { return try Body(request: [:]) }
        let bytes = try await self.jsonBody(maxBytes: maxBytes, bufferBytes: bufferBytes)
        if Body.isOptional, bytes.isEmpty { return try Body(request: [:]) }
        // The presigned API, outside `/v1`, takes its credential in the body. `FilesAPI` has used
        // it already, and the document would refuse it as an unknown field.
        let mayHaveToken = !head.path.starts(with: FilesAPI.pathPrefix)
        // Its clients may also repeat the path's ID, which `captures` has only in resolved form.
        let ids =
            mayHaveToken && self.captures.count == 1
            ? self.captures + (FilesAPI.routes(at: head)?.first?.1 ?? []) : []
        return try await self.drives.environment.process(bytes) { bytes in
            var members = try Self.members(of: bytes)
            if !ids.isEmpty, let index = members.firstIndex(where: { $0.name == "file_id" }) {
                guard ids.contains(members.remove(at: index).value.text ?? "") else {
                    throw Refusal.invalid("file_id", "file_id must be the ID that the URL has")
                }
            }
            return try Self.decode(members.filter { !mayHaveToken || $0.name != "auth_token" })
        }
    }

    /// Throws 400 unless the body is empty or `{}`.
    func requireNoBody() async throws {
        guard self.exchange.head.contentLength != 0 else { return }
        do { _ = try await self.document() as Requests.Empty } catch let refusal as Refusal
            where ["body", "Content-Type"].contains(refusal.field)
        {
            throw Refusal.invalid("body", "This request takes no body")
        }
    }

    func jsonBody(maxBytes: Int, bufferBytes: Int = 0) async throws -> [UInt8] {
        if let receivedBody { return receivedBody }
        return try await Self.jsonBody(
            of: self.exchange, maxBytes: maxBytes, bufferBytes: bufferBytes)
    }

    static func jsonBody(
        of exchange: APIExchange, maxBytes: Int, bufferBytes: Int = 0
    ) async throws -> [UInt8] {
        // Cross-site requests can send other types without a preflight.
        guard exchange.head.isJSON || exchange.head.headers.text("content-type") ?? "" == "" else {
            throw Refusal(
                .unsupportedMediaType, code: "wrong-type", "The body must be application/json",
                field: "Content-Type")
        }
        let bytes = try await exchange.collectBody(limitBytes: maxBytes)
        try await exchange.memory.reserve(forDocumentOf: bytes.count, bufferBytes: bufferBytes)
        return bytes
    }

    static func members(of bytes: [UInt8]) throws -> [JSONValue.Member] {
        guard case .object(let members)? = JSONValue(bytes, maxValues: Self.maxValues) else {
            if let limit = JSONValue.exceededLimit(in: bytes, maxValues: Self.maxValues) {
                throw Refusal.invalid("body", "The body can have at most \(limit)")
            }
            throw Refusal.invalid(
                "body",
                "The body must be a JSON object that repeats no field, in \(OutsideText.rule)")
        }
        return members
    }

    static func decode<Body: RequestDocument>(_ members: [JSONValue.Member]) throws -> Body {
        try RequestValue.checkLimits(of: .object(members))
        do { return try Body(request: .object(members)) } catch let error as RequestError {
            throw Refusal.invalid(error)
        }
    }
}

extension RequestHead {
    var isJSON: Bool {
        self.headers.text("content-type")?.lowercased().hasPrefix("application/json") == true
    }
}
