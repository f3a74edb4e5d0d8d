package import OrderedStorage
package import Primitives
package import Wire

/// A question about the state of a group. A query doesn't say how fresh its answer must be: the
/// replica that serves it decides when to read, and then answers from one view.
///
/// A query is one file, with its tag, its codec, its answer and the answer's codec, and one line in
/// `QueryTable`. `ClusterClient.query` then returns the query's own type of answer.
package protocol Query: WireMessage, Equatable {
    associatedtype Answer: Equatable, Sendable

    static var rules: QueryRules { get }

    /// The slot whose owner must answer. Nil for a query that concerns a whole group, or chunks of
    /// many slots: then the group answers for each chunk by its own slot.
    var slot: Slot? { get }

    func answer(from view: CatalogView) throws(StoreError) -> QueryResult<Answer>

    /// The answer without anything that is sealed under the master key, so that every edge may have
    /// it. Edges get the keys of buckets only for authorised requests, and never the keys of users
    /// and links.
    static func withoutSecrets(_ answer: Answer) -> Answer

    // The answer's codec. An answer that is a message needs none of its own.

    static func write(_ answer: Answer, into writer: inout ByteWriter)
    static func readAnswer(from reader: inout ByteReader) throws(FormatError) -> Answer
}

extension Query {
    package var slot: Slot? { nil }
    package static func withoutSecrets(_ answer: Answer) -> Answer { answer }
}

extension Query where Answer: WireMessage {
    package static func write(_ answer: Answer, into writer: inout ByteWriter) {
        answer.encode(into: &writer)
    }

    package static func readAnswer(from reader: inout ByteReader) throws(FormatError) -> Answer {
        try Answer(from: &reader)
    }
}

/// The result of a query that the slot's owner has answered.
package enum QueryResult<Answer: Equatable & Sendable>: Equatable, Sendable {
    case found(Answer)
    /// What the query asks for doesn't exist. Its bucket exists, if it has one.
    case absent
    case noSuchBucket

    package var found: Answer? {
        if case .found(let answer) = self { answer } else { nil }
    }
}

/// The rules for all queries of a type.
package struct QueryRules: Sendable {
    /// The first byte of the encoded query, which never changes.
    package let tag: UInt8
    /// The first byte of the encoded answer, which never changes. Nil if the answer has several
    /// forms, and writes the tag of each itself.
    package let answerTag: UInt8?
    /// Whether the query reads only single rows. Then a replica first tries to answer from memory,
    /// without a thread that may wait for the disk.
    package let mayAnswerFromMemory: Bool
}

/// A query of any type. It is encoded as its tag, followed by its fields.
package struct AnyQuery: Equatable, Sendable {
    package let query: any Query

    package init(_ query: any Query) { self.query = query }

    package var rules: QueryRules { type(of: self.query).rules }
    package var slot: Slot? { self.query.slot }

    package static func == (a: Self, b: Self) -> Bool { a.query.isEqual(to: b.query) }
}

extension Query {
    fileprivate func isEqual(to other: any Query) -> Bool { (other as? Self) == self }

    func anyAnswer(from view: CatalogView) throws(StoreError) -> CatalogAnswer {
        switch try self.answer(from: view) {
        case .found(let answer): .found(AnyAnswer(answer, to: Self.self))
        case .absent: .absent
        case .noSuchBucket: .noSuchBucket
        }
    }
}

extension AnyQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.rules.tag)
        self.query.encode(into: &writer)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        guard let type = QueryTable.type(of: try reader.read()) else {
            throw .invalid(field: "query", offset: at)
        }
        self.init(try type.init(from: &reader))
    }
}
