import Catalog
import Gateway
import HTTPSyntax
import ObjectAccess
import Signing

/// A `Refusal` with its S3 error code.
@dynamicMemberLookup
package struct S3Refusal: RefusalConvertible, Equatable, Sendable {
    /// The `Code` element.
    package let code: String
    package private(set) var refusal: Refusal

    package init(_ code: S3ErrorCode, _ message: String? = nil) {
        self.code = code.rawValue
        self.refusal = Refusal(
            .protocolSpecific, status: code.definition.status, message ?? code.definition.message)
    }

    package init(_ kind: Refusal.Kind, _ message: String? = nil, cause: String? = nil) {
        self.init(Refusal(kind, message, cause: cause))
    }

    package init(_ refusal: Refusal) {
        self.code = refusal == .reauthenticationRequired ? refusal.code : refusal.s3Code
        self.refusal = refusal
        // The SDKs expect 503 where the other APIs have 429.
        if refusal.kind == .overloaded { self.refusal.status = .unavailable }
    }

    /// Converts whatever a handler throws.
    package init(of error: any Error) {
        self =
            switch error {
            case let refusal as S3Refusal: refusal
            case let error as PolicyError: S3Refusal(.malformedPolicy, error.message)
            case BucketRefusal.aclsDisabled: S3Refusal(.accessControlListNotSupported)
            case BucketRefusal.hasPublicACL: S3Refusal(.invalidBucketACL)
            case BucketRefusal.lockNeedsVersioning: S3Refusal(.invalidBucketState)
            case AWSChunkedDecoder.Failure.truncated: S3Refusal(.incompleteBody)
            case AWSChunkedDecoder.Failure.trailer: S3Refusal(.malformedTrailer)
            case is AWSChunkedDecoder.Failure:
                S3Refusal(.invalidRequest, "The aws-chunked body is malformed")
            case _: S3Refusal(Refusal(of: error))
            }
    }

    /// Returns a 405 error that lists the allowed methods.
    static func methodNotAllowed(but allowed: String) -> S3Refusal {
        S3Refusal(.methodNotAllowed(but: allowed))
    }

    package subscript<Value>(dynamicMember path: KeyPath<Refusal, Value>) -> Value {
        self.refusal[keyPath: path]
    }

    /// Returns the refusal with further elements for its document.
    func with(_ details: KeyValuePairs<String, String>) -> S3Refusal {
        var detailed = self
        detailed.refusal.details = details.map { .init($0.key, $0.value) }
        return detailed
    }

    static func notImplemented(header name: StaticString) -> S3Refusal {
        S3Refusal(.notImplemented).with(["Header": name.description])
    }

    /// Returns the XML body of the error response.
    package func document(resource: ArraySlice<UInt8>, id: RequestID) -> [UInt8] {
        self.refusal.s3Document(code: self.code, resource: resource, id: id)
    }
}
