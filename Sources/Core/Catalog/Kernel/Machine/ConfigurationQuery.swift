import OrderedStorage
import Primitives
import Wire

/// Returns the group's encoded Raft configuration, or `.absent` if it still has its initial one.
@Wire public struct ConfigurationQuery: Query {
    public static let rules = QueryRules(tag: 10, mayAnswerFromMemory: true)

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<[UInt8]> {
        QueryResult(try view.configuration())
    }

    public static func readAnswer(from reader: inout ByteReader) throws(FormatError) -> [UInt8] {
        Array(
            try reader.readBytes(
                field: "configuration", limit: CatalogLimits.configurationBytes))
    }
}
