import Catalog
import Cryptography
import Primitives
import Wire

/// The one request of an `Applicant`'s connection.
enum EnrollmentRequest: Sendable {
    case apply(Application)
    /// Gives a meta node a new intermediate's certificate and key in PEM. The root's signature is
    /// the authorization.
    case install(intermediate: String)
}

/// What a node has. The answer is whatever it lacks.
struct Application: Sendable {
    static let maxServerNames = 16

    var node: NodeID
    /// The secret of a join token, if the node is joining.
    var secret: [UInt8]?
    /// The peer address to record, if the node is joining.
    var address = ""
    /// The node's chain in PEM.
    var certificate: String
    /// The HTTPS chain in PEM, or `nil` if the operator has installed their own.
    var serverCertificate: String?
    /// The HTTPS names that the node wants. Only an edge may choose.
    var serverNames: [String]
    var newestMasterKey: MasterKeyID?
}

/// New content for the files of an identity directory. `nil` leaves a file as it is.
struct Credentials: Equatable, Sendable {
    var certificate: String?
    var serverCertificate: String?
    /// The intermediate's certificate and key, for a meta node.
    var intermediate: String?
    /// The master keys that are newer than a meta node's newest.
    var masterKeys: String?
    /// The root certificate and `node.conf`, for a joining node.
    var root: String?
    var configuration: String?
}

enum EnrollmentError: Error, Equatable, Sendable, CustomStringConvertible {
    /// Asking again won't help.
    case refused(String)
    /// Another node or a later attempt may succeed.
    case unavailable(String)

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
struct ForwardedApplication: Sendable {
    let applicant: Applicant
    let application: Application
}

extension ByteReader {
    /// Reads a text that only the size of its message limits.
    fileprivate mutating func readText() throws(FormatError) -> String {
        try self.readString(field: "text", limit: EnrollmentExchange.responseLimitBytes)
    }

    fileprivate mutating func readOptionalText() throws(FormatError) -> String? {
        try self.readOptional { (reader) throws(FormatError) in try reader.readText() }
    }
}

extension EnrollmentRequest: WireMessage {
    func encode(into writer: inout ByteWriter) {
        switch self {
        case .apply(let application):
            writer.write(UInt8(1))
            application.encode(into: &writer)
        case .install(let intermediate):
            writer.write(UInt8(2))
            writer.writeString(intermediate)
        }
    }

    init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 1: self = .apply(try Application(from: &reader))
        case 2: self = .install(intermediate: try reader.readText())
        default: throw .invalid(field: "request", offset: 0)
        }
    }
}

extension Application: WireMessage {
    func encode(into writer: inout ByteWriter) {
        writer.write(self.node.rawValue)
        writer.writeOptional(self.secret) { $0.writeRaw($1) }
        writer.writeString(self.address)
        writer.writeString(self.certificate)
        writer.writeOptional(self.serverCertificate) { $0.writeString($1) }
        writer.writeArray(self.serverNames) { $0.writeString($1) }
        writer.writeOptional(self.newestMasterKey) { $0.writeRaw($1.bytes) }
    }

    init(from reader: inout ByteReader) throws(FormatError) {
        self.node = NodeID(try reader.read())
        self.secret = try reader.readOptional { (reader) throws(FormatError) in
            Array(try reader.readRaw(JoinToken.secretBytes))
        }
        self.address = try reader.readString(field: "address", limit: CatalogLimits.addressBytes)
        self.certificate = try reader.readText()
        self.serverCertificate = try reader.readOptionalText()
        self.serverNames = try reader.readArray(field: "names", limit: Self.maxServerNames) {
            (reader) throws(FormatError) in try reader.readText()
        }
        let key = try reader.readOptional { (reader) throws(FormatError) in
            Array(try reader.readRaw(MasterKeyID.sizeBytes))
        }
        self.newestMasterKey = key.flatMap { MasterKeyID(bytes: $0) }
    }
}

extension Credentials: WireMessage {
    private static var fields: [WritableKeyPath<Credentials, String?>] {
        [
            \.certificate, \.serverCertificate, \.intermediate, \.masterKeys, \.root,
            \.configuration,
        ]
    }

    func encode(into writer: inout ByteWriter) {
        for field in Self.fields {
            writer.writeOptional(self[keyPath: field]) { $0.writeString($1) }
        }
    }

    init(from reader: inout ByteReader) throws(FormatError) {
        self.init()
        for field in Self.fields { self[keyPath: field] = try reader.readOptionalText() }
    }
}

extension EnrollmentResponse: WireMessage {
    func encode(into writer: inout ByteWriter) {
        switch self.result {
        case .success(let credentials):
            writer.write(UInt8(1))
            credentials.encode(into: &writer)
        case .failure(.refused(let reason)):
            writer.write(UInt8(2))
            writer.writeString(reason)
        case .failure(.unavailable(let reason)):
            writer.write(UInt8(3))
            writer.writeString(reason)
        }
    }

    init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 1: self.result = .success(try Credentials(from: &reader))
        case 2: self.result = .failure(.refused(try reader.readText()))
        case 3: self.result = .failure(.unavailable(try reader.readText()))
        default: throw .invalid(field: "response", offset: 0)
        }
    }
}

extension ForwardedApplication: WireMessage {
    private static let keyLimitBytes = 4_096

    func encode(into writer: inout ByteWriter) {
        writer.writeBytes(self.applicant.publicKey)
        writer.writeOptional(self.applicant.certifiedNode) { $0.write($1.rawValue) }
        self.application.encode(into: &writer)
    }

    init(from reader: inout ByteReader) throws(FormatError) {
        self.applicant = Applicant(
            publicKey: Array(try reader.readBytes(field: "key", limit: Self.keyLimitBytes)),
            certifiedNode: try reader.readOptional { (reader) throws(FormatError) in
                NodeID(try reader.read())
            })
        self.application = try Application(from: &reader)
    }
}
