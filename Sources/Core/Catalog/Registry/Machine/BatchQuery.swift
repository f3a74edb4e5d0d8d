import OrderedStorage
import Primitives
import Wire

/// Answers queries about several slots of one group from one view.
///
/// There is an answer for each of the first queries, and at least for one. The caller repeats the
/// rest, and those whose slots have moved.
@Wire public struct BatchQuery: Query {
    public static let rules = QueryRules(tag: 61, mayAnswerFromMemory: false)
    public static let maxQueries = 256
    /// The size at which an answer ends. Its last element may be a whole page.
    private static let maxAnswerBytes = 256 << 10

    /// A query that belongs to a slot, and needs nothing but a view.
    public struct Part: WireMessage, Equatable {
        public let query: AnyQuery

        public init(_ query: some Query) { self.query = AnyQuery(query) }

        public init(from reader: inout ByteReader) throws(FormatError) {
            var ahead = reader
            guard Self.allows(try ahead.read(UInt8.self)) else {
                throw .invalid(field: "query", offset: reader.offset)
            }
            self.query = try AnyQuery(from: &reader)
        }

        public func encode(into writer: inout ByteWriter) { self.query.encode(into: &writer) }

        public func measure(into tally: inout WireTally) {
            tally.require(Self.allows(self.query.rules.tag))
            self.query.measure(into: &tally)
        }

        /// Nested batches would recurse as deeply as the sender likes.
        private static func allows(_ tag: UInt8) -> Bool {
            tag != BatchQuery.rules.tag && tag != SearchQuery.rules.tag
        }
    }

    @Label("_") @Limit(Self.maxQueries) public let parts: [Part]

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<[CatalogAnswer]> {
        var budget = PageBudget(Self.maxQueries, bytes: Self.maxAnswerBytes, in: view)
        var answers: [CatalogAnswer] = []
        for part in self.parts {
            budget.step(adding: try view.answer(part.query), to: &answers)
            if budget.isSpent || view.shouldFinish { break }
        }
        return .found(answers)
    }

    public static func withoutSecrets(_ answer: [CatalogAnswer]) -> [CatalogAnswer] {
        answer.map(\.withoutSecrets)
    }
}
