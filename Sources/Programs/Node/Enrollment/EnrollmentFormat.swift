import Catalog
import Cryptography
import Primitives
import Wire

/// Only the size of its message limits a text.
private let maxTextBytes: Int = EnrollmentExchange.responseLimitBytes

/// The one request of an `Applicant`'s connection.
@Wire enum EnrollmentRequest: WireMessage {
    @Tag(1) case apply(Application)
    /// Gives a meta node a new intermediate's certificate and key in PEM. The root's signature is
    /// the authorization.
    @Tag(2) @Limit(maxTextBytes) case install(intermediate: String)
    /// Asks for the node's configuration, with its peers' current addresses. Only the operator may.
    @Tag(3) case describe
    /// Comes from a node with a cluster secret. The response is a `ProvenAnswer`.
    @Tag(4) case founding(ProvenRequest)
}

/// What a node has. The answer is whatever it lacks.
@Wire struct Application: WireMessage {
    static let maxServerNames = 16

    var node: NodeID
    /// The secret of a join token, if the node is joining.
    @Limit(JoinToken.secretBytes...JoinToken.secretBytes) var secret: [UInt8]?
    /// The peer address to record, if the node is joining.
    @Limit(CatalogLimits.addressBytes) var address = ""
    /// The node's chain in PEM.
    @Limit(maxTextBytes) var certificate: String
    /// The HTTPS chain in PEM, or `nil` if the operator has installed their own.
    @Limit(maxTextBytes) var serverCertificate: String?
    /// The HTTPS names that the node wants. Only an edge may choose.
    @Limit(Self.maxServerNames, maxTextBytes) var serverNames: [String]
    var newestMasterKey: MasterKeyID?
    @Limit(NodeRecord.bootIDBytes) var bootID: String?
}

/// New content for the files of an identity directory. `nil` leaves a file as it is.
@Wire struct Credentials: WireMessage, Equatable {
    @Limit(maxTextBytes) var certificate: String?
    @Limit(maxTextBytes) var serverCertificate: String?
    /// The intermediate's certificate and key, for a meta node.
    @Limit(maxTextBytes) var intermediate: String?
    /// The master keys that are newer than a meta node's newest.
    @Limit(maxTextBytes) var masterKeys: String?
    /// The root certificate and `node.conf`, for a joining node.
    @Limit(maxTextBytes) var root: String?
    @Limit(maxTextBytes) var configuration: String?
}

@Wire enum EnrollmentError: WireMessage, Error, Equatable, CustomStringConvertible {
    /// Asking again won't help.
    @Tag(2) @Limit(maxTextBytes) case refused(String)
    /// Another node or a later attempt may succeed.
    @Tag(3) @Limit(maxTextBytes) case unavailable(String)

    var description: String {
        switch self {
        case .refused(let reason), .unavailable(let reason): reason
        }
    }
}

struct EnrollmentResponse: Sendable {
    let result: Result<Credentials, EnrollmentError>
}

/// An application that an edge passes on for a cache node, which reaches no other role.
@Wire struct ForwardedApplication: WireMessage {
    let applicant: Applicant
    let application: Application
}

extension EnrollmentResponse: WireMessage {
    func encode(into writer: inout ByteWriter) {
        switch self.result {
        case .success(let credentials): writer.writeRaw([1] + credentials.encoded)
        case .failure(let error): writer.writeRaw([0] + error.encoded)
        }
    }

    init(from reader: inout ByteReader) throws(FormatError) {
        self.result =
            try reader.readBool()
            ? .success(Credentials(from: &reader)) : .failure(EnrollmentError(from: &reader))
    }
}

extension Applicant {
    fileprivate func encode(into writer: inout ByteWriter) {
        writer.writeBytes(self.publicKey)
        writer.writeOptional(self.certifiedNode) { $1.encode(into: &$0) }
    }

    fileprivate func measure(into tally: inout WireTally) {
        tally.add(encoding: self.encode, decoding: Self.init(from:))
    }

    fileprivate init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            publicKey: Array(try reader.readBytes(field: "key", limit: 4_096)),
            certifiedNode: try reader.readBool() ? try NodeID(from: &reader) : nil)
    }
}
