import Catalog
import Formats
import Gateway
import ObjectAccess
import Signing

/// A `Refusal` with its S3 error code.
@dynamicMemberLookup
package struct S3Refusal: RefusalConvertible, Equatable, Sendable {
    /// The `Code` element. It is a string because signature errors have codes beyond `S3ErrorCode`.
    package let code: String
    package private(set) var refusal: Refusal

    package init(_ code: S3ErrorCode, _ message: String? = nil, cause: String? = nil) {
        self.code = code.rawValue
        self.refusal = Refusal(
            code.kind ?? .protocolSpecific, status: code.status, message ?? code.message,
            cause: cause)
    }

    package init(_ refusal: Refusal) {
        let code = refusal == .reauthenticationRequired ? refusal.code : refusal.signature?.code
        self.code = code ?? S3ErrorCode(refusal.kind).rawValue
        self.refusal = refusal
        if refusal.kind == .overloaded { self.refusal.status = S3ErrorCode.slowDown.status }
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
            case AWSChunkedDecoder.Failure.truncated: S3Refusal(Refusal(.incompleteBody))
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

    package subscript<Value>(dynamicMember path: WritableKeyPath<Refusal, Value>) -> Value {
        get { self.refusal[keyPath: path] }
        set { self.refusal[keyPath: path] = newValue }
    }

    /// Returns the XML body of the error response.
    package func document(resource: ArraySlice<UInt8>, id: RequestID) -> [UInt8] {
        var xml = XMLWriter()
        xml.element("Error") { xml in
            xml.element("Code", self.code)
            xml.element("Message", self.refusal.message)
            for detail in self.refusal.details { xml.element(named: detail.name, detail.value) }
            xml.element("Resource", utf8: resource)
            xml.element("RequestId", id.text)
            xml.element("HostId", id.host)
        }
        return xml.bytes
    }
}
