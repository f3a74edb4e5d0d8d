import OrderedStorage
import Primitives
import Wire

/// Returns one page of a bucket's object versions.
package struct VersionsQuery: Query {
    package static let rules = QueryRules(
        tag: 114, answerTag: 114, mayAnswerFromMemory: false)

    package let list: ListVersions
    package init(_ list: ListVersions) { self.list = list }

    package var slot: Slot? { self.list.bucket.slot }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<VersionPage> {
        guard try view.hasBucket(self.list.bucket) else { return .noSuchBucket }
        return .found(try view.versions(self.list))
    }
}

extension VersionsQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.write(self.list) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(try ListVersions(from: &reader))
    }
}
