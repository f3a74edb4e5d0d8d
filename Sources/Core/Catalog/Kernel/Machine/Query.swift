import OrderedStorage
import Primitives
import Wire

/// A read of a group's state. A query doesn't specify freshness: the serving replica decides when
/// to read, then answers from a single view.
///
/// To add a query, write one file with its rules and its answer, and add a line to
/// `QueryTable`. `ClusterClient.query` then returns the typed answer.
public protocol Query: WireMessage, Equatable {
    associatedtype Answer: Equatable, Sendable

    static var rules: QueryRules { get }

    /// The slot whose owner must answer. It is `nil` if the query concerns the whole group, or
    /// chunks in many slots, whose ownership is then checked one by one.
    var slot: Slot? { get }

    /// Answers the query from the group's state.
    ///
    /// - Throws: `StoreError` if the store fails or holds a corrupt row.
    func answer(from view: CatalogView) throws(StoreError) -> QueryResult<Answer>

    /// Returns the answer without any wrapped secrets, so that any edge may receive it. Edges get
    /// bucket keys only for authorized requests, and never get the keys of users or links.
    static func withoutSecrets(_ answer: Answer) -> Answer

    /// Returns the invalidations by which the group reports that a result no longer gives access,
    /// or no longer names the same content. By default it is `nil`: a change may cause none, so
    /// nothing that depends on the result gets a lease.
    func invalidations(of result: QueryResult<Answer>) -> [Invalidation]?

    /// Returns about the size of an answer's encoding. By default it encodes the answer.
    static func sizeBytes(of answer: Answer) -> Int

    // The answer's codec. The defaults cover a `WireMessage`, an array of them, and bytes.

    static func write(_ answer: Answer, into writer: inout ByteWriter)
    static func readAnswer(from reader: inout ByteReader) throws(FormatError) -> Answer
}

extension Query {
    public var slot: Slot? { nil }
    public func invalidations(of result: QueryResult<Answer>) -> [Invalidation]? { nil }
    public static func withoutSecrets(_ answer: Answer) -> Answer { answer }

    public static func sizeBytes(of answer: Answer) -> Int {
        var writer = ByteWriter()
        Self.write(answer, into: &writer)
        return writer.bytes.count
    }
}

extension Query where Answer: WireMessage {
    public static func write(_ answer: Answer, into writer: inout ByteWriter) {
        answer.encode(into: &writer)
    }

    public static func readAnswer(from reader: inout ByteReader) throws(FormatError) -> Answer {
        try Answer(from: &reader)
    }
}

extension Query {
    public static func write<Row: WireMessage>(_ answer: [Row], into writer: inout ByteWriter) {
        writer.writeMessages(answer)
    }

    public static func readAnswer<Row: WireMessage>(
        from reader: inout ByteReader
    ) throws(FormatError) -> [Row] {
        // No list is longer than that of all nodes.
        try reader.readMessages(field: "answer", limit: CatalogLimits.nodes)
    }
}

extension Query where Answer == [UInt8] {
    public static func write(_ answer: Answer, into writer: inout ByteWriter) {
        writer.writeBytes(answer)
    }

    public static func readAnswer(from reader: inout ByteReader) throws(FormatError) -> Answer {
        Array(try reader.readBytes(field: "answer", limit: CatalogLimits.bucketTagsBytes))
    }
}

/// The result of a query, as answered by the slot's owner.
public enum QueryResult<Answer: Equatable & Sendable>: Equatable, Sendable {
    case found(Answer)
    /// The requested row doesn't exist, although its bucket, if any, does.
    case absent
    case noSuchBucket

    /// Creates `.found`, or `.absent` for `nil`.
    init(_ answer: Answer?) { self = answer.map(Self.found) ?? .absent }

    public var found: Answer? {
        if case .found(let answer) = self { answer } else { nil }
    }
}

/// The static properties of a query type.
public struct QueryRules: Sendable {
    /// The first byte of the encoded query. It never changes.
    public let tag: UInt8
    /// Whether the query does only point reads. If so, a replica first tries to answer from memory
    /// before using a thread that may block on the disk.
    public let mayAnswerFromMemory: Bool
}

/// A type-erased query, encoded as its tag followed by its fields.
public struct AnyQuery: Equatable, Sendable {
    public let query: any Query

    public init(_ query: any Query) { self.query = query }

    public var rules: QueryRules { type(of: self.query).rules }
    public var slot: Slot? { self.query.slot }

    /// See `Query.invalidations`.
    public func invalidations(of answer: CatalogAnswer) -> [Invalidation]? {
        self.query.invalidations(ofAny: answer)
    }

    public static func == (a: Self, b: Self) -> Bool { a.query.isEqual(to: b.query) }
}

extension Query {
    fileprivate func isEqual(to other: any Query) -> Bool { (other as? Self) == self }

    fileprivate func invalidations(ofAny answer: CatalogAnswer) -> [Invalidation]? {
        answer.result(of: Self.self).flatMap(self.invalidations)
    }

    func anyAnswer(from view: CatalogView) throws(StoreError) -> CatalogAnswer {
        Self.erase(try self.answer(from: view))
    }

    static func erase(_ result: QueryResult<Answer>) -> CatalogAnswer {
        switch result {
        case .found(let answer): .found(AnyAnswer(answer, to: Self.self))
        case .absent: .absent
        case .noSuchBucket: .noSuchBucket
        }
    }
}
