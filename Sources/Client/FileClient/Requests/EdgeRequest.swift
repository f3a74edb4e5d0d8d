import HTTPSyntax
import Primitives
import Signing

/// A request to any edge, before it has a host and a signature.
struct EdgeRequest: Sendable {
    var method: HTTPSyntax.Method
    /// Escaped as signatures require.
    var rawPath: [UInt8]
    /// Not escaped, in order.
    var query: [(name: String, value: String)] = []
    var headers: [(name: String, value: String)] = []
    var payload: SigV4Payload = .hash(Self.emptyHash)
    /// The subject of messages about this request.
    var subject: String
    /// Refusals that the caller receives like other responses.
    var acceptedRefusals: [Status] = []

    /// The SHA-256 of no bytes.
    private static let emptyHash = Hex.decode(SigV4Payload.emptyHash) ?? []

    /// A request for a path where edges reach it. The bytes of a file are the same over S3 and the files API.
    init(_ method: HTTPSyntax.Method, _ path: RemotePath, query: [(String, String)] = []) {
        self.init(
            method, prefix: path.home == .sharedDrive ? "/v1/content/" : "/", path, query: query)
    }

    /// `prefix` is the door: `/` for S3, `/f/` for links.
    init(
        _ method: HTTPSyntax.Method, prefix: String, _ path: RemotePath,
        query: [(String, String)] = []
    ) {
        self.method = method
        var text = "\(prefix)\(path.bucket)"
        if !path.isBucket { text += "/" + path.key }
        self.rawPath = PercentCoding.encode(text.utf8, keepingSlashes: true)
        self.query = query.map { (name: $0, value: $1) }
        self.subject = path.description
    }

    /// A request to the files API.
    ///
    /// - Parameter path: the words after `/v1/`, not escaped.
    init(
        _ method: HTTPSyntax.Method, filesAPI path: [String], query: [(String, String)] = [],
        subject: String
    ) {
        let words = path.map {
            String(decoding: PercentCoding.encode($0.utf8), as: UTF8.self)
        }
        self.method = method
        self.rawPath = Array("/v1/\(words.joined(separator: "/"))".utf8)
        self.query = query.map { (name: $0, value: $1) }
        self.subject = subject
    }

    /// The list of buckets.
    static let buckets = {
        var request = EdgeRequest(.get, RemotePath(bucket: ""))
        request.subject = "the list of buckets"
        return request
    }()
}
